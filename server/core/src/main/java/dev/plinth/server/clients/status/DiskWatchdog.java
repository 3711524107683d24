package dev.plinth.server.clients.status;

import org.jspecify.annotations.Nullable;

/**
 * Detects whether the disk of the write-ahead log has stalled. Any thread may call it, and it never
 * blocks.
 */
@FunctionalInterface
public interface DiskWatchdog {
    /** Why the disk counts as stalled; null if it responds in time. */
    @Nullable String complaint();

    /** Returns a watchdog that reports this one's complaint, or else the other one's. */
    default DiskWatchdog or(DiskWatchdog other) {
        return () -> {
            String own = complaint();
            return own != null ? own : other.complaint();
        };
    }
}
