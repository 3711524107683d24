package dev.plinth.server.memory;

import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;

/**
 * One store's quotas: one for each part of the {@link MemoryPlan}, and one for the disk.
 * Thread-safe.
 */
public final class StoreQuotas {
    /** The kinds of memory that are limited separately. */
    public enum Kind {
        /** Entries that are not applied yet, or that slow followers need. */
        LOG,
        /** Proposals of other members that wait for the log. */
        FORWARDED,
        /** Changes that are not in the database file yet. */
        WRITE_BUFFER,
        /** Requests and responses. */
        REQUESTS,
        /** Received bytes of requests for which no memory is reserved yet. */
        UNRESERVED,
        /** Requests, watchers and leases together. */
        SHARED,
        /** Leases and their keys. */
        LEASES,
        /** The key index, which is in native memory. */
        INDEX,
        /**
         * Users, roles, alarms and quotas of prefixes, of keyspaces. The main store has its own
         * limit.
         */
        SETTINGS,
        /** Simple tokens of keyspaces. The main store has its own limit. */
        TOKENS,
        /** Open calls of keyspaces. Those of the main store are a part of {@link #SHARED}. */
        CALLS
    }

    private final Map<Kind, MemoryQuota> quotas = new EnumMap<>(Kind.class);
    private volatile DiskQuota disk = DiskQuota.UNLIMITED;

    public StoreQuotas() {
        for (Kind kind : Kind.values()) {
            quotas.put(kind, new MemoryQuota());
        }
    }

    public MemoryQuota of(Kind kind) {
        return Objects.requireNonNull(quotas.get(kind));
    }

    /**
     * Reads the use of each kind again, because a store may free memory without reporting it. Call
     * this regularly.
     */
    public void refresh() {
        quotas.values().forEach(MemoryQuota::refresh);
    }

    public void limitDisk(DiskQuota diskQuota) {
        disk = diskQuota;
    }

    public DiskQuota disk() {
        return disk;
    }
}
