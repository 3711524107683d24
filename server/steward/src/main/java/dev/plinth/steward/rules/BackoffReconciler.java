package dev.plinth.steward.rules;

import dev.plinth.steward.survey.LocalState;
import org.jspecify.annotations.Nullable;

/**
 * Wraps a keyspace's reconciler, and lengthens the pauses between its surveys while they lead to
 * nothing and the keyspace does not change. The reason is that each survey wakes the keyspace's
 * whole group. One thread.
 */
public final class BackoffReconciler extends ForwardingReconciler {
    private static final int PAUSE_INTERVALS_MAX = 120;

    /**
     * For how long after a pause the steward keeps calling {@link #isDue} once per interval. The
     * wrapped reconciler has short pauses of its own, after which it may want a survey.
     */
    private static final int AWAKE_INTERVALS = 12;

    /** The parts of the keyspace's state whose change ends a long pause. */
    private record Facts(long index, long compactedRevision, long quotaBytes, boolean isPaused) {}

    private final long intervalNanos;
    private @Nullable Facts lastFacts;
    private long pauseIntervals = 1;
    private long retryAt;
    private long awakeUntil;
    private long lastCheckAt;

    /** This member's position among the members, sorted by ID. */
    private long rank;

    public BackoffReconciler(Reconciler inner, long intervalNanos) {
        super(inner);
        this.intervalNanos = intervalNanos;
    }

    @Override
    public boolean isDue(LocalState here, long now) {
        lastCheckAt = now;
        rank = here.members().stream().filter(each -> each.id() < here.selfId()).count();
        Facts facts =
                new Facts(
                        here.appliedIndex(),
                        here.compactedRevision(),
                        here.space().quotaBytes(),
                        here.isPaused());
        if (!facts.equals(lastFacts)) {
            lastFacts = facts;
            pauseIntervals = 1;
            retryAt = Math.min(retryAt, now + intervalNanos);
        }
        return super.isDue(here, now) && now >= retryAt;
    }

    @Override
    void attempted(boolean hasActed, long now) {
        pauseIntervals = hasActed ? 1 : Math.min(2 * pauseIntervals, PAUSE_INTERVALS_MAX);
        // The rank makes the members wait for different times, so that those who have blocked each
        // other do not try again together.
        retryAt = now + (pauseIntervals + (hasActed ? 0 : 2 * rank)) * intervalNanos;
        awakeUntil = retryAt + AWAKE_INTERVALS * intervalNanos;
    }

    /**
     * Returns the time until {@link #isDue} should be called again, in addition to the calls from
     * the keyspace's own timers.
     */
    public long idleNanosMax() {
        return lastCheckAt >= awakeUntil
                ? Long.MAX_VALUE
                : Math.max(intervalNanos, retryAt - lastCheckAt);
    }
}
