package dev.plinth.server.clients.status;

import org.jspecify.annotations.Nullable;

/**
 * Detects whether the disk of the write-ahead log has stalled. Any thread may call it, and it never
 * blocks.
 */
@FunctionalInterface
public interface DiskWatchdog {
    /** Why the disk counts as stalled; null if it responds in time. */
    @Nullable String stallReason();

    /** Returns a watchdog that reports a stall if this one does, or else if the other one does. */
    default DiskWatchdog or(DiskWatchdog other) {
        return () -> {
            String own = stallReason();
            return own != null ? own : other.stallReason();
        };
    }
}
