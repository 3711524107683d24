package dev.plinth.server.diagnostics;

import dev.plinth.server.diagnostics.latency.SlowCallReport;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The result of {@code plinth ctl doctor} for one member.
 *
 * @param member its ID, in hexadecimal
 * @param findings the findings, the worst first
 * @param isReplica whether the member is a learner that serves clients, and is meant to stay one
 * @param slowCalls the member's report on its slow calls; null for etcd, for a keyspace, and for
 *     releases up to 0.3.0
 */
public record MemberFindings(
        String member,
        String version,
        List<Diagnosis> findings,
        boolean isReplica,
        @Nullable SlowCallReport slowCalls) {
    /** Whether the member has found that its disk stalls. */
    public boolean hasStalledDisk() {
        return findings.stream()
                .anyMatch(finding ->
                        finding.topic().equals("disk")
                                && finding.text().startsWith(RuleEvaluation.DISK_STALL));
    }
}
