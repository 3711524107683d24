package dev.plinth.server.diagnostics;

import dev.plinth.server.diagnostics.Diagnosis.Severity;
import dev.plinth.server.diagnostics.MetricsPage.Reading;
import dev.plinth.server.observability.SafeText;
import java.util.Set;
import java.util.TreeSet;

/**
 * The checks of {@code plinth ctl doctor} about the cluster, as one member sees it: its leader,
 * alarms, peers, clocks and versions. Each check adds its findings to a {@link RuleEvaluation}.
 */
final class ClusterRules {
    private static final double CLOCK_OFFSET_SECONDS_MAX = 1;

    /** The number of measured round trips that is needed to judge a peer. */
    private static final int ROUND_TRIP_SAMPLES_MIN = 3;

    /**
     * The number of slow round trips that is needed for a warning. Among few, the p99 is the
     * slowest one, and a probe is often slow while a process starts.
     */
    private static final int SLOW_ROUND_TRIPS_MIN = 3;

    private static final String ROUND_TRIPS = "etcd_network_peer_round_trip_time_seconds";

    /**
     * Changes of the leader are reported only if there were at least this many, and more than one
     * per hour.
     */
    private static final int LEADER_CHANGES_MIN = 5;

    private final RuleEvaluation evaluation;
    private final MemberFacts facts;
    private final MetricsPage metrics;

    private ClusterRules(RuleEvaluation evaluation) {
        this.evaluation = evaluation;
        this.facts = evaluation.facts;
        this.metrics = evaluation.metrics;
    }

    static void apply(RuleEvaluation evaluation) {
        ClusterRules rules = new ClusterRules(evaluation);
        rules.checkLeader();
        rules.checkAlarms();
        new TreeSet<>(evaluation.facts.peers().keySet()).forEach(rules::checkPeer);
        rules.summarizePeers();
        rules.checkOneRoundTripShortcut();
        rules.checkVersions();
    }

    private void checkLeader() {
        double leaderChanges = metrics.sum("etcd_server_leader_changes_seen_total");
        if (metrics.sum("etcd_server_has_leader") == 0) {
            evaluation.addFinding(
                    Severity.ERROR,
                    "leader",
                    "there is no leader",
                    "Start members until more than half of them run, and check that they reach each other.");
        } else if (leaderChanges >= LEADER_CHANGES_MIN
                && leaderChanges > facts.uptimeSeconds() / 3600) {
            evaluation.addFinding(
                    Severity.WARNING,
                    "leader",
                    "the leader has changed "
                            + Amounts.count(leaderChanges)
                            + " times in "
                            + Amounts.seconds(facts.uptimeSeconds()),
                    "Unless members were restarted, look for a slow disk or network, or raise --election-timeout.");
        }
        evaluation.addOkIfNoFinding("leader", "there is one", /* figure= */ 0);
    }

    private void checkAlarms() {
        for (String alarm : new TreeSet<>(facts.alarms())) {
            evaluation.addFinding(
                    Severity.ERROR,
                    "alarms",
                    SafeText.of(alarm) + " is raised, so writes are refused",
                    alarm.equals("NOSPACE")
                            ? "See who takes the space with plinth ctl du. Delete or compact, run defrag --cluster, then alarm disarm (for a keyspace: keyspace update --quota, then keyspace disarm). If every member has room again, disarming is enough."
                            : "Compare the members with plinth ctl endpoint hashkv --cluster, and follow \"Members with different keys\" in docs/operate/troubleshooting.md (for a keyspace: keyspace repair, then keyspace disarm).");
        }
        evaluation.addOkIfNoFinding("alarms", "none", /* figure= */ 0);
    }

    private void checkPeer(String id) {
        String name = facts.peerName(id);
        if (!isConnected(id)) {
            evaluation.addFinding(
                    Severity.WARNING,
                    "peers",
                    RuleEvaluation.NO_CONNECTION + name,
                    "Start it, or check its peer URL, the firewall and the peer certificates. Remove it if it is gone for good.");
            return;
        }
        if (hasLongRoundTrips(id)) {
            evaluation.addFinding(
                    Severity.WARNING,
                    "peers",
                    "the round trip to "
                            + name
                            + " is long: p99 "
                            + Amounts.seconds(roundTripP99Seconds(id))
                            + " since the start",
                    "Check the network and the load of both machines, or raise --election-timeout to ten round trips.");
        }
        double ahead = clockAheadSeconds(id);
        if (Math.abs(ahead) > CLOCK_OFFSET_SECONDS_MAX) {
            evaluation.addFinding(
                    Severity.WARNING,
                    "clocks",
                    "the clock of "
                            + name
                            + " is "
                            + Amounts.seconds(Math.abs(ahead))
                            + (ahead > 0 ? " ahead" : " behind"),
                    "Synchronize the clocks with NTP. Certificates, tokens and the times of backups depend on them.");
        }
    }

