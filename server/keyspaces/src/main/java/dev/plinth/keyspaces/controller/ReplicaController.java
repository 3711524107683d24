package dev.plinth.keyspaces.controller;

import dev.plinth.keyspaces.local.KeyspaceControl;
import dev.plinth.keyspaces.replica.Replicas;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.Clock;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.random.RandomGenerator;

/**
 * The agent that creates, starts, repairs and deletes this member's replicas so that they match the
 * catalog. It has a {@link ReplicaReconciler} for each keyspace. It has neither sockets nor
 * threads, and a turn never blocks. A turn looks only at the keyspaces that have had an event, and
 * without events there is no turn.
 */
public final class ReplicaController implements Agent {
    /** How many surveys may run at a time. A survey collects reports from the other members. */
    private static final int SURVEYS_MAX = 32;

    /**
     * The parts and settings of the member that the controller uses.
     *
     * @param workers runs work that blocks, without a limit on how much at a time
     * @param parallelism how many replicas start, close or get their files at a time
     * @param repairsItself whether {@code --auto-repair} is on
     * @param random makes new cluster IDs, so it must not give the same numbers in another process
     */
    public record Host(
            Replicas replicas,
            PendingCreations pendingCreations,
            CatalogPeers peers,
            Executor workers,
            int parallelism,
            boolean repairsItself,
            Clock clock,
            RandomGenerator random,
            Log log) {}

    private final ControllerContext context;
    private final FenceConfirmations confirmations;
    private final UpgradeMonitor upgrades;
    private final OperatorRequests operatorRequests;
    private final Map<Long, ReplicaReconciler> reconcilers = new TreeMap<>();

    /** The cluster IDs of the keyspaces to look at in this turn. */
    private final Set<Long> dueKeyspaces = new LinkedHashSet<>();

    private final Backoff listingBackoff = new Backoff();
    private final CompletableFuture<Void> stopped = new CompletableFuture<>();
    private boolean wasCatalogCurrent;
    private boolean isStopping;

    /**
     * Creates the controller, which does nothing before its first turn. The caller sets its waker
     * with {@link ControllerEvents#wakeWith}.
     */
    public ReplicaController(ControllerState state, ControllerEvents events, Host host) {
        TaskQueue tasks = new TaskQueue(host.workers(), host.clock(), events::wake);
        context =
                new ControllerContext(
                        state,
                        events,
                        host,
                        tasks,
                        /* fileLimiter= */ tasks.new Limiter(host.parallelism()),
                        /* surveyLimiter= */ tasks.new Limiter(SURVEYS_MAX),
                        new StartLimiter(host.parallelism(), tasks, dueKeyspaces::add),
                        new CatalogSync(state, host.peers(), tasks, host.clock(), host.log()),
                        /* requestReconcile= */ dueKeyspaces::add);
        confirmations = new FenceConfirmations(context);
        upgrades = new UpgradeMonitor(context);
        operatorRequests = new OperatorRequests(context, confirmations, this::reconciler);
        state.setIsStartingPredicate(context.startLimiter()::isPending);
        state.demands().onDemand(id -> tasks.post(() -> enqueueIfKnown(id)));
        // Until the client ports are open, start only the replicas that somebody waits for.
        tasks.post(() ->
                context.startLimiter().admitOnlyDemandedUntil(state.whenRoutedByCurrentCatalog()));
        tasks.post(this::enqueueAll);
        tasks.post(this::enqueueKeyspacesWithFiles);
    }

    public KeyspaceControl control() {
        return operatorRequests;
    }

    /**
     * Closes all replicas. The caller must keep running the controller's turns until the result
     * completes. Any thread.
     */
    public CompletionStage<Void> stop() {
        operatorRequests.refuseCalls();
        context.tasks()
                .post(() -> {
                    isStopping = true;
                    operatorRequests.endPendingCalls();
                    reconcilers.values().forEach(ReplicaReconciler::stop);
                    dueKeyspaces.addAll(reconcilers.keySet());
                });
        return stopped;
    }

    @Override
    public String name() {
        return "keyspaces";
    }

    @Override
    public long idleNanosMax() {
        return context.tasks().idleNanos();
    }

    @Override
    public int doWork() {
        int workCount = context.tasks().run();
        ControllerEvents.Batch batch = context.events().take();
        if (!isStopping) {
            context.catalogSync().runTurn(batch.kinds());
            confirmations.runTurn();
            upgrades.runTurn(batch.kinds());
        }
        // Look at all keyspaces after an event that concerns no single one, and when the catalog
        // becomes or ceases to be up to date.
        boolean isCurrent = context.catalogSync().isCurrent();
        if (isCurrent != wasCatalogCurrent || !batch.kinds().isEmpty()) {
            wasCatalogCurrent = isCurrent;
            enqueueAll();
        }
        dueKeyspaces.addAll(batch.changedKeyspaces());
        dueKeyspaces.addAll(batch.changedReplicas());
        // A step may make keyspaces due again.
        while (!dueKeyspaces.isEmpty()) {
            List<Long> ids = List.copyOf(dueKeyspaces);
            dueKeyspaces.clear();
            ids.forEach(this::step);
            workCount += ids.size();
        }
        if (batch.size() > 0) {
            context.state().notifyListeners(batch.changedReplicas());
        }
        if (isStopping && reconcilers.values().stream().allMatch(ReplicaReconciler::isStopped)) {
            stopped.complete(null);
        }
        return workCount + batch.size();
    }

    /**
     * Takes one step for a keyspace, and drops the reconciler if nothing is left of the keyspace.
     * The step is skipped while an operator's call is creating the keyspace's first files.
     */
    private void step(long clusterId) {
        if (!operatorRequests.isCreatingFiles(clusterId) && !reconciler(clusterId).step()) {
            reconcilers.remove(clusterId);
            context.state().demands().clear(clusterId);
        }
        operatorRequests.checkProgress(clusterId);
    }

    private ReplicaReconciler reconciler(long clusterId) {
        ReplicaReconciler reconciler =
                reconcilers.computeIfAbsent(clusterId, id -> new ReplicaReconciler(id, context));
        if (isStopping) {
            reconciler.stop();
        }
        return reconciler;
    }

    private void enqueueIfKnown(long clusterId) {
        if (reconcilers.containsKey(clusterId)) {
            dueKeyspaces.add(clusterId);
        }
    }

    private void enqueueAll() {
        dueKeyspaces.addAll(reconcilers.keySet());
        context.store().catalog().keyspaces().forEach(each -> dueKeyspaces.add(each.clusterId()));
    }

    /**
     * Enqueues every keyspace that has files or a pending creation on this member, because the
     * catalog may not list it.
     */
    private void enqueueKeyspacesWithFiles() {
        if (isStopping) {
            return;
        }
        CompletionStage<Set<Long>> listed =
                context.tasks()
                        .runOnWorker(() -> {
                            Set<Long> ids = new HashSet<>(context.replicas().storedClusterIds());
                            ids.addAll(context.host().pendingCreations().all());
                            return ids;
                        });
        context.tasks()
                .onCompletion(
                        listed,
                        dueKeyspaces::addAll,
                        failure -> {
                            context.log()
                                    .warn(
                                            "cannot list the files of keyspaces",
                                            "error",
                                            failure.getMessage());
                            context.tasks()
                                    .schedule(
                                            listingBackoff.nextPauseNanos(),
                                            this::enqueueKeyspacesWithFiles);
                        });
    }
}
