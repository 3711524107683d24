package dev.plinth.server.diagnostics;

import dev.plinth.server.observability.SafeText;
import java.util.Map;
import java.util.Set;

/**
 * What the rules of {@code plinth ctl doctor} know about a member.
 *
 * @param memberId its ID, in hexadecimal
 * @param peers the names of the other members, by their IDs; the name is empty for a member that
 *     has never started
 * @param alarms the types of the active alarms, such as {@code NOSPACE}
 * @param electionSeconds the election timeout
 * @param nowSeconds the Unix time
 */
public record MemberFacts(
        String memberId,
        String version,
        MetricsPage metrics,
        Map<String, String> peers,
        Set<String> alarms,
        double electionSeconds,
        long nowSeconds) {
    /** A peer's name, or its ID if it has none. Safe to print. */
    String peerName(String id) {
        String name = peers.getOrDefault(id, "");
        return SafeText.of(name.isEmpty() ? id : name);
    }

    double uptimeSeconds() {
        return Math.max(0, nowSeconds - metrics.sum("process_start_time_seconds"));
    }
}
