package dev.plinth.keyspaces.controller;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.ByteString;
import dev.plinth.keyspaces.catalog.CatalogStore;
import dev.plinth.keyspaces.catalog.MemoryRows;
import dev.plinth.keyspaces.local.KeyspaceControl;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/** A member with a real catalog and controller. A crash takes it back to its last checkpoint. */
final class FakeMember {
    /** What a crash loses. */
    final class Life implements MainStore {
        final ControllerEvents events = new ControllerEvents();
        final MemoryRows rows = new MemoryRows(checkpoint);
        final CatalogStore store = new CatalogStore(rows, cluster.clusterId, this::members, events);
        final ControllerState state =
                new ControllerState(
                        store,
                        this,
                        clock,
                        replica -> cluster.group(replica.clusterId()).view(replica.id()));
        final List<Runnable> jobs = new ArrayList<>();
        final ReplicaController controller =
                new ReplicaController(
                        state,
                        events,
                        new ReplicaController.Host(
                                files,
                                files,
                                this::ask,
                                jobs::add,
                                2,
                                repairsItself,
                                clock,
                                cluster.random,
                                cluster.log));
        ClusterView view = checkpointView;
        int applied = checkpointIndex;

        /** The main store serves once it has applied the entry at this position. */
        final int announcement = cluster.entries.size();

        boolean isAwake = true;

        /** Release 0.4.0 decides nothing, so it must not see that all others are new. */
        private CompletionStage<CatalogPeers.Response> ask(String url, long keyspace) {
            return cluster.ask(url, keyspace)
                    .thenApply(response -> ignoresPolicy ? withoutPolicy(response) : response);
        }

        @Override
        public long memberId() {
            return id;
        }

        @Override
        public long clusterId() {
            return cluster.clusterId;
        }

        @Override
        public ClusterView members() {
            return view;
        }

        @Override
        public CompletionStage<Void> propose(ByteString change) {
            return cluster.propose(this, change);
        }

        @Override
        public CompletionStage<Void> catchUp() {
            return cluster.propose(this, null);
        }

        @Override
        public void checkpoint() {
            saveCheckpoint();
        }
    }

    final FakeFiles files;
    long id;

    /** How far its wall clock is ahead. */
    long skewMillis;

    private final Clock clock =
            new Clock() {
                @Override
                public long monotonicNanos() {
                    return cluster.monotonicNanos();
                }

                @Override
                public long wallMillis() {
                    return cluster.wallMillis() + skewMillis;
                }
            };

    boolean repairsItself;

    /** Whether it runs a release without keyspaces. */
    boolean isOld;

    /** Whether it reports like release 0.4.0, which ignores the policy. */
    boolean ignoresPolicy;

    /** Whether it gets no entries, although it responds to questions. */
    boolean isCutOff;

    /** Whether questions get neither a response nor an error from it. */
    boolean isSilent;

    /** How long its response to a question, or the error, takes to arrive. */
    long latencyMillis;

    /** Whether its work on files, and the closing of its replicas, has to wait. */
    boolean holdsJobs;

    @Nullable Life life;
    private final FakeCluster cluster;
    private Map<String, ByteString> checkpoint = Map.of();
    private ClusterView checkpointView;
    private int checkpointIndex;

    FakeMember(FakeCluster cluster, long id, ClusterView view) {
        this.cluster = cluster;
        this.id = id;
        this.checkpointView = view;
        this.files = new FakeFiles(cluster, this);
    }

    void start() {
        Life next = new Life();
        next.events.wakeWith(() -> next.isAwake = true);
        life = next;
        load();
        cluster.announce();
    }

    private void load() {
        try {
            store().load();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    void kill() {
        life = null;
        cluster.groups
                .values()
                .forEach(group -> group.running.values().removeIf(one -> one.member.equals(this)));
    }

    void restart() {
        kill();
        start();
    }

    void saveCheckpoint() {
        checkpoint = up().rows.all();
        checkpointView = up().view;
        checkpointIndex = up().applied;
    }

    void installSnapshotOf(FakeMember leader) {
        up().rows.all().keySet().forEach(up().rows::delete);
        leader.up().rows.all().forEach(up().rows::put);
        up().applied = leader.up().applied;
        load();
    }

    Life up() {
        return requireNonNull(life);
    }

    CatalogStore store() {
        return up().store;
    }

    KeyspaceControl control() {
        return up().controller.control();
    }

    CatalogPeers.Response report(long clusterId) {
        CatalogPeers.Response response =
                new CatalogPeers.Response(200, up().state.report(clusterId).toJson());
        return ignoresPolicy ? withoutPolicy(response) : response;
    }

    private static CatalogPeers.Response withoutPolicy(CatalogPeers.Response response) {
        return new CatalogPeers.Response(
                response.status(), response.text().replace(",\"policy\":true", ""));
    }

    String trouble(long clusterId) {
        return String.valueOf(up().state.whyNotServing(clusterId));
    }

    void addSteps(List<Runnable> steps) {
        Life now = life;
        if (now == null) {
            return;
        }
        if (!isCutOff && now.applied < cluster.entries.size()) {
            steps.add(step(() -> apply(now, cluster.entries.get(now.applied++))));
        }
        if (!isOld && (now.isAwake || now.controller.idleNanosMax() == 0)) {
            steps.add(
                    step(() -> {
                        now.isAwake = false;
                        var _ = now.controller.doWork();
                    }));
        }
        if (!holdsJobs && !now.jobs.isEmpty()) {
            steps.add(step(() -> now.jobs.remove(cluster.random.nextInt(now.jobs.size())).run()));
        }
    }

    private Runnable step(Runnable work) {
        return () -> {
            try {
                cluster.mayCrash(this);
                work.run();
            } catch (FakeCluster.Crash _) {
                // The cluster starts it again.
            }
        };
    }

    private void apply(Life now, FakeCluster.Entry entry) {
        CompletableFuture<Void> done =
                now.equals(entry.proposer()) ? entry.done() : new CompletableFuture<>();
        if (entry.members() != null) {
            now.view = entry.members();
            now.events.membersChanged();
        }
        try {
            if (entry.change() != null && !isOld) {
                now.store.apply(entry.change());
            }
            done.complete(null);
        } catch (RefusedException refused) {
            done.completeExceptionally(refused);
        }
        if (cluster.random.nextInt(8) == 0) {
            saveCheckpoint();
        }
    }
}
