package dev.plinth.steward;

import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.observability.Histogram;
import dev.plinth.server.observability.WalMetrics;
import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.replication.member.DependentGroups;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.steward.repair.FoundDamage;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.DatabaseSpace;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Report;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;

/** Implements the steward's {@link Controls} with the parts of a running member or replica. */
final class MemberControls implements Controls {
    /**
     * The time that a routine defragmentation of the main store is given. It slows down for
     * clients' writes during the first quarter of this time, and then goes at full speed.
     */
    private static final long DEFRAG_TIME_BUDGET_NANOS = TimeUnit.MINUTES.toNanos(40);

    /**
     * The time that a routine defragmentation of a keyspace is given. It is shorter, because the
     * maintenance of the member's other stores waits meanwhile.
     */
    private static final long KEYSPACE_DEFRAG_TIME_BUDGET_NANOS = TimeUnit.MINUTES.toNanos(4);

    private final OpenedMember opened;
    private final ConsensusMember member;
    private final StewardAssembly.Host host;
    private final FoundDamage damage;
    private final Histogram syncSeconds;
    private final BooleanSupplier isMainPaused;

    /** Completes when the compaction at {@link #compactingRevision} has finished deleting. */
    private CompletableFuture<Void> compaction = CompletableFuture.completedFuture(null);

    private long compactingRevision;
    private long compactedRevision;

    /**
     * @param isMainPaused for a replica, whether the main store's autopilot is paused
     */
    MemberControls(
            OpenedMember opened,
            StewardAssembly.Host host,
            FoundDamage damage,
            BooleanSupplier isMainPaused) {
        this.isMainPaused = isMainPaused;
        this.opened = opened;
        this.member = opened.consensus().member();
        this.host = host;
        this.damage = damage;
        this.syncSeconds = WalMetrics.syncSeconds(opened.context().metrics());
    }

    @Override
    public boolean isProvisional() {
        return member.isProvisional();
    }

    @Override
    public LocalState localState() {
        Report.Running own = report();
        long now = opened.context().clock().monotonicNanos();
        Map<Long, Long> connectedNanos = new HashMap<>();
        for (ClusterMember each : own.members()) {
            host.transport()
                    .connectedSinceNanos(each.id())
                    .ifPresent(since -> connectedNanos.put(each.id(), Math.max(0, now - since)));
        }
        Map<Long, Long> storedIndexes = new HashMap<>();
        storedIndexes.put(member.memberId(), member.storedIndex());
        if (own.isLeader()) {
            member.progress()
                    .forEach(
                            (id, progress) -> storedIndexes.merge(id, progress.match(), Math::max));
        }
        return new LocalState(
                own,
                member.appliedIndex(),
                connectedNanos,
                storedIndexes,
                opened.alarms().active(),
                space(),
                pollCompactedRevision(),
                opened.alarms().autopilotPausedSince() != null || isMainPaused.getAsBoolean(),
                syncSeconds.count(),
                (long) (syncSeconds.sum() * 1e9));
    }

    private Report.Running report() {
        ServerConfig config = opened.context().config();
        Set<Report.Flag> flags = EnumSet.noneOf(Report.Flag.class);
        if (member.damage() != null || opened.pageDamage().pageCount() > 0 || damage.isKnown()) {
            flags.add(Report.Flag.DAMAGED);
        }
        if (config.steward().isReplica()) {
            flags.add(Report.Flag.REPLICA);
        }
        if (host.transport().isCold(member.memberId())) {
            flags.add(Report.Flag.COLD);
        }
        if (member.disk().isStalled()) {
            flags.add(Report.Flag.DISK_STALLED);
        }
        // The commit index is read first, so that the alarms are at least as new as the index.
        long committed = member.committedIndex();
        if (member.appliedIndex() >= committed && !opened.alarms().isActive(AlarmType.CORRUPT)) {
            flags.add(Report.Flag.SUSPECTS_NOBODY);
        }
        return new Report.Running(
                member.clusterId(),
                member.memberId(),
                member.leaderId(),
                committed,
                member.members(),
                host.transport().removedIds(),
                config.cluster().learnersMax(),
                flags,
                /* autopilot= */ null);
    }

    /**
     * Returns the revision of the latest compaction that is known to have finished deleting. Once
     * the tracked compaction has finished, this starts to track the store's newest one.
     */
    private synchronized long pollCompactedRevision() {
        if (compaction.isDone()) {
            compactedRevision = compactingRevision;
            long latest = opened.store().compactRevision();
            if (latest != compactingRevision) {
                compactingRevision = latest;
                compaction = opened.store().compactionBarrier().toCompletableFuture();
            }
        }
        return compactedRevision;
    }

