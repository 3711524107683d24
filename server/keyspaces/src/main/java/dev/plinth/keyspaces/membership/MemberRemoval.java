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
     * Without progress for this long, a caller gets an error. So it learns what is in the way
     * before etcdctl gives up, which is after five seconds.
     */
    private static final long CALLER_STALL_NANOS = SECONDS.toNanos(3);

    /**
     * For how long a failed precondition is checked again. It may be met in a moment, for example
     * after a promotion.
     */
    private static final long OBJECTION_NANOS = SECONDS.toNanos(2);

    private static final long PAUSE_NANOS = MILLISECONDS.toNanos(100);

    /** More keyspaces lengthen the pause between surveys, because they make the reports larger. */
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
    private boolean isMarked;

    private boolean isOver;
    private int fewestRemaining = Integer.MAX_VALUE;
    private long progressAt;
    private long dueAt;

    MemberRemoval(
            long id,
            Supplier<CompletionStage<List<ClusterMember>>> removeFromMainStore,
            MembershipContext context,
            MembershipSurveyor surveyor,
            Mailbox mailbox,
            Log log) {
        this.id = id;
        this.name = PreconditionRules.name(context.members(), id);
        this.removeFromMainStore = removeFromMainStore;
        this.context = context;
        this.surveyor = surveyor;
        this.mailbox = mailbox;
        this.log = log.with("leaving-member-id", MemberIds.text(id));
        this.progressAt = mailbox.now();
    }

    /** Adds a caller, whose future gets the remaining members or the error. */
    void join(CompletableFuture<List<ClusterMember>> result) {
        callers.add(new Caller(result, mailbox.now()));
    }

    boolean isOver() {
        return isOver;
    }

    long dueAt() {
        return dueAt;
    }

    void turn() {
        if (mailbox.now() >= dueAt) {
            dueAt = Mailbox.NEVER;
            mailbox.then(
                    context.catchUp()
                            .thenCompose(_ -> surveyor.survey(MembershipSurveyor.TIMEOUT_NANOS)),
                    this::surveyed,
                    this::failed);
        }
    }

    private void surveyed(MembershipSurvey survey) {
        Catalog catalog = context.catalog();
        ClusterView cluster = context.members();
        PreconditionRules rules =
                new PreconditionRules(context.memberId(), catalog, cluster, survey);
        boolean hasMark = catalog.leaving().contains(id);
        isMarked |= hasMark;
        if (isMarked && isRemoved()) {
            succeed(cluster.list());
        } else if (!cluster.members().containsKey(id)
                || cluster.confState().voters().equals(List.of(id))) {
            // The member is unknown or the last voter. The main store refuses that with etcd's own
            // error.
            removeFromCluster();
        } else if (hasMark) {
            waitForKeyspaces(rules.remaining(id));
        } else if (isMarked) {
            refuse(RefusedException.unmapped("the removal of member " + name + " was given up"));
        } else {
            begin(rules);
        }
    }

    private void begin(PreconditionRules rules) {
        String objection =
                rules.cluster().members().keySet().stream()
                        .filter(rules.catalog().leaving()::contains)
                        .findFirst()
                        .map(it ->
                                "member "
                                        + PreconditionRules.name(rules.cluster(), it)
                                        + " is leaving")
                        .orElse(rules.againstRemoval(id, /* absent= */ Set.of()));
        if (objection == null) {
            mailbox.then(
                    context.setLeaving(id, /* isLeaving= */ true), _ -> marked(), this::refuse);
        } else if (mailbox.now() - progressAt < OBJECTION_NANOS) {
            pause();
        } else {
            // Nothing has changed yet, so this is a definite refusal. Later errors have the status
            // Unknown, since the member may still be removed.
            refuse(
                    RefusedException.of(
                            EtcdError.REMOVAL_REFUSED,
                            "cannot remove member " + name + ": " + objection));
        }
    }

    private void marked() {
        log.info("removing a member from all keyspaces");
        isMarked = true;
        progressAt = mailbox.now();
        pause();
    }

    private void waitForKeyspaces(List<Keyspace> remaining) {
        if (remaining.size() < fewestRemaining) {
            fewestRemaining = remaining.size();
            progressAt = mailbox.now();
        }
        if (remaining.isEmpty()) {
            removeFromCluster();
        } else {
            retryOrGiveUp("member " + name + " has not left " + PreconditionRules.names(remaining));
        }
    }

    /** Removes the member from the main store. */
    private void removeFromCluster() {
        List<Keyspace> deleted =
                context.catalog().keyspaces().stream()
                        .filter(keyspace -> keyspace.state() == Keyspace.State.DELETED)
                        .filter(keyspace -> keyspace.assignments().containsKey(id))
                        .toList();
        mailbox.then(
                removeFromMainStore.get(),
                members -> {
                    if (!deleted.isEmpty()) {
                        log.warn(
                                "the removed member has files of deleted keyspaces, which can only"
                                        + " come back while most of their members remain",
                                "deleted",
                                PreconditionRules.names(deleted));
                    }
                    succeed(members);
                },
                this::failed);
    }

    private void failed(RefusedException reason) {
        if (!isMarked) {
            refuse(reason);
        } else if (isRemoved()) {
            succeed(context.members().list());
        } else if (reason.error() == EtcdError.UNHEALTHY_CLUSTER
                || reason.error() == EtcdError.NOT_ENOUGH_STARTED_MEMBERS) {
            withdraw(reason);
        } else {
            // After any other error, the removal may still take effect.
            retryOrGiveUp(
                    "the main store has not removed member " + name + ": " + reason.getMessage());
        }
    }

    /**
     * Handles a round that has not finished the removal: it tells the callers that have waited too
     * long, and withdraws the mark after {@link #STALL_NANOS} without progress.
     */
    private void retryOrGiveUp(String why) {
        long now = mailbox.now();
        if (now - progressAt >= STALL_NANOS) {
            withdraw(RefusedException.unmapped(why + "; the removal was given up"));
            return;
        }
        for (Caller caller : List.copyOf(callers)) {
            if (now - Math.max(progressAt, caller.since()) >= CALLER_STALL_NANOS) {
                callers.remove(caller);
                caller.result()
                        .completeExceptionally(
                                RefusedException.unmapped(
                                        why
                                                + "; the removal continues, and is given up after a"
                                                + " minute without progress; repeat the call to"
                                                + " wait for it"));
            }
        }
        pause();
    }

    private void withdraw(RefusedException reason) {
        log.warn("giving up the removal of a member", "error", reason.getMessage());
        // If this fails and the mark stays, the main store's leader continues or withdraws the
        // removal.
        mailbox.then(
                context.setLeaving(id, /* isLeaving= */ false),
                _ -> refuse(reason),
                _ -> refuse(reason));
    }

    private void pause() {
        int keyspaces = context.catalog().keyspaces().size();
        dueAt = mailbox.now() + PAUSE_NANOS + keyspaces * PAUSE_NANOS_PER_KEYSPACE;
    }

    private boolean isRemoved() {
        return context.members().removed().contains(id);
    }

    private void succeed(List<ClusterMember> members) {
        isOver = true;
        callers.forEach(caller -> caller.result().complete(members));
    }

    private void refuse(RefusedException reason) {
        isOver = true;
        callers.forEach(caller -> caller.result().completeExceptionally(reason));
    }
}
