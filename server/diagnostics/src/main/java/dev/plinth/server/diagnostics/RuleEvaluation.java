package dev.plinth.server.diagnostics;

import dev.plinth.server.clients.call.Obstacle;
import dev.plinth.server.diagnostics.Diagnosis.Severity;
import dev.plinth.server.diagnostics.MetricsPage.Reading;
import dev.plinth.server.diagnostics.latency.SlowCallReport;
import dev.plinth.server.observability.SafeText;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Applies all rules of {@code plinth ctl doctor} to one member, and collects the findings. A topic
 * without a fault gets a finding that says so.
 */
public final class RuleEvaluation {
    /**
     * The topic that says whether the cluster could switch back to etcd. Only {@code ctl} adds it.
     */
    public static final String WAY_BACK_TOPIC = "way back";

    /** The topics, in the order in which they are shown. */
    public static final List<String> TOPICS =
            List.of(
                    "members",
                    "agreement",
                    "leader",
                    "alarms",
                    "disk",
                    "slow calls",
                    "quota",
                    "compaction",
                    "peers",
                    "round trips",
                    "clocks",
                    "certificates",
                    "versions",
                    "backup",
                    "load",
                    WAY_BACK_TOPIC);

    /**
     * The topic of the keyspaces. If a member reports it, {@code ctl doctor} asks for further
     * details about the keyspaces.
     */
    public static final String KEYSPACES_TOPIC = "keyspaces";

    /** The finding of a member without {@code --backup-url}. */
    public static final String NO_BACKUP = "no continuous backup";

    /** The finding of a follower that has {@code --backup-url}. */
    public static final String BACKUP_BY_LEADER = "the leader makes it";

    /** The finding about a peer that is not connected, up to the peer's name. */
    public static final String NO_CONNECTION = "there is no connection to ";

    /** The first words of the finding of a member whose disk stalls, and of no other finding. */
    static final String DISK_STALL = "writing the log";

    final MemberFacts facts;
    final MetricsPage metrics;
    private final List<Diagnosis> findings = new ArrayList<>();

    private RuleEvaluation(MemberFacts facts) {
        this.facts = facts;
        this.metrics = facts.metrics();
    }

    /** Examines a server that keeps no record of slow calls. */
    public static MemberFindings evaluate(MemberFacts facts) {
        return evaluate(facts, /* slowCalls= */ null);
    }

    static MemberFindings evaluate(MemberFacts facts, @Nullable SlowCallReport slowCalls) {
        RuleEvaluation evaluation = new RuleEvaluation(facts);
        if (slowCalls != null) {
            SlowCallRules.apply(evaluation, slowCalls);
        }
        evaluation.checkShortages();
        evaluation.checkPrefixQuotas();
        StorageRules.apply(evaluation);
        ClusterRules.apply(evaluation);
        evaluation.checkCertificates();
        evaluation.checkLoad();
        evaluation.checkKeyspaces();
        evaluation.findings.sort(worstFirst());
        return new MemberFindings(
                facts.memberId(),
                facts.version(),
                evaluation.findings,
                facts.metrics().sum("plinth_server_is_replica") > 0,
                slowCalls);
    }

    /** Orders findings by their level, then by their topic. */
    public static Comparator<Diagnosis> worstFirst() {
        return Comparator.comparing(Diagnosis::level, Comparator.reverseOrder())
                .thenComparingInt(finding -> TOPICS.indexOf(finding.topic()));
    }

    void addFinding(Severity level, String topic, String text, String remedy) {
        findings.add(Diagnosis.of(level, topic, text, remedy));
    }

    /**
     * Adds a finding of level OK, unless the topic already has a finding.
     *
     * @param figure the measured value, by which the findings of several members are ordered: the
     *     larger, the worse
     */
    void addOkIfNoFinding(String topic, String text, double figure) {
        if (findings.stream().noneMatch(finding -> finding.topic().equals(topic))) {
            findings.add(Diagnosis.ok(topic, text, figure));
        }
    }

    /**
     * Reports each lack of space or memory that makes the member refuse calls without raising an
     * alarm.
     */
    private void checkShortages() {
        for (Obstacle each : Obstacle.values()) {
            if (isRefusing(each) && each.isShortage()) {
                String topic =
                        switch (each) {
                            case QUOTA -> "quota";
                            case DISK, SNAPSHOT -> "disk";
                            default -> "load";
                        };
                addFinding(Severity.ERROR, topic, each.text(), each.remedy());
            }
        }
    }

