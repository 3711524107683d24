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
 * empty files and a new ID, and the group's leader fills it. That happens only once a survey shows
 * that the other replicas can do without the old one ({@link ReplicaRemovalRules#isDispensable}).
 * The old replica is closed before the survey. So if two members repair at the same time, at least
 * one of them does not count the other's replica.
 */
final class Repair {
    /** Long enough for the others to elect a leader in place of the closed replica. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(15);

    enum Cause {
        DAMAGED,
        LOST,
        REMOVED,
        /** An operator wants to replace files that may be sound. */
        ASKED
    }

    private record Defect(Cause cause, String reason) {}

    private record Request(CompletableFuture<Void> done, long deadlineNanos) {}

    private final long clusterId;
    private final ControllerContext context;
    private final PendingOperations operations;

    /** Makes the reconciler look at the files anew. */
    private final Runnable onFiles;

    private @Nullable Defect defect;
    private @Nullable Request request;
    private @Nullable CatalogSurvey survey;

    Repair(
            long clusterId,
            ControllerContext context,
            PendingOperations operations,
            Runnable onFiles) {
        this.clusterId = clusterId;
        this.context = context;
        this.operations = operations;
        this.onFiles = onFiles;
    }

    boolean isNeeded() {
        return defect != null;
    }

    boolean isRequested() {
        return request != null;
    }

    /** Notes that the replica must be replaced, and why. */
    void need(Cause cause, String reason) {
        defect = new Defect(cause, reason);
        survey = null;
        if (cause != Cause.ASKED && context.state().trouble(clusterId) == null) {
            operations.report(reason);
        }
    }

    /**
     * Notes an operator's request for a repair. {@code done} completes when the new files exist.
     */
    void request(CompletableFuture<Void> done) {
        if (request != null) {
            done.completeExceptionally(
                    RefusedException.unmapped("a repair of this replica is under way"));
            return;
        }
        request = new Request(done, operations.now() + PATIENCE_NANOS);
        survey = null;
        operations.forgetFailures();
    }

    /** Fails the operator's request, if there is one. A real defect stays noted. */
    void refuse(String reason) {
        if (request != null) {
            request.done()
                    .completeExceptionally(
                            RefusedException.unmapped("the replica was not replaced: " + reason));
            request = null;
        }
        if (defect != null && defect.cause() == Cause.ASKED) {
            defect = null;
        }
    }

    void cancel(String reason) {
        refuse(reason);
        defect = null;
        survey = null;
    }

    /**
     * Returns the survey that has arrived, or starts one and returns null. Each survey is used
     * once, in the turn in which it arrives.
     */
    private @Nullable CatalogSurvey takeSurvey() {
        CatalogSurvey made = survey;
        survey = null;
        if (made == null) {
            operations.survey(fresh -> survey = fresh);
        }
        return made;
    }

    /**
     * Ends a turn of the reconciler. A survey that it has not used would be outdated by the next.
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
        Defect found = defect;
        CatalogSurvey made = found == null ? null : takeSurvey();
        if (found == null || made == null) {
            return;
        }
        Long assignment = keyspace.assignments().get(context.memberId());
        GroupView leader = made.leaderWithout(assignment == null ? context.memberId() : assignment);
        if (leader == null) {
            operations.report(found.reason() + "; it cannot be replaced now: " + made.obstacle());
            if (found.cause() == Cause.ASKED) {
                // The old replica stays closed meanwhile, so the pauses must not grow.
                operations.forgetFailures();
            }
            if (request != null
                    && (found.cause() != Cause.ASKED
                            || operations.isOver(request.deadlineNanos()))) {
                refuse(made.obstacle());
            }
            retry(found);
        } else if (context.host().repairsItself()
                || request != null
                || found.cause() == Cause.REMOVED
                || (assignment != null && leader.removed().contains(assignment))) {
            List<Long> own = new ArrayList<>(assignment == null ? List.of() : List.of(assignment));
            storedId.ifPresent(own::add);
            boolean hasFiles = storedId.isPresent() || found.cause() == Cause.DAMAGED;
            replace(keyspace, made.nextId(context.memberId(), own), found, hasFiles);
        } else {
            operations.report(
                    found.reason()
                            + "; to fill it anew from the others, run \"plinth ctl keyspace repair "
                            + keyspace.name()
                            + "\" against this member");
            retry(found);
        }
    }

    private void retry(Defect found) {
        operations.pause();
        // Somebody may put the files back.
        if (found.cause() == Cause.LOST) {
            defect = null;
            onFiles.run();
        }
    }

    private void replace(Keyspace keyspace, long replicaId, Defect found, boolean hasFiles) {
        operations
                .log()
                .warn(
                        "replacing this member's replica",
                        "reason",
                        found.reason(),
                        "new-replica-id",
                        MemberIds.text(replicaId));
        Request asked = request;
        request = null;
        defect = null;
        onFiles.run();
        operations.work(
                () -> {
                    // Without files, the copy that was set aside last must stay.
                    if (hasFiles) {
                        context.replicas().setAside(clusterId);
                    }
                    context.replicas().prepare(keyspace, replicaId);
                    return true;
                },
                _ -> {
                    operations.report(null);
                    if (asked != null) {
                        asked.done().complete(null);
                    }
                },
                failure -> {
                    operations.failed("make new files", failure);
                    if (asked != null) {
                        asked.done()
                                .completeExceptionally(
                                        RefusedException.unmapped(
                                                "cannot make new files: " + failure.getMessage()));
                    }
                });
    }
}
