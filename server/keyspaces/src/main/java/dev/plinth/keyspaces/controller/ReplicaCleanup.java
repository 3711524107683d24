package dev.plinth.keyspaces.controller;

import dev.plinth.keyspaces.catalog.CatalogChange;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.controller.CatalogReport.FileState;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.state.storage.DamageException;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Deletes this member's files of one keyspace, after the keyspace has expired or its creation has
 * failed. A deleted keyspace can be undeleted until it <em>expires</em>, and until then this class
 * checks whether the files are still usable. No other code deletes the files. The caller has closed
 * the replica.
 */
final class ReplicaCleanup {
    /**
     * The longest wait before the time of expiry is checked again, because the wall clock may be
     * set meanwhile.
     */
    private static final long WAIT_MILLIS_MAX = TimeUnit.MINUTES.toMillis(10);

    /** What has become of the files. */
    private enum CleanupState {
        /** The files have been neither deleted nor looked for. */
        UNSEEN,

        /** The files were deleted, or there are none. */
        GONE,

        /** The catalog does not list the keyspace, so the files were reported and left alone. */
        REPORTED
    }

    private final long clusterId;
    private final ControllerContext context;
    private final PendingOperations operations;
    private final Backoff inspectionBackoff = new Backoff();
    private CleanupState cleanupState = CleanupState.UNSEEN;
    private boolean isInspected;

    /**
     * When to repeat a failed inspection; null if none has failed. Inspections have their own
     * backoff, because {@code operations.pause()} delays all steps. Files that can never be
     * inspected would then hold up the expiry.
     */
    private @Nullable Long inspectionRetryAtNanos;

    /** A time that the clocks of most voters have reached; 0 for none. */
    private long timeReachedByMajorityMillis;

    ReplicaCleanup(long clusterId, ControllerContext context, PendingOperations operations) {
        this.clusterId = clusterId;
        this.context = context;
        this.operations = operations;
    }

    /**
     * Forgets what is known about the files, because the keyspace is not deleted and may get new
     * ones.
     */
    void reset() {
        cleanupState = CleanupState.UNSEEN;
        isInspected = false;
        inspectionRetryAtNanos = null;
        inspectionBackoff.reset();
        context.state().setFileState(clusterId, FileState.UNCHECKED);
    }

    /**
     * Takes the next step for a deleted keyspace: it inspects the files, waits for the time of
     * expiry, proposes the expiry, deletes the files, and tells the catalog so.
     *
     * <p>If an expiry races with an undelete, the earlier one in the log wins, so files are deleted
     * only after the expiry is applied. If this member's catalog had missed an undelete, it would
     * wrongly accept the expiry. So this method first waits until the catalog is <em>settled</em>,
     * which means that the other members have had time to report that it is behind.
     */
    void reconcileDeleted(Keyspace keyspace) {
        long leftMillis = keyspace.keepUntilMillis() - context.clock().wallMillis();
        if (!keyspace.isExpired() && isInspectionDue()) {
            inspect(keyspace);
        } else if (leftMillis > 0) {
            operations.reportTrouble(null);
            // Here and in the next branch, the call only serves to set a timer.
            var _ =
                    operations.isDueElseSetTimer(
                            operations.nowNanos()
                                    + TimeUnit.MILLISECONDS.toNanos(
                                            Math.min(leftMillis, WAIT_MILLIS_MAX)));
        } else if (!context.catalogSync().isSettled()) {
            var _ = operations.isDueElseSetTimer(operations.nowNanos() + CatalogSync.SETTLE_NANOS);
        } else if (!keyspace.isExpired()) {
            expire(keyspace.keepUntilMillis());
        } else if (cleanupState != CleanupState.GONE) {
            operations.runInBackground(
                    "delete its files",
                    this::delete,
                    () -> {
                        cleanupState = CleanupState.GONE;
                        context.state().setFileState(clusterId, FileState.UNCHECKED);
                        operations.reportTrouble(null);
                    });
        } else if (mustReportFilesDeleted(keyspace)
                && !context.store().catalog().access().needsRecordOf(keyspace)) {
            // The catalog drops the keyspace's record once all members have reported FilesDeleted.
            // So this member reports only when the access rules no longer need the record.
            // Withholding the report also works for members of release 0.4.0.
            operations.propose(new CatalogChange.FilesDeleted(clusterId, context.memberId()));
        }
    }

