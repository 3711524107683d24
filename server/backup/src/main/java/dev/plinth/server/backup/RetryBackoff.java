package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Failures;
import java.io.IOException;
import java.util.concurrent.TimeUnit;

/**
 * Repeats a failed step of the backup after growing pauses, and logs that without flooding. One
 * thread.
 */
final class RetryBackoff {
    private static final long FIRST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long LOG_NANOS = TimeUnit.MINUTES.toNanos(1);

    /**
     * A keyspace logs less often, because a target that is down fails for all keyspaces at once.
     */
    private static final long KEYSPACE_LOG_NANOS = TimeUnit.HOURS.toNanos(1);

    /** A step. It returns whether it did something. */
    interface Step {
        boolean run() throws IOException;
    }

    private final String work;
    private final long pauseNanosMax;
    private final BackupContext context;

    /** The current pause; 0 unless the work is failing. */
    private long pauseNanos;

    private long failedNanos;
    private long loggedNanos;

    /**
     * @param work what the steps are for, as in "cannot upload changes"
     */
    RetryBackoff(String work, long pauseNanosMax, BackupContext context) {
        this.work = work;
        this.pauseNanosMax = pauseNanosMax;
        this.context = context;
    }

    /**
     * Runs the step, unless the pause after a failure is still under way. Returns whether it did
     * something.
     */
    boolean attempt(Step step) {
        if (pauseNanos > 0 && !context.hasPassed(pauseNanos, failedNanos)) {
            return false;
        }
        try {
            boolean hasWorked = step.run();
            if (hasWorked && pauseNanos > 0) {
                context.log().info("the backup works again", "work", work);
                forget();
            }
            return hasWorked;
        } catch (IOException | RuntimeException | LinkageError e) {
            // Nothing may end the backup, not even a bug in a library or a jar that an upgrade has
            // removed.
            failed(Failures.text(e));
            return false;
        }
    }

    private void failed(String error) {
        context.metrics().failures.increment();
        context.progress().problems.put(work, error);
        failedNanos = context.clock().monotonicNanos();
        long logNanos = context.pace().quiesces() ? KEYSPACE_LOG_NANOS : LOG_NANOS;
        if (pauseNanos == 0 || failedNanos - loggedNanos >= logNanos) {
            loggedNanos = failedNanos;
            context.log().warn("the backup fails and will try again", "work", work, "error", error);
        }
        pauseNanos = Math.min(Math.max(2 * pauseNanos, FIRST_PAUSE_NANOS), pauseNanosMax);
    }

    /**
     * The time until the next attempt; {@link BackupProgress#NEVER} unless the last one has failed.
     */
    long nanosLeft() {
        return pauseNanos == 0 ? BackupProgress.NEVER : context.nanosLeft(pauseNanos, failedNanos);
    }

    /**
     * Ends the pause and clears the reported problem, because the work has succeeded or is no
     * longer this member's.
     */
    void forget() {
        pauseNanos = 0;
        context.progress().problems.remove(work);
    }
}
