package dev.plinth.keyspaces.membership;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.server.replication.member.DependentGroups;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.testing.TestClock;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/** A member of a {@link ModelCluster}. Its agent only gets a turn if it is woken, or due. */
final class ModelMember {
    static final Log SILENT =
            new Log(
                    new LogSink(
                            InstantSource.system(),
                            ZoneOffset.UTC,
                            new LogSink.Settings(LogLevel.ERROR, LogSink.Format.JSON, List.of())),
                    "");

    final long id;

    /** The ID of its replica of each keyspace. */
    final Map<Long, Long> files = new TreeMap<>();

    /** The keyspaces that cannot run here. */
    final Set<Long> troubled = new HashSet<>();

    boolean isEtcd;

    /** Whether it reports like release 0.4.0, which lists no members. */
    boolean listsNoMembers;

    boolean isDamaged;
    boolean isDiskStalled;
    boolean isCold;
    boolean isLossy;
    boolean wasMarked;
    int stepsRunning;

    /** How often its agent has looked at a group. */
    int looks;

    private final ModelCluster world;
    private ModelCluster.State state;
    private @Nullable Run run;

    ModelMember(ModelCluster world, long id) {
        this.world = world;
        this.id = id;
        this.state = world.state;
    }

    boolean isUp() {
        return run != null;
    }

    MembershipController agent() {
        return Objects.requireNonNull(run).agent;
    }

    private String report() {
        JsonObject report = JsonParser.parseString(agent().report()).getAsJsonObject();
        if (listsNoMembers) {
            report.remove("peerUrls");
        }
        return report.toString();
    }

    DependentGroups preconditions() {
        return agent().preconditions();
    }

    CompletableFuture<?> remove(long memberId) {
        return Objects.requireNonNull(run).remove(memberId).toCompletableFuture();
    }

    void start() {
        run = new Run();
        run.agent.wakeWith(run::wake);
        world.after(world.random.nextLong(world.lagNanosMax), () -> learn(world.state));
        world.groups.values().forEach(ModelGroup::changed);
    }

    void crash() {
        run = null;
        world.lastFaultAt = world.now;
        world.groups.values().forEach(ModelGroup::changed);
    }

    void learn(ModelCluster.State next) {
        if (run != null && !isDamaged && next.index() >= state.index()) {
            state = next;
            run.wake();
            assignReplicas();
        }
    }

    void assignReplicas() {
        if (run == null || isEtcd || world.leaving.contains(id) || !world.listed.containsKey(id)) {
            return;
        }
        for (ModelGroup group : world.groups.values()) {
            Long replicaId = files.get(group.clusterId);
            if (replicaId == null || group.removed.contains(replicaId)) {
                replaceFiles(group);
            }
        }
    }

    void replaceFiles(ModelGroup group) {
        long replicaId = files.merge(group.clusterId, id, (old, _) -> ReplicaIds.next(old));
        world.assignment(group.clusterId, id, replicaId);
        group.changed();
    }

    void replicaChanged(long clusterId) {
        if (run != null) {
            run.agent.replicaChanged(clusterId);
        }
    }

    boolean losesResponse() {
        return isLossy && world.random.nextInt(10) == 0;
    }

    /** One life of the process. */
    private final class Run implements MembershipContext {
        final MembershipController agent =
                new MembershipController(this, TestClock.ofNanos(() -> world.now), SILENT);
        private long turnAt = Long.MAX_VALUE;

        void wake() {
            turnIn(0);
        }

        private void turnIn(long nanos) {
            long at = world.now + nanos;
            if (at < turnAt) {
                turnAt = at;
                world.after(nanos, () -> turn(at));
            }
        }

        private void turn(long at) {
            if (equals(run) && at == turnAt) {
                turnAt = Long.MAX_VALUE;
                turnIn(agent.doWork() > 0 ? 0 : Math.max(1, agent.idleNanosMax()));
            }
        }

        /** Never completes if the process ends first. */
        private CompletableFuture<Void> soon() {
            return world.soon()
                    .thenCompose(_ ->
                            equals(run)
                                    ? CompletableFuture.<Void>completedFuture(null)
                                    : new CompletableFuture<>());
        }

        @Override
        public long memberId() {
            return id;
        }

        @Override
        public Catalog catalog() {
            return state.catalog();
        }

        @Override
        public ClusterView members() {
            return state.cluster();
        }

        @Override
        public @Nullable RaftGroup group(long clusterId) {
            looks++;
            Long replicaId = files.get(clusterId);
            return replicaId == null || troubled.contains(clusterId)
                    ? null
                    : world.group(clusterId).seenBy(ModelMember.this, replicaId);
        }

        @Override
        public boolean isReplicaDown(long clusterId) {
            return troubled.contains(clusterId);
        }

        @Override
        public boolean isCold(long memberId) {
            ModelMember other = world.members.get(memberId);
            return other != null && other.isCold;
        }

        @Override
        public boolean isConnected(long memberId) {
            // A stalled member has no connection to those that were added since.
            return world.member(memberId).isUp()
                    && (!isDamaged || members().members().containsKey(memberId));
        }

        @Override
        public CompletionStage<String> fetchReport(ClusterMember member, long timeoutNanos) {
            world.requests++;
            ModelMember other = world.member(member.id());
            return soon().thenApply(
                            _ -> {
                                if (!other.isUp() || other.isEtcd || losesResponse()) {
                                    throw new IllegalStateException("no report");
                                }
                                return other.report();
                            })
                    .thenCompose(report -> soon().thenApply(_ -> report));
        }

        @Override
        public boolean leadsMainStore() {
            return world.voters().stream().filter(this::isConnected).findFirst().orElse(0L) == id;
        }

        @Override
        public boolean isMainStoreDamaged() {
            return isDamaged;
        }

        @Override
        public boolean isDiskStalled() {
            return isDiskStalled;
        }

        @Override
        public CompletionStage<Void> catchUp() {
            return soon().thenRun(() -> learn(world.state));
        }

        @Override
        public CompletionStage<Void> setLeaving(long memberId, boolean isLeaving) {
            return soon().thenRun(() -> {
                world.leaving.remove(memberId);
                if (isLeaving) {
                    world.leaving.add(memberId);
                    world.member(memberId).wasMarked = true;
                }
                world.publish();
                learn(world.state);
            });
        }

        @Override
        public CompletionStage<?> remove(long memberId) {
            return agent.preconditions()
                    .remove(memberId, () -> world.removeFromMainStore(memberId));
        }
    }
}
