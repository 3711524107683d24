package dev.plinth.server.backup.restore;

import dev.plinth.server.backup.archive.Moment;
import java.time.Instant;

/**
 * The state to restore: the last one with at most this revision and time.
 *
 * @param revision the highest revision; {@link #ANY} for no limit
 * @param millis the latest time, in milliseconds since the epoch; {@link #ANY} for no limit
 */
public record RestoreGoal(long revision, long millis) {
    /** The value of a revision or time that is not limited. */
    public static final long ANY = Long.MAX_VALUE;

    /** How far the clocks of members may differ without making times ambiguous. */
    static final long SKEW_MILLIS = Moment.SKEW_MILLIS;

    public static final RestoreGoal NEWEST = new RestoreGoal(ANY, ANY);

    /** Whether a moment, which is a store's state after one log entry, is at or before the goal. */
    boolean includes(Moment moment) {
        return moment.revision() <= revision && moment.millis() <= millis;
    }

    /**
     * Whether a moment has exactly the requested revision, so that later moments need not be known.
     * The same is not true of a time, because many entries can share a millisecond.
     */
    boolean isExactlyAt(Moment moment) {
        return moment.revision() == revision;
    }

    @Override
    public String toString() {
        return revision != ANY
                ? "revision " + revision
                : millis != ANY ? Instant.ofEpochMilli(millis).toString() : "the newest state";
    }
}