    boolean isRefusing(Obstacle obstacle) {
        return metrics.all("plinth_server_refusing").stream()
                .anyMatch(series ->
                        series.value() > 0 && series.label("reason").equals(obstacle.label()));
    }

    private void checkPrefixQuotas() {
        if (metrics.sum("plinth_namespace_quotas_off") > 0) {
            addFinding(
                    Severity.WARNING,
                    "quota",
                    "prefix quotas are off, because a member runs etcd or may come back as etcd",
                    "Replace each etcd with Plinth, and start or remove the members that are down.");
        }
    }

    private void checkKeyspaces() {
        Map<String, Double> counts = new HashMap<>();
        metrics.all("plinth_keyspace_replicas")
                .forEach(series -> counts.put(series.label("condition"), series.value()));
        double keyspaceCount =
                counts.getOrDefault("serving", 0.0) + counts.getOrDefault("down", 0.0);
        double refusing = counts.getOrDefault("refusing", 0.0);
        if (refusing > 0) {
            addFinding(
                    Severity.ERROR,
                    KEYSPACES_TOPIC,
                    Amounts.count(refusing)
                            + " of "
                            + Amounts.count(keyspaceCount)
                            + " refuse calls",
                    "See plinth ctl keyspace status.");
        } else if (keyspaceCount > 0) {
            addOkIfNoFinding(
                    KEYSPACES_TOPIC,
                    Amounts.count(keyspaceCount)
                            + " serve calls; all other findings are about the main store",
                    /* figure= */ 0);
        }
    }

    private void checkCertificates() {
        List<Reading> certificates = metrics.all("plinth_certificate_expiry_days");
        for (Reading certificate : certificates) {
            double days = certificate.value();
            if (days < 14) {
                // A bundle of CAs may keep an old one, which does no harm.
                boolean hasSuccessor =
                        certificates.stream()
                                .anyMatch(other ->
                                        other.value() >= 14
                                                && other.label("file")
                                                        .equals(certificate.label("file"))
                                                && other.label("subject")
                                                        .equals(certificate.label("subject")));
                addFinding(
                        hasSuccessor ? Severity.NOTE : days < 2 ? Severity.ERROR : Severity.WARNING,
                        "certificates",
                        "%s in %s %s"
                                .formatted(
                                        SafeText.of(certificate.label("subject")),
                                        SafeText.of(certificate.label("file")),
                                        days < 0
                                                ? "has expired"
                                                : "expires in " + Amounts.seconds(days * 86_400)),
                        "Replace the file; the member reads it again by itself. With kubeadm: kubeadm certs renew all.");
            }
        }
        certificates.stream()
                .mapToDouble(Reading::value)
                .min()
                .ifPresent(days ->
                        addOkIfNoFinding(
                                "certificates",
                                "the first expires in " + Amounts.seconds(days * 86_400),
                                /* figure= */ -days));
    }

    private void checkLoad() {
        double unappliedEntries =
                metrics.sum("etcd_server_proposals_committed_total")
                        - metrics.sum("etcd_server_proposals_applied_total");
        if (unappliedEntries > 1000) {
            addFinding(
                    Severity.WARNING,
                    "load",
                    Amounts.count(unappliedEntries) + " committed writes wait to be applied",
                    "Find who makes the load with plinth ctl top, or give the member more processor time.");
        }
        double storedMax = metrics.sum("plinth_memory_stored_limit_bytes");
        double storedShare =
                storedMax > 0 ? metrics.sum("plinth_memory_stored_bytes") / storedMax : 0;
        if (storedShare >= 0.8) {
            addFinding(
                    storedShare >= 0.95 ? Severity.ERROR : Severity.WARNING,
                    "load",
                    "keys and leases take "
                            + Amounts.percent(storedShare)
                            + " of the memory that they may",
                    "Give the member more memory, or compact and delete keys; plinth ctl du shows where they are.");
        }
        double refusals = metrics.sum("plinth_memory_refusals");
        if (refusals > 0) {
            addFinding(
                    Severity.NOTE,
                    "load",
                    Amounts.count(refusals)
                            + " requests were refused for lack of memory since the start",
                    "Find the large requests with plinth ctl top --sort bytes, or raise the heap.");
        }
        double filesMax = metrics.sum("process_max_fds");
        if (filesMax > 0 && metrics.sum("process_open_fds") > 0.8 * filesMax) {
            addFinding(
                    Severity.WARNING,
                    "load",
                    "more than 80 % of the file descriptors are in use",
                    "Raise the limit (LimitNOFILE), or find the client that leaks connections.");
        }
    }
}
