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
 * make the files, record their replica ID in the catalog as this member's <em>assignment</em>, and
 * start the replica. Files run only under the assigned ID. If they are lost, that ID never gets new
 * files.
 */
final class ReplicaReconciler {
    /** A replica that fails after it has run this long starts again after the shortest pause. */
    private static final long BACKOFF_RESET_NANOS = TimeUnit.MINUTES.toNanos(5);

    private static final long SLOW_START_NANOS = TimeUnit.SECONDS.toNanos(30);

    /**
     * The pause between two checks whether a replica may stop. It is short, because the replica's
     * disk may be filling up.
     */
    private static final long STOP_CHECK_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final long clusterId;
    private final ControllerContext context;
    private final PendingOperations operations;
    private final Repair repair;
    private final StopCheck stopCheck;
    private final Activation activation;
    private final ReplicaCleanup cleanup;

    private boolean areFilesInspected;
    private OptionalLong storedReplicaId = OptionalLong.empty();
    private @Nullable Replica replica;

    /** The version of the catalog's record whose settings the running replica uses. */
    private @Nullable Keyspace appliedRecord;

    private long openedNanos;
    private long nextStopCheckNanos;

    ReplicaReconciler(long clusterId, ControllerContext context) {
        this.clusterId = clusterId;
        this.context = context;
        this.operations = new PendingOperations(clusterId, context);
        this.repair = new Repair(clusterId, context, operations, () -> areFilesInspected = false);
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
            resetAndClose("the member is stopping");
        } else if (keyspace == null) {
            // If the catalog is behind, it will soon list the keyspace again. The replica keeps
            // running meanwhile, because its group needs the vote.
            return context.store().isBehind()
                    || resetAndClose("the cluster does not list the keyspace")
                    || operations.isWaiting()
                    || cleanup.reconcileUnknown();
        } else if (keyspace.state() == Keyspace.State.DELETED) {
            if (replica != null
                    && replica.stopReason() == null
                    && isAssigned(replica.id(), keyspace)) {
                // Report the files as usable now. They are inspected only after the replica has
                // closed, which can take long.
                context.state().setFileState(clusterId, FileState.USABLE);
            }
            if (!resetAndClose("the keyspace is deleted") && !operations.isWaiting()) {
                cleanup.reconcileDeleted(keyspace);
            }
        } else if (keyspace.isOrphan()) {
            String reason =
                    "the main store was restored without it; give plinth ctl keyspace restore --from a backup, a"
                            + " snapshot of its own or its folder, which is left alone, or delete it";
            resetAndClose(reason);
            operations.reportTrouble(reason);
        } else {
            cleanup.reset();
            if (replica != null) {
                reconcileRunning(keyspace, replica);
            } else if (!operations.isWaiting()
                    && !activation.activateOrGiveUp(keyspace, null, repair.isNeeded())) {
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
    private boolean resetAndClose(String reason) {
        repair.cancel(reason);
        if (areFilesInspected) {
            areFilesInspected = false;
            operations.forgetFailures();
            operations.reportTrouble(null);
        }
        return closeReplica();
    }

    private boolean closeReplica() {
        Replica closing = replica;
        if (closing == null) {
            return false;
        }
        publish(null);
        stopCheck.cancel();
        operations.runClosing(closing::close);
        return true;
    }

    private void publish(@Nullable Replica running) {
        replica = running;
        context.state().setReplica(clusterId, running);
        context.events().replicaChanged(clusterId);
    }

    private void reconcileRunning(Keyspace keyspace, Replica running) {
        Replica.StopReason stopReason = running.stopReason();
        if (stopReason != null) {
            handleReplicaStop(stopReason);
            return;
        }
        if (running.isAnnounced()) {
            context.startLimiter().release(clusterId);
            context.state().demands().clear(clusterId);
        }
        running.setAwaited(context.state().demands().hasClientDemand(clusterId));
        if (context.isOutdated(running.id(), keyspace)) {
            closeReplica();
            return;
        }
        if (appliedRecord == null
                || appliedRecord.state() != keyspace.state()
                || !appliedRecord.address().equals(keyspace.address())
                || appliedRecord.quotaBytes() != keyspace.quotaBytes()) {
            appliedRecord = keyspace;
            running.update(keyspace);
        }
        operations.reportTrouble(
                running.isAnnounced()
                                || !operations.isDueElseSetTimer(openedNanos + SLOW_START_NANOS)
                        ? null
                        : "its replica waits for a leader, or for the leader's data");
        if (operations.isWaiting() || stopIfWanted(running)) {
            return;
        }
        if (!isAssigned(running.id(), keyspace) && mayRecordAssignment()) {
            // The assignment was lost when another member's copy replaced the catalog.
            operations.propose(
                    new CatalogChange.Assign(clusterId, context.memberId(), running.id()));
        } else if (keyspace.state() == Keyspace.State.ACTIVE && mayRecordAssignment()) {
            activation.confirmVoterIfNeeded(keyspace, running);
        } else {
            var _ = activation.activateOrGiveUp(keyspace, running, false);
        }
    }

    /**
     * Stops the replica if an operator or the replica itself wants that. First, the {@link
     * StopCheck} must confirm that the other replicas can do without it, which may take several
     * turns. Returns true if this call has advanced that check; the caller then does nothing else
     * in this turn.
     */
    private boolean stopIfWanted(Replica running) {
        if (repair.isRequested() && checkRepairAllowed()) {
            stopCheck.step(
                    running,
                    () -> {
                        repair.markNeeded(
                                Repair.Cause.ASKED, "an operator has asked for its repair");
                        closeReplica();
                    },
                    repair::refuseRequest);
        } else if (running.pendingStopReason() != null
                && operations.isDueElseSetTimer(nextStopCheckNanos)) {
            stopCheck.step(running, running::stopIfStillNeeded, running::noteStopDelayed);
            if (!stopCheck.isUnderWay()) {
                nextStopCheckNanos = operations.nowNanos() + STOP_CHECK_PAUSE_NANOS;
            }
        } else {
            stopCheck.cancel();
            return false;
        }
        if (!stopCheck.isUnderWay()) {
            // The check has ended. Reconcile again, to do the work that the check has held up, and
            // to set the timer for the next check.
            context.requestReconcile().accept(clusterId);
        }
        return true;
    }

    private void handleReplicaStop(Replica.StopReason stopReason) {
        closeReplica();
        if (operations.nowNanos() - openedNanos >= BACKOFF_RESET_NANOS) {
            operations.forgetFailures();
        }
        switch (stopReason.kind()) {
            case DAMAGED ->
                    repair.markNeeded(
                            Repair.Cause.DAMAGED, "its files are damaged: " + stopReason.reason());
            case REMOVED ->
                    repair.markNeeded(
                            Repair.Cause.REMOVED, "the keyspace has removed this member's replica");
            case OTHER_ORIGIN -> repair.markNeeded(Repair.Cause.OTHER_ORIGIN, stopReason.reason());
            case FAILED ->
                    operations.reportTrouble(
                            "its replica has failed, and starts again: " + stopReason.reason());
        }
        // Pause after damage too. Otherwise a disk that damages each new replica would keep the
        // leader sending snapshots.
        operations.pause();
    }

    private void reconcileClosed(Keyspace keyspace) {
        if (!areFilesInspected) {
            inspectFiles(keyspace);
        } else if (repair.isNeeded()) {
            if (checkRepairAllowed()) {
                repair.step(keyspace, storedReplicaId);
            }
        } else if (storedReplicaId.isEmpty()
                || !ReplicaIds.isOnMember(storedReplicaId.getAsLong(), context.memberId())) {
            reconcileWithoutOwnFiles(keyspace);
        } else if (context.isOutdated(storedReplicaId.getAsLong(), keyspace)) {
            scheduleRepair(Repair.Cause.LOST, "its files are those of an earlier replica");
        } else if (repair.isRequested()) {
            scheduleRepair(Repair.Cause.ASKED, "an operator has asked for its repair");
        } else if (isAssigned(storedReplicaId.getAsLong(), keyspace)) {
            // This needs no quorum of the main store.
            if (keyspace.state() == Keyspace.State.CREATING
                    || context.startLimiter()
                            .acquireOrQueue(
                                    clusterId,
                                    context.state().demands().mostUrgent(clusterId),
                                    this::isStartUnderWay)) {
                open(keyspace);
            }
        } else if (mayRecordAssignment()) {
            operations.propose(
                    new CatalogChange.Assign(
                            clusterId, context.memberId(), storedReplicaId.getAsLong()));
        }
    }

    private boolean isStartUnderWay() {
        return replica == null ? operations.isWorking() : replica.isElecting();
    }

    private void reconcileWithoutOwnFiles(Keyspace keyspace) {
        if (keyspace.assignments().containsKey(context.memberId())) {
            scheduleRepair(
                    Repair.Cause.LOST,
                    "its files are missing in " + context.replicas().directory(keyspace));
            return;
        }
        repair.refuseRequest("this member has no replica yet");
        if (!mayRecordAssignment()) {
            return;
        }
        if (keyspace.assignments().keySet().stream()
                .noneMatch(context.main().members().members()::containsKey)) {
            operations.reportTrouble(
                    "no member of the cluster has its data; restore it from a snapshot, or delete it");
            return;
        }
        areFilesInspected = false;
        if (storedReplicaId.isPresent()) {
            operations
                    .log()
                    .info(
                            "setting aside the replica of an earlier member",
                            "replica-id",
                            MemberIds.text(storedReplicaId.getAsLong()));
            operations.runInBackground(
                    "set its old files aside",
                    () -> context.replicas().setAside(clusterId),
                    () -> {});
        } else {
            operations.runInBackground(
                    "make its files",
                    () -> context.replicas().createEmptyFiles(keyspace, context.memberId()),
                    () -> {});
        }
    }

    private void scheduleRepair(Repair.Cause cause, String reason) {
        repair.markNeeded(cause, reason);
        context.requestReconcile().accept(clusterId);
    }

    private boolean isAssigned(long replicaId, Keyspace keyspace) {
        return keyspace.assignments().getOrDefault(context.memberId(), 0L) == replicaId;
    }

    /**
     * Whether this member may record an assignment: it stays in the cluster, and its catalog is
     * current. A catalog that is not current may lack an assignment that an earlier process has
     * used.
     */
    private boolean mayRecordAssignment() {
        return context.catalogSync().isCurrent()
                && !context.store().isLeaving(context.memberId())
                && context.main().members().members().containsKey(context.memberId());
    }

    /**
     * Returns whether a repair is possible now. If not, this also refuses an operator's request for
     * one.
     */
    private boolean checkRepairAllowed() {
        if (!mayRecordAssignment()) {
            repair.refuseRequest(
                    context.catalogSync().isCurrent()
                            ? "this member is leaving the cluster"
                            : "this member has not caught up with the main store");
            return false;
        }
        return true;
    }

    private void inspectFiles(Keyspace keyspace) {
        operations.runInBackground(
                () -> context.replicas().storedReplicaId(keyspace),
                id -> {
                    storedReplicaId = id;
                    areFilesInspected = true;
                },
                failure -> {
                    storedReplicaId = OptionalLong.empty();
                    areFilesInspected = handleFileFailure("read its files", failure);
                });
    }

    private void open(Keyspace keyspace) {
        operations.runInBackground(
                () -> {
                    if (keyspace.founderId() == context.memberId()) {
                        context.host().pendingCreations().remove(clusterId);
                    }
                    return context.replicas()
                            .open(keyspace, () -> context.events().replicaChanged(clusterId));
                },
                opened -> {
                    appliedRecord = keyspace;
                    openedNanos = operations.nowNanos();
                    nextStopCheckNanos = openedNanos;
                    publish(opened);
                },
                // Unless the files are damaged, inspect them again: they may be gone or replaced by
                // the next attempt.
                failure -> areFilesInspected = handleFileFailure("start its replica", failure));
    }

    /**
     * Asks for a repair if the failure shows damaged files, and otherwise reports it and pauses.
     * Returns whether it was damage.
     */
    private boolean handleFileFailure(String what, Throwable failure) {
        boolean isDamage = failure instanceof Exception cause && DamageException.isDamage(cause);
        if (isDamage) {
            repair.markNeeded(
                    Repair.Cause.DAMAGED, "its files are damaged: " + failure.getMessage());
        } else {
            repair.refuseRequest("cannot " + what + ": " + failure.getMessage());
            operations.reportFailureAndPause(what, failure);
        }
        return isDamage;
    }
}
