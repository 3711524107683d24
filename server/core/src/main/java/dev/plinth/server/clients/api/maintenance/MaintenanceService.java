package dev.plinth.server.clients.api.maintenance;

import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.DefragmentRequest;
import dev.plinth.api.etcdserverpb.DowngradeInfo;
import dev.plinth.api.etcdserverpb.DowngradeRequest;
import dev.plinth.api.etcdserverpb.DowngradeResponse;
import dev.plinth.api.etcdserverpb.HashKVRequest;
import dev.plinth.api.etcdserverpb.HashKVResponse;
import dev.plinth.api.etcdserverpb.HashRequest;
import dev.plinth.api.etcdserverpb.HashResponse;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.MoveLeaderRequest;
import dev.plinth.api.etcdserverpb.StatusRequest;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.mvcc.HashResult;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.error.MvccException;
import dev.plinth.server.clients.api.shared.EarlyCommits;
import dev.plinth.server.clients.api.shared.Proposer;
import dev.plinth.server.clients.call.Callers;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.clients.call.Obstacle;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.clients.call.WarmUpStatus;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.Buckets;
import dev.plinth.server.observability.Histogram;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.replication.versions.Downgrades;
import dev.plinth.server.replication.versions.Upgrades;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.apply.BackendQuota;
import dev.plinth.server.state.apply.MvccRefusals;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import dev.plinth.walio.io.Clock;
import io.grpc.Status;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/**
 * Implements the unary methods of etcd's gRPC service {@code Maintenance}: status, alarms, hashes,
 * defragmentation, moving the leader, and downgrades. None of them runs on an event loop, so they
 * may block.
 */
public final class MaintenanceService {
    private static final String TRANSFER_TOOK_TOO_LONG =
            "etcdserver: request timed out, leader transfer took too long";

    private final MemberState state;
    private final LocalMember member;
    private final KeyValueStore store;
    private final Supplier<Backend> backend;
    private final AlarmStore alarms;
    private final BackendQuota quota;
    private final Proposer proposer;
    private final Callers callers;
    private final AuthStore auth;
    private final ClusterCalls cluster;
    private final Clock clock;
    private final Histogram hashSeconds;
    private final Histogram hashRevSeconds;
    private final Defragmenter defragmenter;
    private final Downgrades downgrades;
    private final Upgrades upgrades;
    private final HealthService serving;
    private final Executor readExecutor;

    public MaintenanceService(
            ServiceContext context, Proposer proposer, Callers callers, HealthService serving) {
        this.serving = serving;
        this.state = context.state();
        this.readExecutor = context.threads().reads();
        this.clock = context.measurements().clock();
        Metrics metrics = context.measurements().metrics();
        this.hashSeconds =
                metrics.histogram(
                        "etcd_mvcc_hash_duration_seconds",
                        "The latency distribution of storage hash operation.",
                        Buckets.doubling(0.01, 15));
        this.hashRevSeconds =
                metrics.histogram(
                        "etcd_mvcc_hash_rev_duration_seconds",
                        "The latency distribution of storage hash by revision operation.",
                        Buckets.doubling(0.01, 15));
        this.defragmenter = new Defragmenter(context);
        this.callers = callers;
        this.auth = context.state().auth();
        this.member = context.state().member();
        this.store = context.state().store();
        this.backend = context.state().backend();
        this.alarms = context.state().alarms();
        this.quota = context.state().quota();
        this.proposer = proposer;
        this.cluster = context.cluster().members();
        this.downgrades = context.cluster().downgrades();
        this.upgrades = context.cluster().upgrades();
    }

    /**
     * Lists, raises or disarms alarms. Rejects actions and alarms that no version defines. In the
     * log, an unknown action would have no meaning, and etcd 3.5 crashes when it has to raise an
     * unknown alarm.
     */
    public void alarm(AlarmRequest request, UnaryCall call) {
        if (request.getAction() == AlarmRequest.AlarmAction.UNRECOGNIZED) {
            call.fail(
                    Status.INVALID_ARGUMENT.withDescription(
                            "etcdserver: unknown alarm action " + request.getActionValue()));
            return;
        }
        if (request.getAction() == AlarmRequest.AlarmAction.ACTIVATE
                && request.getAlarm() == AlarmType.UNRECOGNIZED) {
            call.fail(
                    Status.INVALID_ARGUMENT.withDescription(
                            "etcdserver: unknown alarm type " + request.getAlarmValue()));
            return;
        }
        boolean isGet = request.getAction() == AlarmRequest.AlarmAction.GET;
        callers.identify(
                call,
                caller -> {
                    if (isGet) {
                        auth.checkUser(caller);
                    } else {
                        auth.checkAdmin(caller);
                    }
                    proposer.proposeSetting(
                            InternalRaftRequest.ALARM_FIELD_NUMBER,
                            request,
                            caller,
                            call,
                            state.policy());
                });
    }

