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
    private static final double CLOCK_SECONDS_MAX = 1;
    private static final int PROBES_MIN = 3;
    private static final int ELECTIONS_MIN = 5;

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
        rules.leader();
        rules.alarms();
        new TreeSet<>(evaluation.facts.peers().keySet()).forEach(rules::peer);
        rules.summarizePeers();
        rules.roundTrips();
        rules.versions();
    }

    private void leader() {
        double elections = metrics.value("etcd_server_leader_changes_seen_total");
        if (metrics.value("etcd_server_has_leader") == 0) {
            evaluation.found(
                    Severity.ERROR,
                    "leader",
                    "there is no leader",
                    "Start members until more than half of them run, and check that they reach each other.");
        } else if (elections >= ELECTIONS_MIN && elections > facts.upSeconds() / 3600) {
            evaluation.found(
                    Severity.WARNING,
                    "leader",
                    "the leader has changed "
                            + Amounts.count(elections)
                            + " times in "
                            + Amounts.seconds(facts.upSeconds()),
                    "Unless members were restarted, look for a slow disk or network, or raise --election-timeout.");
        }
        evaluation.otherwise("leader", "there is one", 0);
    }

    private void alarms() {
        for (String alarm : new TreeSet<>(facts.alarms())) {
            evaluation.found(
                    Severity.ERROR,
                    "alarms",
                    SafeText.of(alarm) + " is raised, so writes are refused",
                    alarm.equals("NOSPACE")
                            ? "See who takes the space with plinth ctl du. Delete or compact, run defrag --cluster, then alarm disarm (for a keyspace: keyspace update --quota, then keyspace disarm)."
                            : "Compare the members with plinth ctl endpoint hashkv --cluster, and follow \"Members with different keys\" in docs/operate/troubleshooting.md (for a keyspace: keyspace repair, then keyspace disarm).");
        }
        evaluation.otherwise("alarms", "none", 0);
    }

    private void peer(String id) {
        String name = facts.peerName(id);
        boolean isConnected =
                metrics.all("etcd_network_active_peers").stream()
                        .anyMatch(peer -> peer.label("Remote").equals(id) && peer.value() > 0);
        if (!isConnected) {
            evaluation.found(
                    Severity.WARNING,
                    "peers",
                    "there is no connection to " + name,
                    "Start it, or check its peer URL, the firewall and the peer certificates. Remove it if it is gone for good.");
            return;
        }
        if (roundTrip(id) > facts.electionSeconds() / 10) {
            evaluation.found(
                    Severity.WARNING,
                    "peers",
                    "the round trip to "
                            + name
                            + " is long: p99 "
                            + Amounts.seconds(roundTrip(id))
                            + " since the start",
                    "Check the network and the load of both machines, or raise --election-timeout to ten round trips.");
        }
        double ahead = clockAhead(id);
        if (Math.abs(ahead) > CLOCK_SECONDS_MAX) {
            evaluation.found(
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

    private double roundTrip(String id) {
        return metrics.quantile(
                "etcd_network_peer_round_trip_time_seconds",
                0.99,
                PROBES_MIN,
                bucket -> bucket.label("To").equals(id));
    }

    private double clockAhead(String id) {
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
        double longest = peers.stream().mapToDouble(this::roundTrip).max().orElse(0);
        evaluation.otherwise(
                "peers",
                longest == 0
                        ? "all connected"
                        : "all connected, round trip p99 " + Amounts.seconds(longest),
                longest);
        if (metrics.has("plinth_peer_clock_offset_seconds")) {
            double apart =
                    peers.stream().mapToDouble(id -> Math.abs(clockAhead(id))).max().orElse(0);
            evaluation.otherwise("clocks", "at most " + Amounts.seconds(apart) + " apart", apart);
        }
    }

    private void roundTrips() {
        if (facts.peers().isEmpty() || metrics.value("etcd_server_has_leader") == 0) {
            return;
        }
        switch (current("plinth_raft_one_round_trip", "state")) {
            case "in_use" -> evaluation.otherwise("round trips", "one, from any member", 0);
            case "off" ->
                    twoRoundTrips(
                            "--one-round-trip is off", "Remove that flag, unless you need it off.");
            case "not_offered" ->
                    twoRoundTrips(
                            "the leader does not offer the shortcut",
                            "It is an etcd or an older Plinth, or has --one-round-trip=false. Upgrade it, or run plinth ctl move-leader.");
            case "changing" ->
                    twoRoundTrips(
                            "the members or the leader are changing",
                            "This ends by itself, once the change is applied.");
            case "too_few_voters" ->
                    twoRoundTrips(
                            "too few voters take the shortcut",
                            "Every voter must be up and store entries within two --heartbeat-interval, so raise that for distant members. More than half of the voters must run with --one-round-trip.");
            default -> {}
        }
    }

    private void twoRoundTrips(String reason, String remedy) {
        evaluation.found(
                Severity.NOTE,
                "round trips",
                "calls at a follower take two, because " + reason,
                remedy);
    }

    private void versions() {
        String own = current("etcd_server_version", "server_version");
        String cluster = current("etcd_cluster_version", "cluster_version");
        if (!cluster.isEmpty() && !own.startsWith(cluster + ".") && !own.equals(cluster)) {
            evaluation.found(
                    Severity.NOTE,
                    "versions",
                    "it runs "
                            + SafeText.of(own)
                            + ", but the cluster works at version "
                            + SafeText.of(cluster),
                    "Once all members run the new version and you need no way back, plinth ctl upgrade raises it.");
        }
        evaluation.otherwise("versions", SafeText.of(facts.version()), 0);
    }

    private String current(String metric, String label) {
        return metrics.all(metric).stream()
                .filter(series -> series.value() > 0)
                .map(series -> series.label(label))
                .findFirst()
                .orElse("");
    }
}
