package dev.plinth.server.sim.flags;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.AuthRoleAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseRevokeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.server.boot.SteppedCluster;
import dev.plinth.server.boot.SteppedCluster.Node;
import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.state.apply.QuotaSwitch;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Three voters and a replica get new random flags at each start, and requests that some of those
 * flags would refuse. All must have the same replicated state, and the replica's flags must not
 * stop the voters.
 */
public final class DifferentFlags {
    private static final int STEPS = 60;
    private static final int LEASES = 6;

    /** Each flag with its values. A flag that applying an entry could read belongs here. */
    private static final List<List<String>> FLAGS =
            List.of(
                    List.of("--election-timeout", "1000", "2500", "4000"),
                    List.of("--max-txn-ops", "1", "128"),
                    List.of("--max-request-bytes", "64", "1572864"),
                    List.of("--memory-budget-bytes", "0", "16777216"),
                    List.of("--bcrypt-cost", "4", "10"),
                    List.of("--auth-token-ttl", "1", "300"),
                    List.of("--compat-version", "3.5", "3.6", "3.7"),
                    List.of("--compaction-batch-limit", "1", "1000"),
                    List.of("--backend-batch-limit", "1", "10000"),
                    List.of("--max-learners", "1", "3"),
                    List.of("--one-round-trip", "true", "false"),
                    List.of("--feature-gates", "LeaseCheckpoint=true", "LeaseCheckpoint=false"));

    private static final List<SchemaBucket> BUCKETS =
            List.of(
                    SchemaBucket.LEASE,
                    SchemaBucket.ALARM,
                    SchemaBucket.AUTH,
                    SchemaBucket.AUTH_USERS,
                    SchemaBucket.AUTH_ROLES,
                    SchemaBucket.CLUSTER);

    private final RandomGenerator random;
    private final SteppedCluster cluster;
    private final List<Node> nodes = new ArrayList<>();

    private DifferentFlags(long seed, SteppedCluster cluster) {
        this.random = SimulationOptions.generator(seed, 0);
        this.cluster = cluster;
    }

    /** The first violation among {@code count} seeds, with its seed, or an empty string. */
    public static String firstViolation(long first, int count) {
        for (long seed = first; seed < first + count; seed++) {
            try (SteppedCluster cluster = new SteppedCluster()) {
                new DifferentFlags(seed, cluster).run();
            } catch (Violation e) {
                return "seed " + seed + ": " + e.getMessage();
            }
        }
        return "";
    }

    private void run() {
        nodes.addAll(cluster.found(3));
        nodes.add(cluster.add(nodes.getFirst(), /* isLearner= */ true, flags(true)));
        nodes.subList(0, 3).forEach(this::restart);
        for (int step = 0; step < STEPS; step++) {
            Node node = nodes.get(random.nextInt(nodes.size()));
            if (random.nextInt(20) == 0) {
                restart(node);
            } else {
                propose(node);
                cluster.pass(0.1);
            }
            compare();
        }
        if (nodes.getFirst().member().store().currentRevision() == 1) {
            throw new Violation("liveness", "no write was applied");
        }
    }

    private String[] flags(boolean isReplica) {
        List<String> flags = new ArrayList<>();
        for (List<String> flag : FLAGS) {
            flags.add(flag.getFirst() + "=" + flag.get(random.nextInt(1, flag.size())));
        }
        if (isReplica) {
            flags.addAll(List.of("--replica", "--quota-backend-bytes=1"));
        }
        return flags.toArray(String[]::new);
    }

    /** Kills a member, so that it applies its last entries again under other flags. */
    private void restart(Node node) {
        node.kill();
        node.start(flags(nodes.indexOf(node) == 3));
        cluster.pass(1);
        for (int second = 0; nodes.stream().anyMatch(DifferentFlags::lacksLeader); second++) {
            if (second == 60) {
                throw new Violation("liveness", "no leader");
            }
            cluster.pass(1);
        }
    }