    private boolean isConnected(String id) {
        return metrics.all("etcd_network_active_peers").stream()
                .anyMatch(peer -> peer.label("Remote").equals(id) && peer.value() > 0);
    }

    private boolean hasLongRoundTrips(String id) {
        double limit = facts.electionSeconds() / 10;
        return roundTripP99Seconds(id) > limit
                && metrics.countAbove(ROUND_TRIPS, limit, bucket -> bucket.label("To").equals(id))
                        >= SLOW_ROUND_TRIPS_MIN;
    }

    private double roundTripP99Seconds(String id) {
        return metrics.quantile(
                ROUND_TRIPS, 0.99, ROUND_TRIP_SAMPLES_MIN, bucket -> bucket.label("To").equals(id));
    }

    private double clockAheadSeconds(String id) {
        return metrics.all("plinth_peer_clock_offset_seconds").stream()
                .filter(peer -> peer.label("To").equals(id))
                .mapToDouble(Reading::value)
                .sum();
    }

    private void summarizePeers() {
        Set<String> peers = facts.peers().keySet();
        if (peers.isEmpty()) {
            return;
        }
        double longest = peers.stream().mapToDouble(this::roundTripP99Seconds).max().orElse(0);
        evaluation.addOkIfNoFinding(
                "peers",
                longest == 0
                        ? "all connected"
                        : "all connected, round trip p99 " + Amounts.seconds(longest),
                longest);
        if (metrics.has("plinth_peer_clock_offset_seconds")) {
            double largestOffsetSeconds =
                    peers.stream()
                            .mapToDouble(id -> Math.abs(clockAheadSeconds(id)))
                            .max()
                            .orElse(0);
            evaluation.addOkIfNoFinding(
                    "clocks",
                    "at most " + Amounts.seconds(largestOffsetSeconds) + " apart",
                    largestOffsetSeconds);
        }
    }

    /**
     * Checks whether calls at a follower use the <em>shortcut</em>: Plinth's addition to raft with
     * which they take one round trip between members instead of two.
     */
    private void checkOneRoundTripShortcut() {
        if (facts.peers().isEmpty() || metrics.sum("etcd_server_has_leader") == 0) {
            return;
        }
        switch (activeLabel("plinth_raft_one_round_trip", "state")) {
            case "in_use" ->
                    evaluation.addOkIfNoFinding(
                            "round trips", "one, from any member", /* figure= */ 0);
            case "off" ->
                    noteTwoRoundTrips(
                            "--one-round-trip is off", "Remove that flag, unless you need it off.");
            case "not_offered" ->
                    noteTwoRoundTrips(
                            "the leader does not offer the shortcut",
                            "It is an etcd or an older Plinth, or has --one-round-trip=false. Upgrade it, or run plinth ctl move-leader.");
            case "changing" ->
                    noteTwoRoundTrips(
                            "the members or the leader are changing",
                            "This ends by itself, once the change is applied.");
            case "too_few_voters" -> {
                // A member that is down explains this, and has its own finding.
                if (facts.peers().keySet().stream().allMatch(this::isConnected)) {
                    noteTwoRoundTrips(
                            "too few voters take the shortcut",
                            "Every voter must be up and store entries within two --heartbeat-interval, so raise that for distant members. More than half of the voters must run with --one-round-trip.");
                }
            }
            default -> {}
        }
    }

    private void noteTwoRoundTrips(String reason, String remedy) {
        evaluation.addFinding(
                Severity.NOTE,
                "round trips",
                "calls at a follower take two, because " + reason,
                remedy);
    }

    private void checkVersions() {
        String own = activeLabel("etcd_server_version", "server_version");
        String cluster = activeLabel("etcd_cluster_version", "cluster_version");
        if (!cluster.isEmpty() && !own.startsWith(cluster + ".") && !own.equals(cluster)) {
            evaluation.addFinding(
                    Severity.NOTE,
                    "versions",
                    "it runs "
                            + SafeText.of(own)
                            + ", but the cluster works at version "
                            + SafeText.of(cluster),
                    "Once all members run the new version and you need no way back, plinth ctl upgrade raises it.");
        }
        evaluation.addOkIfNoFinding("versions", SafeText.of(facts.version()), /* figure= */ 0);
    }

    /**
     * For a metric that marks the current state with the value 1, returns the label of that series.
     * Empty if there is none.
     */
    private String activeLabel(String metric, String label) {
        return metrics.all(metric).stream()
                .filter(series -> series.value() > 0)
                .map(series -> series.label(label))
                .findFirst()
                .orElse("");
    }
}