    @SuppressWarnings("UnusedVariable") // the request has no fields
    public void status(StatusRequest request, UnaryCall call) {
        callers.identify(
                call,
                caller -> {
                    auth.checkUser(caller);
                    // Followers may have acknowledged entries that this leader has not applied yet.
                    // Wait briefly for them.
                    CompletableFuture<Void> caughtUp = EarlyCommits.catchUpBestEffort(member);
                    if (caughtUp.isDone()) {
                        respondStatus(call);
                    } else {
                        Runnable respond =
                                () -> call.permit().runOn(readExecutor, () -> respondStatus(call));
                        // Pin the permit, so that the call's memory stays reserved during the wait.
                        call.permit().pin();
                        var _ =
                                caughtUp.thenRun(respond)
                                        .whenComplete((_, _) -> call.permit().unpin());
                    }
                });
    }

    private void respondStatus(UnaryCall call) {
        Backend database = backend.get();
        StatusResponse.Builder response =
                StatusResponse.newBuilder()
                        .setVersion(member.serverVersion())
                        .setDbSize(database.sizeBytes())
                        .setLeader(member.leaderId())
                        .setRaftIndex(member.committedIndex())
                        .setRaftTerm(member.raftTerm())
                        .setRaftAppliedIndex(member.appliedIndex())
                        .setDbSizeInUse(database.sizeInUseBytes())
                        .setIsLearner(member.isLearner())
                        .setStorageVersion(Objects.requireNonNullElse(member.storageVersion(), ""))
                        .setDbSizeQuota(quota.limitBytes())
                        .setDowngradeInfo(downgradeInfo());
        if (member.leaderId() == 0) {
            response.addErrors(EtcdError.NO_LEADER.text());
        }
        if (member.damage() != null) {
            // Only the server's log has the details, because they may name keys that this caller
            // must not see.
            response.addErrors("etcdserver: plinth: a damaged page stops this member's writes");
        }
        if (member.disk().isBlocked()) {
            response.addErrors(
                    "etcdserver: plinth: this member's disk stalls, so it sends calls away");
        }
        for (AlarmMember alarm : alarms.active()) {
            response.addErrors(formatAlarm(alarm));
        }
        for (Obstacle obstacle : Obstacle.thatFailHealthCheck(state)) {
            response.addErrors(Obstacle.ERROR_PREFIX + obstacle.text());
        }
        // Plinth's own fields: about the keyspaces on this member, and whether its JVM is still
        // warming up.
        state.otherStores().addTo(response);
        if (member.isCold()) {
            WarmUpStatus.markWarmingUp(response);
        }
        call.respond(store.currentRevision(), ResponseBody.of(response.build()));
    }

    private void runIfAdmin(UnaryCall call, Callers.Action step) {
        callers.identify(
                call,
                caller -> {
                    auth.checkAdmin(caller);
                    step.run(caller);
                });
    }

    private DowngradeInfo downgradeInfo() {
        String target = member.downgradeTarget();
        return target == null
                ? DowngradeInfo.getDefaultInstance()
                : DowngradeInfo.newBuilder().setEnabled(true).setTargetVersion(target).build();
    }

    /** Formats an alarm like etcd, with only the fields that are set. */
    static String formatAlarm(AlarmMember alarm) {
        String member =
                alarm.getMemberID() == 0
                        ? ""
                        : "memberID:" + Long.toUnsignedString(alarm.getMemberID()) + " ";
        return member + "alarm:" + alarm.getAlarm();
    }

