package dev.plinth.steward.autopilot;

import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.Survey;
import dev.plinth.text.GoDuration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Transfers the leadership to a voter with a higher priority or a much faster disk. Constants that
 * end in {@code _INTERVALS} count the autopilot's intervals ({@link AutopilotInterval}).
 *
 * <p>Three rules prevent flapping:
 *
 * <ul>
 *   <li>A new leader stays for a while before it looks for a successor.
 *   <li>Only a very slow disk makes a leader hand over. The thresholds at which a slow disk rules
 *       out a successor are half as high.
 *   <li>A member that has lost the leadership, for whatever reason, is not chosen during a backoff,
 *       which doubles with each loss. The other members count its losses, so its restart does not
 *       reset the count.
 * </ul>
 */
final class LeaderPlacement implements MaintenanceTask {
    /** How long a new leader stays, and how long its successor must have been connected. */
    private static final int STEADY_INTERVALS = 60;

    /** The time between two searches for a better leader. */
    private static final int SEARCH_INTERVALS = 10;

    /** How long a member cannot be the successor after its first loss of the leadership. */
    private static final int BACKOFF_INTERVALS = 120;

    private static final int BACKOFF_DOUBLINGS_MAX = 6;

    /** After this time, a loss of the leadership no longer doubles the next backoff. */
    private static final int FORGET_INTERVALS = 86_400;

    /**
     * A leader's disk is slow if a sync takes this long, and {@link #SLOW_LEADER_FACTOR} times as
     * long as at another voter.
     */
    private static final long SLOW_LEADER_NANOS = 20_000_000;

    private static final int SLOW_LEADER_FACTOR = 4;

    /**
     * A voter is not chosen if its sync takes this long, and {@link #SLOW_SUCCESSOR_FACTOR} times
     * as long as at the fastest voter.
     */
    private static final long SLOW_SUCCESSOR_NANOS = SLOW_LEADER_NANOS / 2;

    private static final int SLOW_SUCCESSOR_FACTOR = SLOW_LEADER_FACTOR / 2;

    private static final Comparator<Report.AutopilotInfo> WORST_FIRST =
            Comparator.comparingLong(Report.AutopilotInfo::priority)
                    .thenComparing(Report.AutopilotInfo::syncNanos, Comparator.reverseOrder());

    /** A member's latest loss of the leadership, and how often its backoff has doubled. */
    private record Loss(long atNanos, int doublings) {}

    private final AutopilotInterval interval;
    private final long priority;
    private final LongSupplier syncNanos;
    private final Map<Long, Loss> losses = new HashMap<>();
    private long leaderId;
    private long nextSearchNanos;

    /**
     * @param syncNanos how long a sync of this member's log typically takes; 0 while that is
     *     unknown
     */
    LeaderPlacement(AutopilotInterval interval, long priority, LongSupplier syncNanos) {
        this.interval = interval;
        this.priority = priority;
        this.syncNanos = syncNanos;
    }

    @Override
    public Action action() {
        return Action.MOVE_LEADER;
    }

    /**
     * Tracks changes of the leader. Returns whether this member should now search for a successor.
     */
    @Override
    public boolean observe(LocalState here, long now) {
        if (here.leaderId() != 0 && here.leaderId() != leaderId) {
            if (leaderId != 0) {
                recordLoss(leaderId, now);
            }
            leaderId = here.leaderId();
            nextSearchNanos = now + interval.toNanos(STEADY_INTERVALS);
        }
        if (here.leaderId() != here.selfId()
                || here.otherVoters().isEmpty()
                || now < nextSearchNanos) {
            return false;
        }
        nextSearchNanos = now + interval.toNanos(SEARCH_INTERVALS);
        return true;
    }

    private void recordLoss(long id, long now) {
        losses.values()
                .removeIf(loss -> now - loss.atNanos() >= interval.toNanos(FORGET_INTERVALS));
        Loss last = losses.get(id);
        int doublings = last == null ? 0 : Math.min(last.doublings() + 1, BACKOFF_DOUBLINGS_MAX);
        losses.put(id, new Loss(now, doublings));
    }