    private boolean isInspectionDue() {
        return !isInspected
                && (inspectionRetryAtNanos == null
                        || operations.isDueElseSetTimer(inspectionRetryAtNanos));
    }

    /** Finds out whether this member could run its replica again, which an undelete must know. */
    private void inspect(Keyspace keyspace) {
        operations.runInBackground(
                () -> hasUsableFiles(keyspace),
                isUsable -> recordInspection(isUsable ? FileState.USABLE : FileState.LACKING),
                this::inspectionFailed);
    }

    private void recordInspection(FileState found) {
        isInspected = true;
        context.state().setFileState(clusterId, found);
    }

    private void inspectionFailed(Throwable failure) {
        if (failure instanceof DamageException) {
            recordInspection(FileState.LACKING);
            return;
        }
        context.state().setFileState(clusterId, FileState.UNCHECKED);
        inspectionRetryAtNanos = operations.nowNanos() + inspectionBackoff.nextPauseNanos();
        operations
                .log()
                .warn(
                        "cannot check the files of a deleted keyspace; trying again",
                        "error",
                        failure.getMessage());
    }

    /**
     * Whether the files are those of the assigned replica; throws if they are damaged. The assigned
     * replica is the one whose ID the catalog records for this member. An earlier replica never
     * runs again, and a later one has no vote before it is assigned.
     */
    private boolean hasUsableFiles(Keyspace keyspace) throws StartException {
        // A member's first replica has the member's own ID.
        long assignment =
                keyspace.assignments().getOrDefault(context.memberId(), context.memberId());
        if (!context.replicas().storedReplicaId(keyspace).equals(OptionalLong.of(assignment))) {
            return false;
        }
        context.replicas().checkFiles(keyspace, assignment);
        return true;
    }

    /**
     * Whether this member must propose {@code FilesDeleted}: the keyspace's record still waits for
     * this member to delete its files, or waits only for members that have left the cluster.
     */
    private boolean mustReportFilesDeleted(Keyspace keyspace) {
        return keyspace.assignments().containsKey(context.memberId())
                || keyspace.assignments().keySet().stream()
                        .noneMatch(context.main().members().members()::containsKey);
    }

    /**
     * Proposes the expiry once the clocks of most voters have reached its time. One clock that is
     * far ahead must not make all members delete their files.
     */
    private void expire(long keepUntilMillis) {
        if (timeReachedByMajorityMillis == keepUntilMillis) {
            operations.propose(new CatalogChange.Expire(clusterId, keepUntilMillis));
            return;
        }
        operations.survey(survey -> {
            if (survey.isTimeReached(keepUntilMillis, context.main())) {
                timeReachedByMajorityMillis = keepUntilMillis;
            } else {
                operations.pause();
            }
        });
    }

    /**
     * Handles files whose keyspace is not in the catalog: it deletes those of a failed creation,
     * and reports any others. Returns whether there is still something to do or to report.
     */
    boolean reconcileUnknown() {
        if (cleanupState == CleanupState.UNSEEN && context.catalogSync().isCurrent()) {
            operations.runInBackground(
                    this::deleteIfCreationFailed,
                    found -> {
                        cleanupState = found;
                        operations.reportTrouble(
                                found == CleanupState.GONE
                                        ? null
                                        : "the cluster does not list the keyspace that has files with this"
                                                + " cluster ID in DATA-DIR/keyspaces; they are left alone");
                    },
                    failure ->
                            operations.reportFailureAndPause(
                                    "clear up after a failed creation", failure));
        }
        return cleanupState != CleanupState.GONE;
    }

    private CleanupState deleteIfCreationFailed() throws Exception {
        if (context.host().pendingCreations().all().contains(clusterId)) {
            delete();
        }
        return context.replicas().storedClusterIds().contains(clusterId)
                ? CleanupState.REPORTED
                : CleanupState.GONE;
    }

    private void delete() throws Exception {
        context.replicas().delete(clusterId);
        context.host().pendingCreations().remove(clusterId);
    }
}
