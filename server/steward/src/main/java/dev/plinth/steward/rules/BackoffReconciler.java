package dev.plinth.steward.rules;

import dev.plinth.steward.survey.LocalState;
import org.jspecify.annotations.Nullable;

/**
 * Adds a backoff to a keyspace's reconciler. Each attempt of the reconciler needs a
 * <em>survey</em>, which collects reports from the other members, and so wakes the keyspace's whole
 * raft group. So the pause between surveys doubles as long as they lead to no action and the
 * keyspace does not change. One thread.
 */
public final class BackoffReconciler extends ForwardingReconciler {
    private static final int PAUSE_INTERVALS_MAX = 120;

    /**
     * After a pause, {@link #isDue} is still polled for this many intervals, once in each. The
     * wrapped reconciler has short pauses of its own, after which it may want a survey.
     */
    private static final int POLLING_INTERVALS = 12;

    /** The parts of the keyspace's state whose change ends a long pause. */
    private record KeyspaceState(
            long index, long compactedRevision, long quotaBytes, boolean isPaused) {}

    private final long intervalNanos;
    private @Nullable KeyspaceState lastState;
    private long pauseIntervals = 1;
    private long retryAtNanos;
    private long pollUntilNanos;
    private long lastCheckNanos;

    /** This member's position among the members, sorted by ID. */
    private long rank;

    public BackoffReconciler(Reconciler inner, long intervalNanos) {
        super(inner);
        this.intervalNanos = intervalNanos;
    }

    @Override
    public boolean isDue(LocalState here, long now) {
        lastCheckNanos = now;
        rank = here.members().stream().filter(each -> each.id() < here.selfId()).count();
        KeyspaceState state =
                new KeyspaceState(
                        here.appliedIndex(),
                        here.compactedRevision(),
                        here.space().quotaBytes(),
                        here.isAutopilotPaused());
        if (!state.equals(lastState)) {
            lastState = state;
            pauseIntervals = 1;
            retryAtNanos = Math.min(retryAtNanos, now + intervalNanos);
        }
        return super.isDue(here, now) && now >= retryAtNanos;
    }

    @Override
    void onAttemptEnded(boolean hasActed, long now) {
        pauseIntervals = hasActed ? 1 : Math.min(2 * pauseIntervals, PAUSE_INTERVALS_MAX);
        // The rank makes the members wait for different times, so that those who have blocked each
        // other do not try again together.
        retryAtNanos = now + (pauseIntervals + (hasActed ? 0 : 2 * rank)) * intervalNanos;
        pollUntilNanos = retryAtNanos + POLLING_INTERVALS * intervalNanos;
    }

    /**
     * Returns the time until {@link #isDue} should be called again, in addition to the calls from
     * the keyspace's own timers.
     */
    public long idleNanosMax() {
        return lastCheckNanos >= pollUntilNanos
                ? Long.MAX_VALUE
                : Math.max(intervalNanos, retryAtNanos - lastCheckNanos);
    }
}