    private DatabaseSpace space() {
        Backend backend = opened.backend().get();
        return new DatabaseSpace(
                backend.sizeBytes(), backend.sizeOfContentBytes(), opened.quota().limitBytes());
    }

    @Override
    public CompletionStage<Boolean> confirmQuorum() {
        CompletableFuture<Boolean> hasQuorum = new CompletableFuture<>();
        member.readBarrier(
                new BarrierCallback() {
                    @Override
                    public void passed() {
                        hasQuorum.complete(true);
                    }

                    @Override
                    public void failed(RefusedException reason) {
                        hasQuorum.complete(false);
                    }
                });
        return hasQuorum;
    }

    @Override
    public CompletionStage<Void> probe() {
        return new InternalProposer(member).probe();
    }

    @Override
    public DependentGroups dependents() {
        return host.cluster().dependents();
    }

    /** Carries out a step. The result describes its outcome, and may be empty. */
    @Override
    public CompletionStage<String> takeStep(Step step) {
        ClusterCalls cluster = host.cluster();
        return switch (step) {
            case Step.AddLearner(long id, List<String> urls) ->
                    (id == 0
                                    ? cluster.add(urls, /* isLearner= */ true)
                                    : cluster.addLearner(id, urls))
                            .thenApply(_ -> "");
            case Step.Promote(ClusterMember learner) when learner.id() == member.memberId() ->
                    cluster.promoteSelf().thenApply(_ -> "this member is a voter");
            case Step.Promote(ClusterMember learner) ->
                    cluster.promoteAsLeader(learner.id()).thenApply(_ -> "");
            case Step.Remove(ClusterMember gone, _) -> cluster.remove(gone.id()).thenApply(_ -> "");
            case Step.HandOver(ClusterMember successor) -> handOver(successor);
            case Step.Restart() -> {
                host.startAgain(/* isRepair= */ true);
                yield CompletableFuture.completedStage("");
            }
            // Step.Stop only permits the shutdown. The code that has received the signal carries it
            // out.
            case Step.Stop _, Step.Wait _ -> CompletableFuture.completedStage("");
            case Step.Defragment(boolean isUrgent) ->
                    CompletableFuture.supplyAsync(() -> defragment(isUrgent), host.computations());
            case Step.LiftNoSpace(List<Long> ids) -> liftNoSpace(ids);
            case Step.ListPrefixes() ->
                    CompletableFuture.supplyAsync(
                            () -> LargestPrefixes.of(opened.store()), host.computations());
        };
    }

    private CompletionStage<String> handOver(ClusterMember successor) {
        var transfer = host.cluster().transferLeadership(successor.id()).toCompletableFuture();
        CompletableFuture<String> result =
                transfer.thenApply(_ -> successor.name() + " is the leader");
        // If the caller gives up, cancel the transfer too. The member keeps track of a transfer
        // until its future completes.
        var _ = result.whenComplete((_, _) -> transfer.cancel(false));
        return result;
    }

    private String defragment(boolean isUrgent) {
        boolean isKeyspace = opened.context().config().identity().isKeyspace();
        long timeBudgetNanos =
                isKeyspace ? KEYSPACE_DEFRAG_TIME_BUDGET_NANOS : DEFRAG_TIME_BUDGET_NANOS;
        try {
            host.defragment(isUrgent ? 0 : timeBudgetNanos);
        } catch (RefusedException e) {
            throw new CompletionException(e);
        }
        return "the file has " + DatabaseSpace.mebibytes(space().fileBytes());
    }

    private CompletionStage<String> liftNoSpace(List<Long> ids) {
        String memberNames = ids.stream().map(localState()::name).collect(Collectors.joining(", "));
        return CompletableFuture.allOf(
                        ids.stream().map(this::liftNoSpace).toArray(CompletableFuture<?>[]::new))
                .thenApply(_ -> "lifted the alarm of " + memberNames);
    }

    private CompletableFuture<Void> liftNoSpace(long memberId) {
        return new InternalProposer(member)
                .proposeAsync(
                        InternalRaftRequest.ALARM_FIELD_NUMBER,
                        AlarmRequest.newBuilder()
                                .setAction(AlarmRequest.AlarmAction.DEACTIVATE)
                                .setAlarm(AlarmType.NOSPACE)
                                .setMemberID(memberId)
                                .build())
                .toCompletableFuture();
    }
}
