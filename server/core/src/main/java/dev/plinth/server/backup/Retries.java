package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Failures;
import dev.plinth.server.observe.Counter;
import dev.plinth.server.observe.Log;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.util.concurrent.TimeUnit;

/** Repeats a failed step after growing pauses, and logs that without flooding. One thread. */
final class Retries {
    private static final long FIRST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long PAUSE_NANOS_MAX = TimeUnit.SECONDS.toNanos(2);
    private static final long LOG_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** A step. It returns whether it did something. */
    interface Step {
        boolean run() throws IOException;
    }

    private final String work;
    private final Clock clock;
    private final Counter failures;
    private final Log log;

    /** 0 unless the last attempt failed. */
    private long pauseNanos;

    private long failedNanos;
    private long loggedNanos;

    /**
     * @param work what the steps are for, as in "cannot upload changes"
     */
    Retries(String work, Clock clock, Counter failures, Log log) {
        this.work = work;
        this.clock = clock;
        this.failures = failures;
        this.log = log;
    }

    /** Runs the step unless this is a pause. Returns whether it did something. */
    boolean attempt(Step step) {
        if (pauseNanos > 0 && clock.monotonicNanos() - failedNanos < pauseNanos) {
            return false;
        }
        try {
            boolean isDone = step.run();
            if (isDone && pauseNanos > 0) {
                log.info("the backup works again", "work", work);
                pauseNanos = 0;
            }
            return isDone;
        } catch (IOException | RuntimeException | LinkageError e) {
            // Nothing may end the backup: no bug in a library, and no jar that an upgrade removed.
            failures.increment();
            failedNanos = clock.monotonicNanos();
            if (pauseNanos == 0 || failedNanos - loggedNanos >= LOG_NANOS) {
                loggedNanos = failedNanos;
                log.warn(
                        "the backup fails and will try again",
                        "work",
                        work,
                        "error",
                        Failures.text(e));
            }
            pauseNanos = Math.clamp(2 * pauseNanos, FIRST_PAUSE_NANOS, PAUSE_NANOS_MAX);
            return false;
        }
    }
}
