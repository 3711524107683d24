package dev.plinth.tools.diagnostics;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.keyspaces.admin.KeyspaceCalls;
import dev.plinth.keyspaces.admin.KeyspaceEntry;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.mvcc.quota.NamespaceQuotas;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.diagnostics.Amounts;
import dev.plinth.server.diagnostics.Diagnosis;
import dev.plinth.server.diagnostics.Diagnosis.Severity;
import dev.plinth.server.diagnostics.RuleEvaluation;
import dev.plinth.server.key.KeyBytes;
import dev.plinth.server.observability.SafeText;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.EtcdClient;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The check of {@code plinth ctl doctor} for whether etcd could replace a Plinth member. Some
 * features, such as keyspaces and prefix quotas, close this way back. The findings are at most
 * notes, because an operator may have chosen those features on purpose. See "Go back to etcd" in
 * docs/operate/migration.md.
 *
 * @param members the cluster as this member knows it
 * @param isReplica whether the member is a read replica: a learner that serves all calls
 * @param quotaCount the number of prefix quotas
 * @param catalog the member's list of keyspaces; null if the member's release has no keyspaces
 */
record WayBack(
        StatusResponse status,
        List<Member> members,
        boolean isReplica,
        long quotaCount,
        @Nullable MemberReport catalog) {
    private static final long RECOMMENDED_BYTES_MAX = 8L << 30;

    /**
     * Asks a member for the facts, and returns the findings. This needs no quorum. If a call fails,
     * the result is a note that says so.
     */
    static List<Diagnosis> examine(
            EtcdClient client,
            ParsedFlags flags,
            StatusResponse status,
            List<Member> members,
            boolean isReplica) {
        try {
            MemberReport catalog =
                    MemberRequests.callIfSupported(
                            client,
                            KeyspaceCalls.REPORT,
                            new MemberReport.Request(
                                    /* keyspace= */ "", MemberReport.Detail.CATALOG),
                            MemberRequests.deadline(flags, /* moreMillis= */ 0),
                            MemberReport.class);
            return new WayBack(status, members, isReplica, countQuotas(client, flags), catalog)
                    .findings();
        } catch (CallFailure e) {
            return List.of(note("unknown: " + SafeText.of(e.text()), /* remedy= */ ""));
        }
    }

    /** Counts the prefix quotas, which are stored as keys with a reserved prefix. */
    private static long countQuotas(EtcdClient client, ParsedFlags flags) throws CallFailure {
        ByteString prefix = ByteString.copyFromUtf8(NamespaceQuotas.SPACE);
        RangeRequest request =
                RangeRequest.newBuilder()
                        .setKey(prefix)
                        .setRangeEnd(KeyBytes.prefixEnd(prefix))
                        .setSerializable(true)
                        .setCountOnly(true)
                        .build();
        return client.call(
                        KVGrpc.getRangeMethod(),
                        request,
                        MemberRequests.deadline(flags, /* moreMillis= */ 0))
                .getCount();
    }

    /**
     * Returns a note for each obstacle, or else one finding that names the etcd version to go back
     * to.
     */
    List<Diagnosis> findings() {
        List<Diagnosis> obstacles = new ArrayList<>();
        if (quotaCount > 0) {
            obstacles.add(
                    obstacle(
                            "ignores prefix quotas, so its data would differ",
                            "run plinth ctl del --prefix " + NamespaceQuotas.SPACE));
        }
        if (catalog != null) {
            addKeyspaceObstacles(catalog, obstacles);
        }
        addLearnerObstacles(obstacles);
        return obstacles.isEmpty() ? List.of(noObstacleFinding()) : obstacles;
    }

    private void addKeyspaceObstacles(MemberReport report, List<Diagnosis> obstacles) {
        // During a restore, two entries have the same name.
        long count =
                report.keyspaces().stream()
                        .filter(keyspace -> !keyspace.isDeleted())
                        .map(KeyspaceEntry::name)
                        .distinct()
                        .count();
        if (count > 0) {
            obstacles.add(
                    obstacle(
                            "cannot serve keyspaces, and the cluster has " + count,
                            "move each one out with plinth ctl keyspace snapshot, and delete it."));
        }
        MemberReport.Access access = report.access();
        if (access != null && access.mainAdmitsOnlyListed()) {
            obstacles.add(
                    obstacle(
                            "would also admit clients that the main store does not list",
                            "stop trusting their certificates. Once no keyspace is left, run plinth ctl keyspace update main --admit all."));
        }
        if (access != null && access.refusesOlderMembers()) {
            obstacles.add(
                    obstacle(
                            "and Plinth up to 0.4.0 are kept out of the cluster",
                            "see \"Older members\" in docs/operate/keyspaces.md."));
        }
    }

    private void addLearnerObstacles(List<Diagnosis> obstacles) {
        if (isReplica) {
            obstacles.add(
                    obstacle(
                            "cannot run as a replica",
                            "move this member's clients to the voters, and remove it."));
        }
        long learners = members.stream().filter(Member::getIsLearner).count();
        if (learners > 1 && etcdVersion() == CompatVersion.V3_5) {
            obstacles.add(
                    obstacle(
                            "allows one learner, and the cluster has " + learners,
                            "promote or remove the others. Upgrade members that run Plinth 0.5.0 or older, or etcd forgets some members."));
        }
    }

    /** Returns the finding for a member that etcd could replace. */
    private Diagnosis noObstacleFinding() {
        String text = "open to etcd " + etcdVersion().majorMinor();
        if (status.getDbSize() > RECOMMENDED_BYTES_MAX) {
            return note(
                    text
                            + ", but it recommends at most 8 GiB, and the database has "
                            + Amounts.bytes((double) status.getDbSize()),
                    "Before you go back, delete keys, compact and defragment.");
        }
        // If all members are OK, the doctor shows the finding with the highest figure. With the
        // version's rank as the figure, it shows the highest of the members' versions.
        int rank = List.of(CompatVersion.values()).indexOf(etcdVersion());
        return Diagnosis.ok(RuleEvaluation.WAY_BACK_TOPIC, text, rank);
    }

    /**
     * Returns the oldest etcd version that accepts the member's data. The version that the member
     * announces can be higher: during a downgrade, or beside an older etcd.
     */
    private CompatVersion etcdVersion() {
        String stored = status.getStorageVersion();
        return Objects.requireNonNullElse(
                CompatVersion.ofCluster(stored.isEmpty() ? status.getVersion() : stored),
                CompatVersion.V3_7);
    }

    /**
     * Returns a note that the way back is closed.
     *
     * @param reason continues a sentence that begins with "etcd" and its version
     * @param remedy continues the sentence "If you want to go back to etcd,"
     */
    private Diagnosis obstacle(String reason, String remedy) {
        return note(
                "closed, because etcd " + etcdVersion().majorMinor() + " " + reason,
                "If you want to go back to etcd, " + remedy);
    }

    private static Diagnosis note(String text, String remedy) {
        return Diagnosis.of(Severity.NOTE, RuleEvaluation.WAY_BACK_TOPIC, text, remedy);
    }
}
