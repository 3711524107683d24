package dev.plinth.server.clients.status;

import org.jspecify.annotations.Nullable;

/** Detects whether the log's disk has stalled. Any thread; never blocks. */
@FunctionalInterface
public interface DiskWatchdog {
    /** Why the disk counts as stalled; null if it responds in time. */
    @Nullable String complaint();

    /** Asks another watchdog if this one has no complaint. */
    default DiskWatchdog or(DiskWatchdog other) {
        return () -> {
            String own = complaint();
            return own != null ? own : other.complaint();
        };
    }
}