    private static boolean lacksLeader(Node node) {
        return node.member().member().leaderId() == 0;
    }

    private void propose(Node at) {
        InternalProposer proposer = new InternalProposer(at.member().member());
        if (random.nextInt(12) == 0) {
            var _ = proposer.proposeRow(random.nextBoolean() ? QuotaSwitch.ON : QuotaSwitch.OFF, 0);
            return;
        }
        var request = request(at.member()).getAllFields().entrySet().iterator().next();
        proposer.propose(request.getKey().getNumber(), (MessageLite) request.getValue(), _ -> {});
    }

    private InternalRaftRequest request(WholeMember at) {
        InternalRaftRequest.Builder request = InternalRaftRequest.newBuilder();
        long lease = random.nextInt(1, LEASES);
        String name = "name" + random.nextInt(3);
        return (switch (random.nextInt(12)) {
                    case 0, 1 ->
                            request.setLeaseGrant(
                                    LeaseGrantRequest.newBuilder()
                                            .setID(lease)
                                            .setTTL(random.nextInt(8)));
                    case 2 -> request.setLeaseRevoke(LeaseRevokeRequest.newBuilder().setID(lease));
                    case 3 -> request.setPut(put(key()).setLease(lease));
                    case 4 -> request.setDeleteRange(DeleteRangeRequest.newBuilder().setKey(key()));
                    case 5 ->
                            request.setTxn(
                                    TxnRequest.newBuilder()
                                            .addSuccess(putOperation(key()))
                                            .addSuccess(putOperation(bytes("other"))));
                    case 6 ->
                            request.setCompaction(
                                    CompactionRequest.newBuilder()
                                            .setRevision(at.store().currentRevision()));
                    case 7 ->
                            request.setAuthUserAdd(
                                    AuthUserAddRequest.newBuilder()
                                            .setName(name)
                                            .setHashedPassword("aGFzaA=="));
                    case 8 -> request.setAuthRoleAdd(AuthRoleAddRequest.newBuilder().setName(name));
                    case 9 ->
                            request.setPut(
                                    put(bytes("/plinth/quota/k"))
                                            .setValue(bytes("keys=" + random.nextInt(1, 4))));
                    default -> request.setPut(put(key()));
                })
                .build();
    }

    private ByteString key() {
        return bytes("k" + random.nextInt(8));
    }

    private RequestOp.Builder putOperation(ByteString key) {
        return RequestOp.newBuilder().setRequestPut(put(key));
    }

    private PutRequest.Builder put(ByteString key) {
        return PutRequest.newBuilder().setKey(key).setValue(bytes("v".repeat(random.nextInt(200))));
    }

    private static ByteString bytes(String text) {
        return ByteString.copyFromUtf8(text);
    }

    /** Compares the members that have applied the same entries as the first one. */
    private void compare() {
        WholeMember first = nodes.getFirst().member();
        if (first.opened().alarms().isActive(AlarmType.NOSPACE)) {
            throw new Violation("replica", "its quota has raised NOSPACE");
        }
        List<String> expected = state(first);
        for (Node node : nodes.subList(1, nodes.size())) {
            WholeMember other = node.member();
            if (other.member().appliedIndex() == first.member().appliedIndex()
                    && !state(other).equals(expected)) {
                throw new Violation("state", state(other) + " differs from " + expected);
            }
        }
    }

    private static List<String> state(WholeMember member) {
        HexFormat hex = HexFormat.of();
        List<String> rows = new ArrayList<>();
        rows.add(member.store().hashKv(0).toString());
        for (SchemaBucket bucket : BUCKETS) {
            member.backend()
                    .forEach(
                            bucket,
                            (key, value) ->
                                    rows.add(
                                            bucket
                                                    + " "
                                                    + hex.formatHex(key)
                                                    + "="
                                                    + hex.formatHex(value)));
        }
        return rows;
    }
}
