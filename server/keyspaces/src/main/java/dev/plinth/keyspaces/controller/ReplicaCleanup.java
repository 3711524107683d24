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
    private enum Files {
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
    private Files files = Files.UNSEEN;
    private boolean isInspected;

    /**
     * When to repeat a failed inspection; null if none has failed. This is separate from the pause
     * of {@code operations}, which would let files that can never be inspected hold up the expiry.
     */
    private @Nullable Long retryNanos;

    /** A time that the clocks of most voters have reached; 0 for none. */
    private long reachedMillis;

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
        files = Files.UNSEEN;
        isInspected = false;
        retryNanos = null;
        inspectionBackoff.reset();
        context.state().setFileState(clusterId, FileState.UNCHECKED);
    }

    /**
     * Takes the next step for a deleted keyspace: it inspects the files, waits for the time of
     * expiry, proposes the expiry, deletes the files, and tells the catalog so. The order in the
     * log decides between an expiry and an undelete, so files are deleted only after the expiry is
     * applied. If this member had missed an undelete, its own catalog would accept the expiry. So
     * it first gives the others time to tell it that its catalog is behind.
     */
    void reconcileDeleted(Keyspace keyspace) {
        long leftMillis = keyspace.keepUntilMillis() - context.clock().wallMillis();
        if (!keyspace.isExpired() && isInspectionDue()) {
            inspect(keyspace);
        } else if (leftMillis > 0) {
            operations.report(null);
            // isOver sets a timer for a time that has not come, here and in the next branch.
            var _ =
                    operations.isOver(
                            operations.now()
                                    + TimeUnit.MILLISECONDS.toNanos(
                                            Math.min(leftMillis, WAIT_MILLIS_MAX)));
        } else if (!context.catalogSync().isSettled()) {
            var _ = operations.isOver(operations.now() + CatalogSync.SETTLE_NANOS);
        } else if (!keyspace.isExpired()) {
            expire(keyspace.keepUntilMillis());
        } else if (files != Files.GONE) {
            operations.work(
                    "delete its files",
                    this::delete,
                    () -> {
                        files = Files.GONE;
                        context.state().setFileState(clusterId, FileState.UNCHECKED);
                        operations.report(null);
                    });
        } else if (mustRelease(keyspace)
                && !context.store().catalog().access().needsRecordOf(keyspace)) {
            // The catalog drops the keyspace's record after the last Release. So withholding it
            // keeps a record that the access rules need, also on members of release 0.4.0.
            operations.propose(new CatalogChange.Release(clusterId, context.memberId()));
        }
    }

    private boolean isInspectionDue() {
        return !isInspected && (retryNanos == null || operations.isOver(retryNanos));
    }

    /** Finds out whether this member could run its replica again, which an undelete must know. */
    private void inspect(Keyspace keyspace) {
        operations.work(
                () -> couldRun(keyspace),
                couldRun -> inspected(couldRun ? FileState.USABLE : FileState.LACKING),
                this::inspectionFailed);
    }

    private void inspected(FileState found) {
        isInspected = true;
        context.state().setFileState(clusterId, found);
    }

    private void inspectionFailed(Throwable failure) {
        if (failure instanceof DamageException) {
            inspected(FileState.LACKING);
            return;
        }
        context.state().setFileState(clusterId, FileState.UNCHECKED);
        retryNanos = operations.now() + inspectionBackoff.next();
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
    private boolean couldRun(Keyspace keyspace) throws StartException {
        // A member's first replica has the member's own ID.
        long assignment =
                keyspace.assignments().getOrDefault(context.memberId(), context.memberId());
        if (!context.replicas().storedId(keyspace).equals(OptionalLong.of(assignment))) {
            return false;
        }
        context.replicas().checkFiles(keyspace, assignment);
        return true;
    }

    /**
     * Whether this member must propose a {@code Release}: the keyspace's record still waits for it
     * to delete its files, or waits only for members that have left the cluster.
     */
    private boolean mustRelease(Keyspace keyspace) {
        return keyspace.assignments().containsKey(context.memberId())
                || keyspace.assignments().keySet().stream()
                        .noneMatch(context.main().members().members()::containsKey);
    }

    /**
     * Proposes the expiry once the clocks of most voters have reached its time. One clock that is
     * far ahead must not make all members delete their files.
     */
    private void expire(long keepUntilMillis) {
        if (reachedMillis == keepUntilMillis) {
            operations.propose(new CatalogChange.Expire(clusterId, keepUntilMillis));
            return;
        }
        operations.survey(survey -> {
            if (survey.isTimeReached(keepUntilMillis, context.main())) {
                reachedMillis = keepUntilMillis;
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
        if (files == Files.UNSEEN && context.catalogSync().isCurrent()) {
            operations.work(
                    this::deleteIfNeverRun,
                    found -> {
                        files = found;
                        operations.report(
                                found == Files.GONE
                                        ? null
                                        : "the cluster does not list the keyspace that has files with this"
                                                + " cluster ID in DATA-DIR/keyspaces; they are left alone");
                    },
                    failure -> operations.failed("clear up after a failed creation", failure));
        }
        return files != Files.GONE;
    }

    private Files deleteIfNeverRun() throws Exception {
        if (context.host().pendingCreations().all().contains(clusterId)) {
            delete();
        }
        return context.replicas().stored().contains(clusterId) ? Files.REPORTED : Files.GONE;
    }

    private void delete() throws Exception {
        context.replicas().delete(clusterId);
        context.host().pendingCreations().remove(clusterId);
    }
}
