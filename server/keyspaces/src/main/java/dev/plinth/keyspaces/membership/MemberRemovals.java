package dev.plinth.keyspaces.membership;

import static java.util.concurrent.TimeUnit.SECONDS;

import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * Keeps track of each {@link MemberRemoval} that this member runs. The main store's leader also
 * takes over the removal of every member that stays marked as leaving in the catalog, since the
 * member that has set the mark may be gone: it continues the removal, or else withdraws the mark.
 * Only the thread of the {@link MembershipController} calls this class, except for {@link #ask}.
 */
final class MemberRemovals {
    /**
     * How old a mark must be before the leader takes over. Most removals are over by then, so only
     * one member runs them.
     */
    private static final long ADOPTION_NANOS = SECONDS.toNanos(5);

    /** How often the leader looks for marks to take over. */
    private static final long WATCH_NANOS = SECONDS.toNanos(1);

    private final MembershipContext context;
    private final MembershipSurveyor surveyor;
    private final Mailbox mailbox;
    private final Log log;
    private final Map<Long, MemberRemoval> running = new TreeMap<>();

    /** For each member that is marked as leaving, when this member first saw the mark. */
    private final Map<Long, Long> markedSince = new TreeMap<>();

    private long watchAt;

    MemberRemovals(
            MembershipContext context, MembershipSurveyor surveyor, Mailbox mailbox, Log log) {
        this.context = context;
        this.surveyor = surveyor;
        this.mailbox = mailbox;
        this.log = log;
    }

    /**
     * Begins a removal, or joins the one that is under way. {@code fromCluster} is its last step,
     * which removes the member from the main store. Any thread may call this.
     */
    CompletionStage<List<ClusterMember>> ask(
            long id, Supplier<CompletionStage<List<ClusterMember>>> fromCluster) {
        CompletableFuture<List<ClusterMember>> result = new CompletableFuture<>();
        mailbox.post(() -> {
            running.values().removeIf(MemberRemoval::isOver);
            running.computeIfAbsent(
                            id,
                            _ ->
                                    new MemberRemoval(
                                            id, fromCluster, context, surveyor, mailbox, log))
                    .join(result);
        });
        return result;
    }

    void turn() {
        long now = mailbox.now();
        running.values().removeIf(MemberRemoval::isOver);
        running.values().forEach(MemberRemoval::turn);
        Set<Long> leaving = context.catalog().leaving();
        markedSince.keySet().retainAll(leaving);
        leaving.forEach(id -> markedSince.putIfAbsent(id, now));
        if (!markedSince.isEmpty() && now >= watchAt) {
            watchAt = now + WATCH_NANOS;
            if (context.leadsMainStore()) {
                markedSince.keySet().stream()
                        .filter(id -> !running.containsKey(id))
                        .filter(id -> !isMember(id) || markAgeNanos(id) >= ADOPTION_NANOS)
                        .findFirst()
                        .ifPresent(this::adopt);
            }
        }
    }

    long dueAt() {
        long due = markedSince.isEmpty() ? Mailbox.NEVER : watchAt;
        for (MemberRemoval removal : running.values()) {
            due = Math.min(due, removal.dueAt());
        }
        return due;
    }

    private void adopt(long id) {
        if (!isMember(id)) {
            withdrawMark(id);
            return;
        }
        watchAt = Mailbox.NEVER;
        mailbox.then(
                context.remove(id),
                _ -> watchSoon(),
                reason -> {
                    watchSoon();
                    // No MemberRemoval runs here, so the main store's own checks have refused the
                    // call. Give up if the mark is old.
                    if (!running.containsKey(id) && markAgeNanos(id) >= MemberRemoval.STALL_NANOS) {
                        log.warn(
                                "giving up the removal of a member",
                                "leaving-member-id",
                                MemberIds.text(id),
                                "error",
                                reason.getMessage());
                        withdrawMark(id);
                    }
                });
    }

    private void withdrawMark(long id) {
        watchAt = Mailbox.NEVER;
        mailbox.then(
                context.setLeaving(id, /* isLeaving= */ false), _ -> watchSoon(), _ -> watchSoon());
    }

    private void watchSoon() {
        watchAt = mailbox.now() + WATCH_NANOS;
    }

    private boolean isMember(long id) {
        return context.members().members().containsKey(id);
    }

    private long markAgeNanos(long id) {
        long now = mailbox.now();
        return now - markedSince.getOrDefault(id, now);
    }
}
