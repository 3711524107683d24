package dev.plinth.keyspaces.membership;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.result.RefusedException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * Removes one member from a cluster with keyspaces. It checks that the keyspaces can do without the
 * member, marks it as leaving in the catalog, waits until each keyspace's leader has removed its
 * replica, and then removes it from the cluster. If that fails, it withdraws the mark, and the
 * member gets new replicas.
 *
 * <p>The mark is all that is stored, so another member may continue the removal, even at the same
 * time. Only the thread of the {@link MembershipController} calls this class.
 */
final class MemberRemoval {
    /** Without progress for this long, the mark is withdrawn. */
    static final long STALL_NANOS = SECONDS.toNanos(60);

    /**
     * Without progress for this long, a caller gets an error that says what is in the way. This is
     * shorter than etcdctl's timeout of five seconds, so that the user sees the error.
     */
    private static final long CALLER_STALL_NANOS = SECONDS.toNanos(3);

    /**
     * For how long a failed precondition is checked again. It may be met in a moment, for example
     * after a promotion.
     */
    private static final long PRECONDITION_RETRY_NANOS = SECONDS.toNanos(2);

    private static final long PAUSE_NANOS = MILLISECONDS.toNanos(100);

    /**
     * Each turn makes a survey: it collects a report from each member. More keyspaces make the
     * reports larger, so they lengthen the pause between turns.
     */
    private static final long PAUSE_NANOS_PER_KEYSPACE = MILLISECONDS.toNanos(1) / 2;

    private record Caller(CompletableFuture<List<ClusterMember>> result, long since) {}

    private final long id;
    private final String name;
    private final Supplier<CompletionStage<List<ClusterMember>>> removeFromMainStore;
    private final MembershipContext context;
    private final MembershipSurveyor surveyor;
    private final Mailbox mailbox;
    private final Log log;
    private final List<Caller> callers = new ArrayList<>();

    /**
     * Whether this removal has ever set or seen the mark. It stays true if the mark is withdrawn.
     */
    private boolean wasEverMarked;

    private boolean isOver;
    private int fewestRemainingKeyspaces = Integer.MAX_VALUE;
    private long lastProgressAt;
    private long dueAt;

    MemberRemoval(
            long id,
            Supplier<CompletionStage<List<ClusterMember>>> removeFromMainStore,
            MembershipContext context,
            MembershipSurveyor surveyor,
            Mailbox mailbox,
            Log log) {
        this.id = id;
        this.name = PreconditionRules.memberName(context.members(), id);
        this.removeFromMainStore = removeFromMainStore;
        this.context = context;
        this.surveyor = surveyor;
        this.mailbox = mailbox;
        this.log = log.with("leaving-member-id", MemberIds.text(id));
        this.lastProgressAt = mailbox.now();
    }

    /** Adds a caller, whose future gets the remaining members or the error. */
    void addCaller(CompletableFuture<List<ClusterMember>> result) {
        callers.add(new Caller(result, mailbox.now()));
    }

    boolean isOver() {
        return isOver;
    }

    long dueAt() {
        return dueAt;
    }

    void runTurn() {
        if (mailbox.now() >= dueAt) {
            dueAt = Mailbox.NEVER;
            mailbox.onCompletion(
                    context.catchUp()
                            .thenCompose(_ -> surveyor.survey(MembershipSurveyor.TIMEOUT_NANOS)),
                    this::handleSurvey,
                    this::handleFailure);
        }
    }

    private void handleSurvey(MembershipSurvey survey) {
        Catalog catalog = context.catalog();
        ClusterView cluster = context.members();
        PreconditionRules rules =
                new PreconditionRules(context.memberId(), catalog, cluster, survey);
        boolean hasMark = catalog.leavingMembers().contains(id);
        wasEverMarked |= hasMark;
        if (wasEverMarked && isRemoved()) {
            succeed(cluster.list());
        } else if (!cluster.members().containsKey(id)
                || cluster.confState().voters().equals(List.of(id))) {
            // The member is unknown or the last voter. Try the removal anyway, so that the main
            // store refuses it with etcd's own error.
            removeFromCluster();
        } else if (hasMark) {
            waitForKeyspaces(rules.keyspacesStillOn(id));
        } else if (wasEverMarked) {
            failCallers(
                    RefusedException.withUnknownStatus(
                            "the removal of member " + name + " was given up"));
        } else {
            markIfAllowed(rules);
        }
    }

