package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Failures;
import java.io.IOException;
import java.util.concurrent.TimeUnit;

/**
 * Retries a failed step of the backup after growing pauses, and logs the failures at a limited
 * rate. Not thread-safe.
 */
final class RetryBackoff {
    private static final long FIRST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long LOG_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);

    /**
     * A keyspace logs less often, because a target that is down fails for all keyspaces at once.
     */
    private static final long KEYSPACE_LOG_INTERVAL_NANOS = TimeUnit.HOURS.toNanos(1);

    /** A step. It returns whether it did something. */
    interface Step {
        boolean run() throws IOException;
    }

    private final String description;
    private final long pauseNanosMax;
    private final BackupContext context;

    /** The current pause; 0 unless the work is failing. */
    private long pauseNanos;

    private long lastFailureNanos;
    private long lastLogNanos;

    /**
     * @param description what the steps are for, as in "cannot upload changes"
     */
    RetryBackoff(String description, long pauseNanosMax, BackupContext context) {
        this.description = description;
        this.pauseNanosMax = pauseNanosMax;
        this.context = context;
    }

    /**
     * Runs the step, unless the pause after a failure is still under way. Returns whether it did
     * something.
     */
    boolean attempt(Step step) {
        if (pauseNanos > 0 && !context.hasPassed(pauseNanos, lastFailureNanos)) {
            return false;
        }
        try {
            boolean didWork = step.run();
            if (didWork && pauseNanos > 0) {
                context.log().info("the backup works again", "work", description);
                reset();
            }
            return didWork;
        } catch (IOException | RuntimeException | LinkageError e) {
            // Nothing may end the backup, not even a bug in a library or a jar that an upgrade has
            // removed.
            recordFailure(Failures.text(e));
            return false;
        }
    }

    private void recordFailure(String error) {
        context.metrics().failures.increment();
        context.progress().problems.put(description, error);
        lastFailureNanos = context.clock().monotonicNanos();
        long logIntervalNanos =
                context.pace().isForKeyspace() ? KEYSPACE_LOG_INTERVAL_NANOS : LOG_INTERVAL_NANOS;
        if (pauseNanos == 0 || lastFailureNanos - lastLogNanos >= logIntervalNanos) {
            lastLogNanos = lastFailureNanos;
            context.log()
                    .warn(
                            "the backup fails and will try again",
                            "work",
                            description,
                            "error",
                            error);
        }
        pauseNanos = Math.min(Math.max(2 * pauseNanos, FIRST_PAUSE_NANOS), pauseNanosMax);
    }

    /**
     * The time until the next attempt; {@link BackupProgress#NEVER} unless the last one has failed.
     */
    long nanosLeft() {
        return pauseNanos == 0
                ? BackupProgress.NEVER
                : context.nanosLeft(pauseNanos, lastFailureNanos);
    }

    /**
     * Ends the pause and clears the reported problem, because the work has succeeded or is no
     * longer this member's.
     */
    void reset() {
        pauseNanos = 0;
        context.progress().problems.remove(description);
    }
}
