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
 * takes over every member that stays marked as leaving, since the member that has set the mark may
 * be gone: it continues the removal, or else withdraws the mark. Only the agent's thread calls
 * this, except for {@link #ask}.
 */
final class MemberRemovals {
    /**
     * How old a mark must be before the leader takes over. Most removals are over by then, so only
     * one member runs them.
     */
    private static final long ADOPTION_NANOS = SECONDS.toNanos(5);

    private static final long WATCH_NANOS = SECONDS.toNanos(1);

    private final MembershipContext context;
    private final MembershipSurveyor surveyor;
    private final Mailbox mailbox;
    private final Log log;
    private final Map<Long, MemberRemoval> driven = new TreeMap<>();

    /** When each mark was first seen. */
    private final Map<Long, Long> marks = new TreeMap<>();

    private long watchAt;

    MemberRemovals(
            MembershipContext context, MembershipSurveyor surveyor, Mailbox mailbox, Log log) {
        this.context = context;
        this.surveyor = surveyor;
        this.mailbox = mailbox;
        this.log = log;
    }

    /** Begins a removal, or joins the one that is under way. Any thread. */
    CompletionStage<List<ClusterMember>> ask(
            long id, Supplier<CompletionStage<List<ClusterMember>>> fromCluster) {
        CompletableFuture<List<ClusterMember>> result = new CompletableFuture<>();
        mailbox.post(() -> {
            driven.values().removeIf(MemberRemoval::isOver);
            driven.computeIfAbsent(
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
        driven.values().removeIf(MemberRemoval::isOver);
        driven.values().forEach(MemberRemoval::turn);
        Set<Long> leaving = context.catalog().leaving();
        marks.keySet().retainAll(leaving);
        leaving.forEach(id -> marks.putIfAbsent(id, now));
        if (!marks.isEmpty() && now >= watchAt) {
            watchAt = now + WATCH_NANOS;
            if (context.leadsMainStore()) {
                marks.keySet().stream()
                        .filter(id -> !driven.containsKey(id))
                        .filter(id -> !isMember(id) || age(id) >= ADOPTION_NANOS)
                        .findFirst()
                        .ifPresent(this::adopt);
            }
        }
    }

    long dueAt() {
        long due = marks.isEmpty() ? Mailbox.NEVER : watchAt;
        for (MemberRemoval removal : driven.values()) {
            due = Math.min(due, removal.dueAt());
        }
        return due;
    }

    private void adopt(long id) {
        if (!isMember(id)) {
            clear(id);
            return;
        }
        watchAt = Mailbox.NEVER;
        mailbox.then(
                context.remove(id),
                _ -> watchSoon(),
                reason -> {
                    watchSoon();
                    // No removal has begun here, so the main store's own checks have refused it all
                    // this time.
                    if (!driven.containsKey(id) && age(id) >= MemberRemoval.STALL_NANOS) {
                        log.warn(
                                "giving up the removal of a member",
                                "leaving-member-id",
                                MemberIds.text(id),
                                "error",
                                reason.getMessage());
                        clear(id);
                    }
                });
    }

    private void clear(long id) {
        watchAt = Mailbox.NEVER;
        mailbox.then(context.setLeaving(id, false), _ -> watchSoon(), _ -> watchSoon());
    }

    private void watchSoon() {
        watchAt = mailbox.now() + WATCH_NANOS;
    }

    private boolean isMember(long id) {
        return context.members().members().containsKey(id);
    }

    private long age(long id) {
        long now = mailbox.now();
        return now - marks.getOrDefault(id, now);
    }
}
