package dev.plinth.keyspaces.membership;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.observability.Log;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Changes the membership of the keyspaces' raft groups that this member leads. {@link GroupPlanner}
 * chooses the changes, and each group gets one at a time. Only a group that needs a change has a
 * task, so the others cost nothing.
 *
 * <p>An idle group sends no heartbeats, so what raft knows about its followers may be hours old. A
 * change therefore relies only on replicas that have stored a recent entry of this leader, which
 * proves that they work. That entry is the <em>proof</em>. It is either the previous change or a
 * <em>probe</em>, an entry without effect.
 *
 * <p>Only the thread of the {@link MembershipController} calls this class, except for {@link
 * #isChanging}.
 */
final class GroupReconciler {
    /** How many groups are changed at a time. Each change syncs a log on every member. */
    static final int RUNNING_MAX = 32;

    /** For how long a proof counts as recent. */
    static final long PROOF_VALID_NANOS = SECONDS.toNanos(2);

    private static final long PAUSE_NANOS_MIN = MILLISECONDS.toNanos(4);
    private static final long PAUSE_NANOS_MAX = SECONDS.toNanos(2);
    private static final long FAILURE_PAUSE_NANOS_MIN = MILLISECONDS.toNanos(10);
    private static final int FAILURE_DOUBLINGS_MAX = 10;

    /**
     * This many failures in a row are not logged. They are usual when the leader changes, or a
     * learner is a little behind.
     */
    private static final int QUIET_FAILURES = 3;

    /** A pause is the time that a task has waited so far, divided by this. */
    private static final int PAUSE_DIVISOR = 8;

    private static final long TIMEOUT_NANOS = SECONDS.toNanos(10);
    private static final long HAND_OVER_TIMEOUT_NANOS = SECONDS.toNanos(2);

    /**
     * Records that the leader has applied a new entry in {@code term}.
     *
     * @param previousLastIndex the end of the log before that entry was proposed
     */
    private record Proof(long term, long previousLastIndex, long appliedNanos) {}

    private static final class Task {
        final long clusterId;
        long dueAt;
        long waitingSince;
        int failures;
        @Nullable Proof proof;
        @Nullable CompletableFuture<?> pending;

        Task(long clusterId) {
            this.clusterId = clusterId;
        }
    }

    private static final Comparator<Task> EARLIEST =
            Comparator.<Task>comparingLong(task -> task.dueAt)
                    .thenComparingLong(task -> task.clusterId);

    private final MembershipContext context;
    private final LongFunction<@Nullable Keyspace> keyspaces;
    private final Mailbox mailbox;
    private final Log log;
    private final Map<Long, Task> tasks = new HashMap<>();
    private final NavigableSet<Task> waiting = new TreeSet<>(EARLIEST);

    /**
     * The waiting tasks of keyspaces that are being created. They bypass {@link #RUNNING_MAX},
     * because an operator waits for them.
     */
    private final NavigableSet<Task> creations = new TreeSet<>(EARLIEST);

    /** The tasks with a step under way. Their {@code dueAt} is the step's deadline. */
    private final Set<Task> running = new LinkedHashSet<>();

    private final Set<Long> changingClusterIds = ConcurrentHashMap.newKeySet();

    /**
     * @param keyspaces finds a keyspace by its cluster ID
     */
    GroupReconciler(
            MembershipContext context,
            LongFunction<@Nullable Keyspace> keyspaces,
            Mailbox mailbox,
            Log log) {
        this.context = context;
        this.keyspaces = keyspaces;
        this.mailbox = mailbox;
        this.log = log;
    }

    /**
     * Schedules a task for a group if it needs one. Call this whenever the group may have changed.
     */
    void scheduleIfNeeded(long clusterId) {
        if (tasks.containsKey(clusterId)
                || plannerIfChangeNeeded(clusterId, context.group(clusterId)) != null) {
            Task task = tasks.computeIfAbsent(clusterId, Task::new);
            task.waitingSince = mailbox.now();
            if (task.pending == null) {
                schedule(task, /* delayNanos= */ 0);
            }
        }
    }

    /**
     * Whether a change of this group is under way. A removal may already show in the group's list
     * of replicas, but is only durable once it has ended. Any thread may call this.
     */
    boolean isChanging(long clusterId) {
        return changingClusterIds.contains(clusterId);
    }

    /**
     * Times out overdue steps, and begins the tasks that are due. Returns how many it has begun.
     */
    int runTurn() {
        long now = mailbox.now();
        for (Task task : List.copyOf(running)) {
            if (task.pending != null && now >= task.dueAt) {
                task.pending.completeExceptionally(new TimeoutException("timed out"));
            }
        }
        int done = 0;
        for (; !creations.isEmpty() && creations.first().dueAt <= now; done++) {
            begin(creations.removeFirst());
        }
        for (; hasRoom() && !waiting.isEmpty() && waiting.first().dueAt <= now; done++) {
            begin(waiting.removeFirst());
        }
        return done;
    }

    long dueAt() {
        long due = creations.isEmpty() ? Mailbox.NEVER : creations.first().dueAt;
        if (hasRoom() && !waiting.isEmpty()) {
            due = Math.min(due, waiting.first().dueAt);
        }
        for (Task task : running) {
            due = Math.min(due, task.dueAt);
        }
        return due;
    }

    private boolean hasRoom() {
        return running.size() < RUNNING_MAX;
    }

    /** Returns the planner for a group; null unless this member leads it and it needs a change. */
    private @Nullable GroupPlanner plannerIfChangeNeeded(
            long clusterId, @Nullable RaftGroup group) {
        Keyspace keyspace = keyspaces.apply(clusterId);
        if (keyspace == null || group == null || !group.isLeader()) {
            return null;
        }
        GroupPlanner planner =
                new GroupPlanner(
                        keyspace.assignments(),
                        context.catalog().leavingMembers(),
                        context.members(),
                        group.view(),
                        group.id());
        return planner.isSettled() ? null : planner;
    }

    private void begin(Task task) {
        RaftGroup group = context.group(task.clusterId);
        GroupPlanner planner = plannerIfChangeNeeded(task.clusterId, group);
        if (group == null || planner == null) {
            tasks.remove(task.clusterId);
        } else if (planner.nextChange(
                        /* works= */ context::isReachable,
                        /* isCold= */ _ -> false,
                        /* successorSeed= */ 0)
                == null) {
            // Even if all connected replicas worked, nothing could be done. So it is not worth
            // waking the group with a probe.
            retryLater(task);
        } else {
            long askedAt = mailbox.now();
            runStep(
                    task,
                    group.readProgress(),
                    TIMEOUT_NANOS,
                    it -> decide(task, group, it, askedAt));
        }
    }

    private void decide(Task task, RaftGroup group, RaftGroup.Progress progress, long askedAt) {
        GroupPlanner planner = plannerIfChangeNeeded(task.clusterId, group);
        long now = mailbox.now();
        // Try again later if this replica no longer leads, is transferring its leadership, or has
        // reported too late for its answer to be trusted.
        if (planner == null
                || progress.matchIndexes().isEmpty()
                || now - askedAt > PROOF_VALID_NANOS) {
            retryLater(task);
            return;
        }
        Proof proof = task.proof;
        if (proof == null || proof.term() != progress.term()) {
            applyChange(task, group, new GroupChange.Probe(), progress);
            return;
        }
        LongPredicate hasStoredProof =
                id ->
                        context.isReachable(id)
                                && progress.matchIndexes().getOrDefault(id, 0L)
                                        > proof.previousLastIndex();
        GroupChange change =
                planner.nextChange(
                        hasStoredProof,
                        id -> context.isCold(context.memberOf(id)),
                        /* successorSeed= */ task.clusterId + task.failures);
        // Wait until the proof's entry is applied, because raft ignores a change until it has been
        // told that the previous one is applied. The planner counts on the leader, which can apply
        // the entry without having stored it.
        if (change == null
                || progress.appliedIndex() <= proof.previousLastIndex()
                || !hasStoredProof.test(group.id())) {
            retryLater(task);
        } else {
            boolean isRecent = now - proof.appliedNanos() <= PROOF_VALID_NANOS;
            applyChange(task, group, isRecent ? change : new GroupChange.Probe(), progress);
        }
    }

    private void applyChange(
            Task task, RaftGroup group, GroupChange change, RaftGroup.Progress before) {
        long index = before.matchIndexes().values().stream().mapToLong(it -> it).max().orElse(0);
        boolean isHandOver = change instanceof GroupChange.HandOver;
        boolean isProbe = change instanceof GroupChange.Probe;
        if (!isProbe) {
            changingClusterIds.add(task.clusterId);
        }
        task.proof = null;
        CompletableFuture<?> done = group.apply(change);
        CompletableFuture<Long> doneAt = done.thenApply(_ -> mailbox.now());
        // A timeout completes doneAt, and must then cancel the change too.
        var _ = doneAt.whenComplete((_, _) -> done.cancel(false));
        runStep(
                task,
                doneAt,
                isHandOver ? HAND_OVER_TIMEOUT_NANOS : TIMEOUT_NANOS,
                nanos -> {
                    task.proof = isHandOver ? null : new Proof(before.term(), index, nanos);
                    task.failures = isProbe ? task.failures : 0;
                    task.waitingSince = nanos;
                    schedule(task, /* delayNanos= */ 0);
                });
    }

    private <T> void runStep(
            Task task, CompletableFuture<T> step, long nanosMax, Consumer<T> next) {
        task.pending = step;
        task.dueAt = mailbox.now() + nanosMax;
        running.add(task);
        mailbox.onCompletion(
                step,
                result -> {
                    stepEnded(task);
                    next.accept(result);
                },
                reason -> {
                    stepEnded(task);
                    handleFailure(task, String.valueOf(reason.getMessage()));
                });
    }

    private void stepEnded(Task task) {
        task.pending = null;
        running.remove(task);
        changingClusterIds.remove(task.clusterId);
    }

    private void handleFailure(Task task, String reason) {
        Keyspace keyspace = keyspaces.apply(task.clusterId);
        if (keyspace != null && task.failures == QUIET_FAILURES) {
            log.warn(
                    "a keyspace cannot follow the cluster's members yet",
                    "keyspace",
                    keyspace.name(),
                    "error",
                    reason);
        }
        schedule(task, FAILURE_PAUSE_NANOS_MIN << Math.min(task.failures++, FAILURE_DOUBLINGS_MAX));
    }

    /**
     * Looks at the group again later. This polls, because no event reports that a replica has
     * caught up.
     */
    private void retryLater(Task task) {
        long waited = mailbox.now() - task.waitingSince;
        schedule(task, Math.clamp(waited / PAUSE_DIVISOR, PAUSE_NANOS_MIN, PAUSE_NANOS_MAX));
    }

    private void schedule(Task task, long delayNanos) {
        waiting.remove(task);
        creations.remove(task);
        task.dueAt = mailbox.now() + delayNanos;
        Keyspace keyspace = keyspaces.apply(task.clusterId);
        boolean isCreation = keyspace != null && keyspace.state() == Keyspace.State.CREATING;
        (isCreation ? creations : waiting).add(task);
    }
}
