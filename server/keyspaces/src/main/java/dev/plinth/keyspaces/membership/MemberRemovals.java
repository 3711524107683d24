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
 * Keeps track of each {@link MemberRemoval} that this member runs.
 *
 * <p>A removal marks its member as leaving in the catalog. If such a mark stays, the member that
 * has set it may be gone. The main store's leader then takes over: it continues the removal, or
 * withdraws the mark.
 *
 * <p>Only the thread of the {@link MembershipController} calls this class, except for {@link
 * #beginOrJoin}.
 */
final class MemberRemovals {
    /**
     * How old a mark must be before the leader takes over. Most removals are over by then, so only
     * one member runs them.
     */
    private static final long TAKE_OVER_AFTER_NANOS = SECONDS.toNanos(5);

    /** How often the leader looks for marks to take over. */
    private static final long CHECK_INTERVAL_NANOS = SECONDS.toNanos(1);

    private final MembershipContext context;
    private final MembershipSurveyor surveyor;
    private final Mailbox mailbox;
    private final Log log;
    private final Map<Long, MemberRemoval> running = new TreeMap<>();

    /** For each member that is marked as leaving, when this member first saw the mark. */
    private final Map<Long, Long> markedSince = new TreeMap<>();

    private long nextCheckAt;

    MemberRemovals(
            MembershipContext context, MembershipSurveyor surveyor, Mailbox mailbox, Log log) {
        this.context = context;
        this.surveyor = surveyor;
        this.mailbox = mailbox;
        this.log = log;
    }

    /**
     * Begins a removal, or joins the one that is under way. {@code removeFromMainStore} is its last
     * step. Any thread may call this.
     */
    CompletionStage<List<ClusterMember>> beginOrJoin(
            long id, Supplier<CompletionStage<List<ClusterMember>>> removeFromMainStore) {
        CompletableFuture<List<ClusterMember>> result = new CompletableFuture<>();
        mailbox.post(() -> {
            running.values().removeIf(MemberRemoval::isOver);
            running.computeIfAbsent(
                            id,
                            _ ->
                                    new MemberRemoval(
                                            id,
                                            removeFromMainStore,
                                            context,
                                            surveyor,
                                            mailbox,
                                            log))
                    .addCaller(result);
        });
        return result;
    }

    void runTurn() {
        long now = mailbox.now();
        running.values().removeIf(MemberRemoval::isOver);
        running.values().forEach(MemberRemoval::runTurn);
        Set<Long> leaving = context.catalog().leavingMembers();
        markedSince.keySet().retainAll(leaving);
        leaving.forEach(id -> markedSince.putIfAbsent(id, now));
        if (!markedSince.isEmpty() && now >= nextCheckAt) {
            nextCheckAt = now + CHECK_INTERVAL_NANOS;
            if (context.leadsMainStore()) {
                markedSince.keySet().stream()
                        .filter(id -> !running.containsKey(id))
                        .filter(id -> !isMember(id) || markAgeNanos(id) >= TAKE_OVER_AFTER_NANOS)
                        .findFirst()
                        .ifPresent(this::takeOverRemoval);
            }
        }
    }

    /** When {@link #runTurn} must run next, in the mailbox's time. */
    long dueAt() {
        long due = markedSince.isEmpty() ? Mailbox.NEVER : nextCheckAt;
        for (MemberRemoval removal : running.values()) {
            due = Math.min(due, removal.dueAt());
        }
        return due;
    }

    private void takeOverRemoval(long id) {
        if (!isMember(id)) {
            withdrawMark(id);
            return;
        }
        nextCheckAt = Mailbox.NEVER;
        mailbox.onCompletion(
                context.remove(id),
                _ -> scheduleNextCheck(),
                reason -> {
                    scheduleNextCheck();
                    // If no MemberRemoval has started, the main store's own checks have refused the
                    // call. Then give up once the mark is old.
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
        nextCheckAt = Mailbox.NEVER;
        mailbox.onCompletion(
                context.setLeaving(id, /* isLeaving= */ false),
                _ -> scheduleNextCheck(),
                _ -> scheduleNextCheck());
    }

    private void scheduleNextCheck() {
        nextCheckAt = mailbox.now() + CHECK_INTERVAL_NANOS;
    }

    private boolean isMember(long id) {
        return context.members().members().containsKey(id);
    }

    private long markAgeNanos(long id) {
        long now = mailbox.now();
        return now - markedSince.getOrDefault(id, now);
    }
}
