package dev.plinth.server.clients.status;

import dev.plinth.server.clients.call.OtherStores;
import dev.plinth.server.replication.member.DiskStatus;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Detects whether the disk of the write-ahead log has stalled. Any thread may call it, and it never
 * blocks.
 */
@FunctionalInterface
public interface DiskWatchdog {
    /** Why the disk counts as stalled; null if it responds in time. */
    @Nullable String stallReason();

    /**
     * Whether the disk has stalled, unless the stores that have noticed it hide that from clients.
     */
    default boolean stopsWrites() {
        return stallReason() != null;
    }

    /**
     * Whether clients should avoid a store because of the disk. A store whose entries wait for the
     * disk knows whether it can go on. An idle one has to rely on what the others have seen.
     */
    default boolean stopsWritesOf(DiskStatus store) {
        return store.isBlocked() || (!store.isHidden() && stopsWrites());
    }

    /** Returns a watchdog that reports a stall if this one does, or else if other stores do. */
    default DiskWatchdog or(Supplier<OtherStores.Logs> others) {
        DiskWatchdog own = this;
        return new DiskWatchdog() {
            @Override
            public @Nullable String stallReason() {
                String reason = own.stallReason();
                return reason != null ? reason : others.get().stallReason();
            }

            @Override
            public boolean stopsWrites() {
                return own.stopsWrites() || others.get().stopsWrites();
            }
        };
    }
}
