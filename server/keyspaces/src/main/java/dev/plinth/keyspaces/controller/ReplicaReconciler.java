package dev.plinth.keyspaces.controller;

import dev.plinth.keyspaces.catalog.CatalogChange;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.keyspaces.controller.CatalogReport.FileState;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.storage.DamageException;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Brings one keyspace on this member in line with the catalog. Each step follows from the catalog
 * and the files alone, so a new process goes on where a crash has stopped the last one.
 *
 * <p>A replica ID must never run on two sets of files, or it could vote twice. So the order is:
 * make the files, record their ID as the assignment, start. Files run only under the ID of the
 * assignment, and an assignment without its files is never filled again.
 */
final class ReplicaReconciler {
    /** A replica that fails after it has run this long starts again after the shortest pause. */
    private static final long STEADY_NANOS = TimeUnit.MINUTES.toNanos(5);

    private static final long SLOW_START_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** The pause between two checks whether a replica may stop. Its disk may be filling up. */
    private static final long STOP_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final long clusterId;
    private final ControllerContext context;
    private final PendingOperations operations;
    private final Repair repair;
    private final StopCheck stopCheck;
    private final Activation activation;
    private final ReplicaCleanup cleanup;

    private boolean isInspected;
    private OptionalLong storedId = OptionalLong.empty();
    private @Nullable Replica replica;

    /** The catalog's record from which the running replica has its settings. */
    private @Nullable Keyspace followed;

    private long openedNanos;
    private long nextStopCheckNanos;

    ReplicaReconciler(long clusterId, ControllerContext context) {
        this.clusterId = clusterId;
        this.context = context;
        this.operations = new PendingOperations(clusterId, context);
        this.repair = new Repair(clusterId, context, operations, () -> isInspected = false);
        this.stopCheck = new StopCheck(clusterId, context, operations);
        this.activation = new Activation(context, operations);
        this.cleanup = new ReplicaCleanup(clusterId, context, operations);
    }

    void requestRepair(CompletableFuture<Void> done) {
        repair.request(done);
    }

    void stop() {
        operations.stop();
    }

    boolean isStopped() {
        return replica == null && !operations.isWorking();
    }

    /**
     * Takes the next step. Returns false if nothing is left of the keyspace, so that this
     * reconciler can be dropped.
     */
    boolean step() {
        boolean remains = operations.isWorking() || reconcile(context.store().get(clusterId));
        repair.dropSurvey();
        stopCheck.dropSurvey();
        return remains;
    }

    private boolean reconcile(@Nullable Keyspace keyspace) {
        if (operations.isStopping()) {
            retire("the member is stopping");
        } else if (keyspace == null) {
            // If the catalog is behind, it will soon list the keyspace again. The replica keeps
            // running meanwhile, because its group needs the vote.
            return context.store().isBehind()
                    || retire("the cluster does not list the keyspace")
                    || operations.isWaiting()
                    || cleanup.reconcileUnknown();
        } else if (keyspace.state() == Keyspace.State.DELETED) {
            if (replica != null && replica.end() == null && isAssigned(replica.id(), keyspace)) {
                // The files are inspected only after the replica has closed, which can take long.
                context.state().setFileState(clusterId, FileState.USABLE);
            }
            if (!retire("the keyspace is deleted") && !operations.isWaiting()) {
                cleanup.reconcileDeleted(keyspace);
            }
        } else if (keyspace.isOrphan()) {
            String reason =
                    "the main store was restored without it; give plinth ctl keyspace restore --from a backup, a"
                            + " snapshot of its own or its folder, which is left alone, or delete it";
            retire(reason);
            operations.report(reason);
        } else {
            cleanup.reset();
            if (replica != null) {
                reconcileRunning(keyspace, replica);
            } else if (!operations.isWaiting()
                    && !activation.step(keyspace, null, repair.isNeeded())) {
                reconcileClosed(keyspace);
            }
        }
        // If a pause has just begun, this call sets the timer for its end.
        var _ = operations.isWaiting();
        return true;
    }

    /**
     * Cancels any repair, forgets what is known about the files, and closes the replica. Returns
     * whether a replica was running.
     */
    private boolean retire(String reason) {
        repair.cancel(reason);
        if (isInspected) {
            isInspected = false;
            operations.forgetFailures();
            operations.report(null);
        }
        return close();
    }

