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
 * Lets the leader hand over to a voter with a higher priority or a much faster disk.
 *
 * <p>Three rules prevent flapping. A leader stays for a while before it looks for another. A member
 * with a somewhat slow disk is not chosen as the successor, but the disk of a leader must be twice
 * as slow as that before it hands over. And a member that has lost the leadership, for whatever
 * reason, waits before it gets it back, twice as long each time. Every member keeps that count
 * about all others, so the count survives a restart of the member that it is about.
 */
final class LeaderPlacement implements MaintenanceTask {
    /** How long a new leader stays, and how long its successor must have been connected. */
    private static final int STEADY_INTERVALS = 60;

    /** The time between two searches for a better leader. */
    private static final int LOOK_INTERVALS = 10;

    /** How long a member cannot be the successor after its first loss of the leadership. */
    private static final int BACKOFF_INTERVALS = 120;

    private static final int BACKOFF_DOUBLINGS_MAX = 6;

    /** After this time, a loss of the leadership no longer doubles the next backoff. */
    private static final int FORGET_INTERVALS = 86_400;

    /**
     * A leader's disk is slow if a sync takes this long, and {@link #SLOW_FACTOR} times as long as
     * at another voter.
     */
    private static final long SLOW_NANOS = 20_000_000;

    private static final int SLOW_FACTOR = 4;

    /**
     * A voter is not chosen if its sync takes this long, and {@link #DOUBTFUL_FACTOR} times as long
     * as at the fastest voter.
     */
    private static final long DOUBTFUL_NANOS = SLOW_NANOS / 2;

    private static final int DOUBTFUL_FACTOR = SLOW_FACTOR / 2;

    private static final Comparator<Report.Pilot> WORST_FIRST =
            Comparator.comparingLong(Report.Pilot::priority)
                    .thenComparing(Report.Pilot::syncNanos, Comparator.reverseOrder());

    /** A member's latest loss of the leadership, and how often its backoff has doubled. */
    private record Loss(long at, int doublings) {}

    private final AutopilotInterval interval;
    private final long priority;
    private final LongSupplier syncNanos;
    private final Map<Long, Loss> losses = new HashMap<>();
    private long leaderId;
    private long notBefore;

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

    @Override
    public boolean observe(LocalState here, long now) {
        if (here.leaderId() != 0 && here.leaderId() != leaderId) {
            if (leaderId != 0) {
                recordLoss(leaderId, now);
            }
            leaderId = here.leaderId();
            notBefore = now + interval.times(STEADY_INTERVALS);
        }
        if (here.leaderId() != here.selfId() || here.otherVoters().isEmpty() || now < notBefore) {
            return false;
        }
        notBefore = now + interval.times(LOOK_INTERVALS);
        return true;
    }

    private void recordLoss(long id, long now) {
        losses.values().removeIf(loss -> now - loss.at() >= interval.times(FORGET_INTERVALS));
        Loss last = losses.get(id);
        int doublings = last == null ? 0 : Math.min(last.doublings() + 1, BACKOFF_DOUBLINGS_MAX);
        losses.put(id, new Loss(now, doublings));
    }

    @Override
    public @Nullable Plan plan(LocalState here, Survey survey, long now) {
        if (here.leaderId() != here.selfId()) {
            return null;
        }
        long ownNanos = syncNanos.getAsLong();
        List<Report.Pilot> voters = survey.votingPilots().toList();
        long fastest =
                voters.stream()
                        .mapToLong(Report.Pilot::syncNanos)
                        .filter(nanos -> nanos > 0)
                        .reduce(ownNanos > 0 ? ownNanos : Long.MAX_VALUE, Math::min);
        List<Report.Pilot> better =
                voters.stream()
                        .filter(each -> each.priority() > priority || isMuchFaster(each, ownNanos))
                        .sorted(WORST_FIRST.reversed())
                        .toList();
        Blocked firstObstacle = null;
        for (Report.Pilot each : better) {
            String name = here.name(each.memberId());
            String flaw = flaw(each, here, fastest, now);
            if (flaw == null && survey.isCold(each.memberId())) {
                flaw = "is still warming up";
            }
            if (flaw == null) {
                return handOver(each, here, ownNanos);
            }
            if (firstObstacle == null) {
                firstObstacle =
                        new Blocked("member " + name + " would be the better leader, but " + flaw);
            }
        }
        return firstObstacle;
    }

    /** Why a voter must not lead now; null if it may. */
    private @Nullable String flaw(
            Report.Pilot voter, LocalState here, long fastestNanos, long now) {
        if (!here.isConnectedFor(voter.memberId(), interval.times(STEADY_INTERVALS))) {
            return "has not been connected for "
                    + GoDuration.format(interval.times(STEADY_INTERVALS));
        }
        Loss last = losses.get(voter.memberId());
        if (last != null) {
            long backoffNanos = interval.times((long) BACKOFF_INTERVALS << last.doublings());
            if (now - last.at() < backoffNanos) {
                return "has lost the leadership less than "
                        + GoDuration.format(backoffNanos)
                        + " ago";
            }
        }
        boolean isDoubtful =
                voter.syncNanos() >= DOUBTFUL_NANOS
                        && voter.syncNanos() / DOUBTFUL_FACTOR >= fastestNanos;
        return isDoubtful ? "its disk is slow" : null;
    }

    @Override
    public boolean keepsPlan(LocalState here) {
        return here.leaderId() == here.selfId() && !here.otherVoters().isEmpty();
    }

    private static boolean isMuchFaster(Report.Pilot other, long ownNanos) {
        return other.syncNanos() > 0
                && ownNanos >= SLOW_NANOS
                && ownNanos / SLOW_FACTOR >= other.syncNanos();
    }

    private Act handOver(Report.Pilot target, LocalState here, long ownNanos) {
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
                                ownNanos / 1e6,
                                target.syncNanos() / 1e6,
                                name);
        return new Act(
                Action.MOVE_LEADER,
                reason,
                new Step.HandOver(Objects.requireNonNull(here.member(target.memberId()))));
    }

    @Override
    public void ended(boolean hasSucceeded, LocalState here, long now) {
        // Writes wait during an attempt, so one that failed is not repeated soon.
        notBefore = now + interval.times(hasSucceeded ? STEADY_INTERVALS : 5 * BACKOFF_INTERVALS);
    }
}
