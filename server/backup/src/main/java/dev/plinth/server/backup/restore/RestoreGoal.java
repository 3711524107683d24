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

    static final long SKEW_MILLIS = Moment.SKEW_MILLIS;

    public static final RestoreGoal NEWEST = new RestoreGoal(ANY, ANY);

    /** Whether a moment is not after the goal. */
    boolean includes(Moment moment) {
        return moment.revision() <= revision && moment.millis() <= millis;
    }

    /** Whether a moment is what the user asked for, even if nothing is known about later ones. */
    boolean isMetBy(Moment moment) {
        return moment.revision() == revision || moment.millis() == millis;
    }

    @Override
    public String toString() {
        return revision != ANY
                ? "revision " + revision
                : millis != ANY ? Instant.ofEpochMilli(millis).toString() : "the newest state";
    }
}