    private boolean close() {
        Replica closing = replica;
        if (closing == null) {
            return false;
        }
        publish(null);
        stopCheck.cancel();
        operations.close(closing::close);
        return true;
    }

    private void publish(@Nullable Replica running) {
        replica = running;
        context.state().setReplica(clusterId, running);
        context.events().replicaChanged(clusterId);
    }

    private void reconcileRunning(Keyspace keyspace, Replica running) {
        Replica.End end = running.end();
        if (end != null) {
            ended(end);
            return;
        }
        if (running.isAnnounced()) {
            context.starts().ended(clusterId);
            context.state().demands().end(clusterId);
        }
        running.setAwaited(context.state().demands().hasClient(clusterId));
        if (context.isOutdated(running.id(), keyspace)) {
            close();
            return;
        }
        if (followed == null
                || followed.state() != keyspace.state()
                || !followed.address().equals(keyspace.address())
                || followed.quotaBytes() != keyspace.quotaBytes()) {
            followed = keyspace;
            running.update(keyspace);
        }
        operations.report(
                running.isAnnounced() || !operations.isOver(openedNanos + SLOW_START_NANOS)
                        ? null
                        : "its replica waits for a leader, or for the leader's data");
        if (operations.isWaiting() || stopIfWanted(running)) {
            return;
        }
        if (!isAssigned(running.id(), keyspace) && mayBeAssigned()) {
            // The assignment was lost when another member's copy replaced the catalog.
            operations.propose(
                    new CatalogChange.Assign(clusterId, context.memberId(), running.id()));
        } else if (keyspace.state() == Keyspace.State.ACTIVE && mayBeAssigned()) {
            activation.confirmVote(keyspace, running);
        } else {
            var _ = activation.step(keyspace, running, false);
        }
    }

    /**
     * Stops the replica if an operator or the replica itself wants that, and the others can do
     * without it. Returns whether that takes this turn.
     */
    private boolean stopIfWanted(Replica running) {
        if (repair.isRequested() && mayRepair()) {
            stopCheck.step(
                    running,
                    () -> {
                        repair.need(Repair.Cause.ASKED, "an operator has asked for its repair");
                        close();
                    },
                    repair::refuse);
        } else if (running.wantedEnd() != null && operations.isOver(nextStopCheckNanos)) {
            stopCheck.step(running, running::endAsWanted, running::delayEnd);
            if (!stopCheck.isUnderWay()) {
                nextStopCheckNanos = operations.now() + STOP_PAUSE_NANOS;
            }
        } else {
            stopCheck.cancel();
            return false;
        }
        if (!stopCheck.isUnderWay()) {
            // The next turn does what has waited for the check, and sets the timer of the pause.
            context.enqueue().accept(clusterId);
        }
        return true;
    }

    private void ended(Replica.End end) {
        close();
        if (operations.now() - openedNanos >= STEADY_NANOS) {
            operations.forgetFailures();
        }
        switch (end.kind()) {
            case DAMAGED ->
                    repair.need(Repair.Cause.DAMAGED, "its files are damaged: " + end.reason());
            case REMOVED ->
                    repair.need(
                            Repair.Cause.REMOVED, "the keyspace has removed this member's replica");
            case FAILED ->
                    operations.report("its replica has failed, and starts again: " + end.reason());
        }
        // Pause after damage too. Otherwise a disk that damages each new replica would keep the
        // leader sending snapshots.
        operations.pause();
    }

    private void reconcileClosed(Keyspace keyspace) {
        if (!isInspected) {
            inspect(keyspace);
        } else if (repair.isNeeded()) {
            if (mayRepair()) {
                repair.step(keyspace, storedId);
            }
        } else if (storedId.isEmpty()
                || !ReplicaIds.isOn(storedId.getAsLong(), context.memberId())) {
            reconcileWithoutOwnFiles(keyspace);
        } else if (context.isOutdated(storedId.getAsLong(), keyspace)) {
            need(Repair.Cause.LOST, "its files are those of an earlier replica");
        } else if (repair.isRequested()) {
            need(Repair.Cause.ASKED, "an operator has asked for its repair");
        } else if (isAssigned(storedId.getAsLong(), keyspace)) {
            // This needs no quorum of the main store.
            if (keyspace.state() == Keyspace.State.CREATING
                    || context.starts()
                            .admits(
                                    clusterId,
                                    context.state().demands().of(clusterId),
                                    this::isStartUnderWay)) {
                open(keyspace);
            }
        } else if (mayBeAssigned()) {
            operations.propose(
                    new CatalogChange.Assign(clusterId, context.memberId(), storedId.getAsLong()));
        }
    }