    private void markIfAllowed(PreconditionRules rules) {
        String objection =
                rules.cluster().members().keySet().stream()
                        .filter(rules.catalog().leavingMembers()::contains)
                        .findFirst()
                        .map(leavingId ->
                                "member "
                                        + PreconditionRules.memberName(rules.cluster(), leavingId)
                                        + " is leaving")
                        .orElse(rules.objectionToRemoval(id, /* absent= */ Set.of()));
        if (objection == null) {
            mailbox.onCompletion(
                    context.setLeaving(id, /* isLeaving= */ true),
                    _ -> onMarked(),
                    this::failCallers);
        } else if (mailbox.now() - lastProgressAt < PRECONDITION_RETRY_NANOS) {
            scheduleNextTurn();
        } else {
            // Nothing has changed yet, so this is a definite refusal. Later errors have the status
            // Unknown, since the member may still be removed.
            failCallers(
                    RefusedException.of(
                            EtcdError.REMOVAL_REFUSED,
                            "cannot remove member " + name + ": " + objection));
        }
    }

    private void onMarked() {
        log.info("removing a member from all keyspaces");
        wasEverMarked = true;
        lastProgressAt = mailbox.now();
        scheduleNextTurn();
    }

    private void waitForKeyspaces(List<Keyspace> remaining) {
        if (remaining.size() < fewestRemainingKeyspaces) {
            fewestRemainingKeyspaces = remaining.size();
            lastProgressAt = mailbox.now();
        }
        if (remaining.isEmpty()) {
            removeFromCluster();
        } else {
            retryOrGiveUp(
                    "member "
                            + name
                            + " has not left "
                            + PreconditionRules.describeKeyspaces(remaining));
        }
    }

    /** Removes the member from the main store. */
    private void removeFromCluster() {
        List<Keyspace> deleted =
                context.catalog().keyspaces().stream()
                        .filter(keyspace -> keyspace.state() == Keyspace.State.DELETED)
                        .filter(keyspace -> keyspace.assignments().containsKey(id))
                        .toList();
        mailbox.onCompletion(
                removeFromMainStore.get(),
                members -> {
                    if (!deleted.isEmpty()) {
                        log.warn(
                                "the removed member has files of deleted keyspaces, which can only"
                                        + " come back while most of their members remain",
                                "deleted",
                                PreconditionRules.describeKeyspaces(deleted));
                    }
                    succeed(members);
                },
                this::handleFailure);
    }

    private void handleFailure(RefusedException reason) {
        if (!wasEverMarked) {
            failCallers(reason);
        } else if (isRemoved()) {
            succeed(context.members().list());
        } else if (reason.error() == EtcdError.UNHEALTHY_CLUSTER
                || reason.error() == EtcdError.NOT_ENOUGH_STARTED_MEMBERS) {
            withdrawMarkAndFail(reason);
        } else {
            // After any other error, the removal may still take effect.
            retryOrGiveUp(
                    "the main store has not removed member " + name + ": " + reason.getMessage());
        }
    }

    /**
     * Handles a turn that has not finished the removal. It fails the callers that have waited too
     * long, and withdraws the mark after {@link #STALL_NANOS} without progress.
     */
    private void retryOrGiveUp(String why) {
        long now = mailbox.now();
        if (now - lastProgressAt >= STALL_NANOS) {
            withdrawMarkAndFail(
                    RefusedException.withUnknownStatus(why + "; the removal was given up"));
            return;
        }
        for (Caller caller : List.copyOf(callers)) {
            if (now - Math.max(lastProgressAt, caller.since()) >= CALLER_STALL_NANOS) {
                callers.remove(caller);
                caller.result()
                        .completeExceptionally(
                                RefusedException.withUnknownStatus(
                                        why
                                                + "; the removal continues, and is given up after a"
                                                + " minute without progress; repeat the call to"
                                                + " wait for it"));
            }
        }
        scheduleNextTurn();
    }

    private void withdrawMarkAndFail(RefusedException reason) {
        log.warn("giving up the removal of a member", "error", reason.getMessage());
        // If this fails and the mark stays, the main store's leader continues or withdraws the
        // removal.
        mailbox.onCompletion(
                context.setLeaving(id, /* isLeaving= */ false),
                _ -> failCallers(reason),
                _ -> failCallers(reason));
    }

    private void scheduleNextTurn() {
        int keyspaces = context.catalog().keyspaces().size();
        dueAt = mailbox.now() + PAUSE_NANOS + keyspaces * PAUSE_NANOS_PER_KEYSPACE;
    }

    private boolean isRemoved() {
        return context.members().removedIds().contains(id);
    }

    private void succeed(List<ClusterMember> members) {
        isOver = true;
        callers.forEach(caller -> caller.result().complete(members));
    }

    private void failCallers(RefusedException reason) {
        isOver = true;
        callers.forEach(caller -> caller.result().completeExceptionally(reason));
    }
}