    @Override
    public @Nullable Plan plan(LocalState here, Survey survey, long now) {
        if (here.leaderId() != here.selfId()) {
            return null;
        }
        long ownSyncNanos = syncNanos.getAsLong();
        List<Report.AutopilotInfo> voters = survey.voterAutopilots().toList();
        long fastest =
                voters.stream()
                        .mapToLong(Report.AutopilotInfo::syncNanos)
                        .filter(nanos -> nanos > 0)
                        .reduce(ownSyncNanos > 0 ? ownSyncNanos : Long.MAX_VALUE, Math::min);
        List<Report.AutopilotInfo> candidates =
                voters.stream()
                        .filter(each ->
                                each.priority() > priority || isMuchFaster(each, ownSyncNanos))
                        .sorted(WORST_FIRST.reversed())
                        .toList();
        Blocked firstObstacle = null;
        for (Report.AutopilotInfo candidate : candidates) {
            String name = here.name(candidate.memberId());
            String reason = whyUnfit(candidate, here, fastest, now);
            if (reason == null && survey.isCold(candidate.memberId())) {
                reason = "is still warming up";
            }
            if (reason == null) {
                return handOver(candidate, here, ownSyncNanos);
            }
            if (firstObstacle == null) {
                firstObstacle =
                        new Blocked(
                                "member " + name + " would be the better leader, but " + reason);
            }
        }
        return firstObstacle;
    }

    /** Why a voter must not lead now; null if it may. */
    private @Nullable String whyUnfit(
            Report.AutopilotInfo voter, LocalState here, long fastestNanos, long now) {
        if (!here.isConnectedFor(voter.memberId(), interval.toNanos(STEADY_INTERVALS))) {
            return "has not been connected for "
                    + GoDuration.format(interval.toNanos(STEADY_INTERVALS));
        }
        Loss last = losses.get(voter.memberId());
        if (last != null) {
            long backoffNanos = interval.toNanos((long) BACKOFF_INTERVALS << last.doublings());
            if (now - last.atNanos() < backoffNanos) {
                return "has lost the leadership less than "
                        + GoDuration.format(backoffNanos)
                        + " ago";
            }
        }
        boolean isSlow =
                voter.syncNanos() >= SLOW_SUCCESSOR_NANOS
                        && voter.syncNanos() / SLOW_SUCCESSOR_FACTOR >= fastestNanos;
        return isSlow ? "its disk is slow" : null;
    }

    @Override
    public boolean keepsPlan(LocalState here) {
        return here.leaderId() == here.selfId() && !here.otherVoters().isEmpty();
    }

    private static boolean isMuchFaster(Report.AutopilotInfo other, long ownSyncNanos) {
        return other.syncNanos() > 0
                && ownSyncNanos >= SLOW_LEADER_NANOS
                && ownSyncNanos / SLOW_LEADER_FACTOR >= other.syncNanos();
    }

    private Act handOver(Report.AutopilotInfo target, LocalState here, long ownSyncNanos) {
        String name = here.name(target.memberId());
        String reason =
                target.priority() > priority
                        ? String.format(
                                Locale.ROOT,
                                "%s has priority %d, and this member %d",
                                name,
                                target.priority(),
                                priority)
                        : String.format(
                                Locale.ROOT,
                                "a sync of the log takes %.1f ms here, and %.1f ms at %s",
                                ownSyncNanos / 1e6,
                                target.syncNanos() / 1e6,
                                name);
        return new Act(
                Action.MOVE_LEADER,
                reason,
                new Step.HandOver(Objects.requireNonNull(here.member(target.memberId()))));
    }

    @Override
    public void onStepEnded(boolean hasSucceeded, LocalState here, long now) {
        // Writes wait during an attempt, so one that failed is not repeated soon.
        nextSearchNanos =
                now + interval.toNanos(hasSucceeded ? STEADY_INTERVALS : 5 * BACKOFF_INTERVALS);
    }
}