    @SuppressWarnings("UnusedVariable") // the request has no fields
    public void hash(HashRequest request, UnaryCall call) {
        runIfAdmin(
                call,
                _ -> {
                    EarlyCommits.catchUpBestEffort(member).join();
                    respondHash(call);
                });
    }

    private void respondHash(UnaryCall call) {
        long startNanos = clock.monotonicNanos();
        long hash = backend.get().hash();
        hashSeconds.observeNanos(clock.monotonicNanos() - startNanos);
        HashResponse response = HashResponse.newBuilder().setHash((int) hash).build();
        call.respond(store.currentRevision(), ResponseBody.of(response));
    }

    public void hashKv(HashKVRequest request, UnaryCall call) {
        runIfAdmin(
                call,
                _ -> {
                    EarlyCommits.catchUpBestEffort(member).join();
                    respondHashKv(request, call);
                });
    }

    private void respondHashKv(HashKVRequest request, UnaryCall call) throws RefusedException {
        try {
            long startNanos = clock.monotonicNanos();
            HashResult hash = store.hashKv(request.getRevision());
            hashRevSeconds.observeNanos(clock.monotonicNanos() - startNanos);
            HashKVResponse response =
                    HashKVResponse.newBuilder()
                            .setHash((int) hash.hash())
                            .setCompactRevision(hash.compactRevision())
                            .setHashRevision(hash.revision())
                            .build();
            call.respond(hash.currentRevision(), ResponseBody.of(response));
        } catch (MvccException refused) {
            throw MvccRefusals.refusal(refused);
        }
    }

    @SuppressWarnings("UnusedVariable") // the request has no fields
    public void defragment(DefragmentRequest request, UnaryCall call) {
        runIfAdmin(call, _ -> defragment(call));
    }

    private void defragment(UnaryCall call) throws RefusedException {
        serving.defragBegun();
        try {
            defragmenter.run(call.nanosLeft());
        } finally {
            serving.defragEnded();
        }
        call.respond(EncodedResponse.withoutHeader(ResponseBody.EMPTY));
    }

    /**
     * Transfers the leadership. If the caller sets no deadline, this waits for the new leader
     * without a limit.
     */
    public void moveLeader(MoveLeaderRequest request, UnaryCall call) {
        runIfAdmin(
                call,
                _ -> {
                    if (member.leaderId() != member.memberId()) {
                        throw RefusedException.of(EtcdError.NOT_LEADER);
                    }
                    transfer(request.getTargetID(), call);
                });
    }

    private void transfer(long target, UnaryCall call) {
        CompletableFuture<Void> done = cluster.transferLeadership(target).toCompletableFuture();
        // Give the wait up when the call ends, for example at its deadline.
        call.permit()
                .whenClosed(() ->
                        done.completeExceptionally(
                                RefusedException.withUnknownStatus(TRANSFER_TOOK_TOO_LONG)));
        var _ =
                done.whenComplete((_, failure) -> {
                    if (failure == null) {
                        call.respond(EncodedResponse.withoutHeader(ResponseBody.EMPTY));
                    } else {
                        call.refuse(RefusedException.of(failure));
                    }
                });
    }

    public void downgrade(DowngradeRequest request, UnaryCall call) {
        runIfAdmin(
                call,
                _ -> {
                    var _ =
                            downgradeStep(request)
                                    .whenComplete((version, failure) -> {
                                        if (failure != null) {
                                            call.refuse(RefusedException.of(failure));
                                            return;
                                        }
                                        DowngradeResponse response =
                                                DowngradeResponse.newBuilder()
                                                        .setVersion(version)
                                                        .build();
                                        call.respond(
                                                store.currentRevision(), ResponseBody.of(response));
                                    });
                });
    }

    private CompletionStage<String> downgradeStep(DowngradeRequest request)
            throws RefusedException {
        // Plinth adds an action to this call, which raises the cluster's version.
        if (request.getActionValue() == Upgrades.UPGRADE_ACTION) {
            return upgrades.raise(request.getVersion());
        }
        return switch (request.getAction()) {
            case VALIDATE -> downgrades.validate(request.getVersion());
            case ENABLE -> downgrades.enable(request.getVersion());
            case CANCEL -> downgrades.cancel();
            case UNRECOGNIZED ->
                    throw RefusedException.withUnknownStatus("etcdserver: unknown method");
        };
    }
}