    private boolean isStartUnderWay() {
        return replica == null ? operations.isWorking() : replica.isElecting();
    }

    private void reconcileWithoutOwnFiles(Keyspace keyspace) {
        if (keyspace.assignments().containsKey(context.memberId())) {
            need(
                    Repair.Cause.LOST,
                    "its files are missing in " + context.replicas().directory(keyspace));
            return;
        }
        repair.refuse("this member has no replica yet");
        if (!mayBeAssigned()) {
            return;
        }
        if (keyspace.assignments().keySet().stream()
                .noneMatch(context.main().members().members()::containsKey)) {
            operations.report(
                    "no member of the cluster has its data; restore it from a snapshot, or delete it");
            return;
        }
        isInspected = false;
        if (storedId.isPresent()) {
            operations
                    .log()
                    .info(
                            "setting aside the replica of an earlier member",
                            "replica-id",
                            MemberIds.text(storedId.getAsLong()));
            operations.work(
                    "set its old files aside",
                    () -> context.replicas().setAside(clusterId),
                    () -> {});
        } else {
            operations.work(
                    "make its files",
                    () -> context.replicas().prepare(keyspace, context.memberId()),
                    () -> {});
        }
    }

    private void need(Repair.Cause cause, String reason) {
        repair.need(cause, reason);
        context.enqueue().accept(clusterId);
    }

    private boolean isAssigned(long replicaId, Keyspace keyspace) {
        return keyspace.assignments().getOrDefault(context.memberId(), 0L) == replicaId;
    }

    /**
     * Whether this member may record an assignment: it stays in the cluster, and its catalog is
     * current. A catalog that is not current may lack an assignment that an earlier process has
     * used.
     */
    private boolean mayBeAssigned() {
        return context.catalogSync().isCurrent()
                && !context.store().isLeaving(context.memberId())
                && context.main().members().members().containsKey(context.memberId());
    }

    private boolean mayRepair() {
        if (!mayBeAssigned()) {
            repair.refuse(
                    context.catalogSync().isCurrent()
                            ? "this member is leaving the cluster"
                            : "this member has not caught up with the main store");
            return false;
        }
        return true;
    }

    private void inspect(Keyspace keyspace) {
        operations.work(
                () -> context.replicas().storedId(keyspace),
                id -> {
                    storedId = id;
                    isInspected = true;
                },
                failure -> {
                    storedId = OptionalLong.empty();
                    isInspected = handleAsDamage("read its files", failure);
                });
    }

    private void open(Keyspace keyspace) {
        operations.work(
                () -> {
                    if (keyspace.founderId() == context.memberId()) {
                        context.host().pendingCreations().remove(clusterId);
                    }
                    return context.replicas()
                            .open(keyspace, () -> context.events().replicaChanged(clusterId));
                },
                opened -> {
                    followed = keyspace;
                    openedNanos = operations.now();
                    nextStopCheckNanos = openedNanos;
                    publish(opened);
                },
                // Unless the files are damaged, inspect them again: they may be gone or replaced by
                // the next attempt.
                failure -> isInspected = handleAsDamage("start its replica", failure));
    }

    /**
     * Asks for a repair if the failure shows damaged files, and otherwise reports it and pauses.
     * Returns whether it was damage.
     */
    private boolean handleAsDamage(String what, Throwable failure) {
        boolean isDamage = failure instanceof Exception cause && DamageException.isDamage(cause);
        if (isDamage) {
            repair.need(Repair.Cause.DAMAGED, "its files are damaged: " + failure.getMessage());
        } else {
            repair.refuse("cannot " + what + ": " + failure.getMessage());
            operations.failed(what, failure);
        }
        return isDamage;
    }
}
