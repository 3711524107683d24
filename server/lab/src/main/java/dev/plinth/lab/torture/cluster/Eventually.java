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
    public static final Duration LIMIT = Duration.ofMinutes(3);

    private static final long RETRY_MILLIS = 250;

    /** One attempt of the check. If a call fails, its error message counts as the complaint. */
    @FunctionalInterface
    public interface Attempt {
        /** Returns what is still wrong; null if nothing is. */
        @Nullable String complaint() throws IOException, InterruptedException;
    }

    private Eventually() {}

    /**
     * Returns null once the attempt has no complaint, or its last complaint when {@link #LIMIT} has
     * passed.
     */
    public static @Nullable String await(Attempt attempt) throws InterruptedException {
        long end = System.nanoTime() + LIMIT.toNanos();
        while (true) {
            String complaint;
            try {
                complaint = attempt.complaint();
            } catch (EtcdException | IOException e) {
                complaint = String.valueOf(e.getMessage());
            }
            if (complaint == null || System.nanoTime() - end > 0) {
                return complaint;
            }
            Thread.sleep(RETRY_MILLIS);
        }
    }
}
