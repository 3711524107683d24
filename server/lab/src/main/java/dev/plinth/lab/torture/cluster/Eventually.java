package dev.plinth.lab.torture.cluster;

import dev.plinth.client.EtcdException;
import java.io.IOException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Repeats a check of a torture round until it passes, for up to three minutes. It is for conditions
 * that must hold sooner or later, so that a busy machine causes no false violation.
 */
public final class Eventually {
    public static final Duration TIMEOUT = Duration.ofMinutes(3);

    private static final long RETRY_MILLIS = 250;

    /** One attempt of the check. If a call fails, its error message counts as the problem. */
    @FunctionalInterface
    public interface Attempt {
        /** Returns what is still wrong; null if nothing is. */
        @Nullable String findProblem() throws IOException, InterruptedException;
    }

    private Eventually() {}

    /**
     * Returns null once an attempt finds no problem, or the last problem when {@link #TIMEOUT} has
     * passed.
     */
    public static @Nullable String awaitNoProblem(Attempt attempt) throws InterruptedException {
        long end = System.nanoTime() + TIMEOUT.toNanos();
        while (true) {
            String problem;
            try {
                problem = attempt.findProblem();
            } catch (EtcdException | IOException e) {
                problem = String.valueOf(e.getMessage());
            }
            if (problem == null || System.nanoTime() - end > 0) {
                return problem;
            }
            Thread.sleep(RETRY_MILLIS);
        }
    }
}
