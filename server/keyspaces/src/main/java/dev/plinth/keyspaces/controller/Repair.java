package dev.plinth.keyspaces.controller;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.replica.ReplicaRemovalRules;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.result.RefusedException;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Replaces this member's damaged, lost or removed replica of one keyspace. The new replica has
 * empty files and a new ID, and the group's leader fills it.
 *
 * <p>First, a <em>survey</em> collects reports from the other members. It must show that their
 * replicas can do without the old one ({@link ReplicaRemovalRules#isDispensable}). The old replica
 * is closed before the survey. So if two members repair at the same time, they cannot both rely on
 * each other's replica.
 */
final class Repair {
    /**
     * The time limit of an operator's request. It is long enough for the others to elect a leader
     * in place of the closed replica.
     */
    private static final long REQUEST_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(15);

    enum Cause {
        DAMAGED,
        LOST,
        REMOVED,
        /** The files may have writes that the others lack, so only an operator replaces them. */
        OTHER_ORIGIN,
        /** An operator wants to replace files that may be sound. */
        ASKED
    }

    private record Defect(Cause cause, String reason) {}

    private record Request(CompletableFuture<Void> done, long deadlineNanos) {}

    private final long clusterId;
    private final ControllerContext context;
    private final PendingOperations operations;

    /** Makes the reconciler inspect the files again. */
    private final Runnable requestInspection;

    private @Nullable Defect defect;
    private @Nullable Request request;
    private @Nullable CatalogSurvey survey;

    Repair(
            long clusterId,
            ControllerContext context,
            PendingOperations operations,
            Runnable requestInspection) {
        this.clusterId = clusterId;
        this.context = context;
        this.operations = operations;
        this.requestInspection = requestInspection;
    }

    boolean isNeeded() {
        return defect != null;
    }

    boolean isRequested() {
        return request != null;
    }

    /** Notes that the replica must be replaced, and why. */
    void markNeeded(Cause cause, String reason) {
        defect = new Defect(cause, reason);
        survey = null;
        if (cause != Cause.ASKED && context.state().whyNotServing(clusterId) == null) {
            operations.reportTrouble(reason);
        }
    }

    /**
     * Notes an operator's request for a repair. {@code done} completes when the new files exist.
     */
    void request(CompletableFuture<Void> done) {
        if (request != null) {
            done.completeExceptionally(
                    RefusedException.withUnknownStatus("a repair of this replica is under way"));
            return;
        }
        request = new Request(done, operations.nowNanos() + REQUEST_TIMEOUT_NANOS);
        survey = null;
        operations.forgetFailures();
    }

    /**
     * Fails the operator's request, if there is one. The repair stays needed, unless the request
     * was its only cause.
     */
    void refuseRequest(String reason) {
        if (request != null) {
            request.done()
                    .completeExceptionally(
                            RefusedException.withUnknownStatus(
                                    "the replica was not replaced: " + reason));
            request = null;
        }
        if (defect != null && defect.cause() == Cause.ASKED) {
            defect = null;
        }
    }

    void cancel(String reason) {
        refuseRequest(reason);
        defect = null;
        survey = null;
    }

    /**
     * Returns the survey that has arrived, or starts one and returns null. Each survey is used
     * once, in the turn in which it arrives.
     */
    private @Nullable CatalogSurvey takeOrStartSurvey() {
        CatalogSurvey arrived = survey;
        survey = null;
        if (arrived == null) {
            operations.survey(fresh -> survey = fresh);
        }
        return arrived;
    }

    /**
     * Discards an unused survey at the end of the reconciler's turn, because it would be outdated
     * in the next turn.
     */
    void dropSurvey() {
        survey = null;
    }

    /**
     * Takes the next step: it surveys the other members, and then replaces the replica or reports
     * why it cannot.
     *
     * @param storedId the replica ID in the old files, if they can be read
     */
    void step(Keyspace keyspace, OptionalLong storedId) {
        Defect currentDefect = defect;
        CatalogSurvey freshSurvey = currentDefect == null ? null : takeOrStartSurvey();
        if (currentDefect == null || freshSurvey == null) {
            return;
        }
        Long assignedReplicaId = keyspace.assignments().get(context.memberId());
        GroupView leader =
                freshSurvey.leaderWithMajorityWithout(
                        assignedReplicaId == null ? context.memberId() : assignedReplicaId);
        if (leader == null) {
            operations.reportTrouble(
                    currentDefect.reason()
                            + "; it cannot be replaced now: "
                            + freshSurvey.whyNoLeader());
            if (currentDefect.cause() == Cause.ASKED) {
                // Reset the backoff, because a replica that may be sound stays closed between the
                // attempts.
                operations.forgetFailures();
            }
            // With a real defect, refuse the operator's request at once. Otherwise wait until its
            // deadline, because the others may still be electing a leader.
            if (request != null
                    && (currentDefect.cause() != Cause.ASKED
                            || operations.isDueElseSetTimer(request.deadlineNanos()))) {
                refuseRequest(freshSurvey.whyNoLeader());
            }
            retryLater(currentDefect);
        } else if ((context.host().repairsItself() && currentDefect.cause() != Cause.OTHER_ORIGIN)
                || request != null
                || currentDefect.cause() == Cause.REMOVED
                || (assignedReplicaId != null && leader.removed().contains(assignedReplicaId))) {
            List<Long> ownReplicaIds =
                    new ArrayList<>(
                            assignedReplicaId == null ? List.of() : List.of(assignedReplicaId));
            storedId.ifPresent(ownReplicaIds::add);
            boolean hasFiles = storedId.isPresent() || currentDefect.cause() == Cause.DAMAGED;
            replace(
                    keyspace,
                    freshSurvey.unusedReplicaId(context.memberId(), ownReplicaIds),
                    currentDefect,
                    hasFiles);
        } else {
            operations.reportTrouble(
                    currentDefect.reason()
                            + "; to fill it anew from the others, run \"plinth ctl keyspace repair "
                            + keyspace.name()
                            + "\" against this member");
            retryLater(currentDefect);
        }
    }

    private void retryLater(Defect currentDefect) {
        operations.pause();
        // Somebody may put the files back.
        if (currentDefect.cause() == Cause.LOST) {
            defect = null;
            requestInspection.run();
        }
    }

    private void replace(
            Keyspace keyspace, long replicaId, Defect currentDefect, boolean hasFiles) {
        operations
                .log()
                .warn(
                        "replacing this member's replica",
                        "reason",
                        currentDefect.reason(),
                        "new-replica-id",
                        MemberIds.text(replicaId));
        Request operatorRequest = request;
        request = null;
        defect = null;
        requestInspection.run();
        operations.runInBackground(
                () -> {
                    // If there are no files, skip this step, so that the copy that an earlier
                    // repair has set aside stays.
                    if (hasFiles) {
                        context.replicas().setAside(clusterId);
                    }
                    context.replicas().createEmptyFiles(keyspace, replicaId);
                    return true;
                },
                _ -> {
                    operations.reportTrouble(null);
                    if (operatorRequest != null) {
                        operatorRequest.done().complete(null);
                    }
                },
                failure -> {
                    operations.reportFailureAndPause("make new files", failure);
                    if (operatorRequest != null) {
                        operatorRequest
                                .done()
                                .completeExceptionally(
                                        RefusedException.withUnknownStatus(
                                                "cannot make new files: " + failure.getMessage()));
                    }
                });
    }
}
