package dev.plinth.server.memory;

import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;

/** One store's allowances for the parts of the {@link MemoryPlan}. Any thread. */
public final class MemoryShare {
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
        /** Received bytes of requests that have no memory yet. */
        UNRESERVED,
        /** Requests, watchers and leases together. */
        SHARED,
        LEASES,
        INDEX,
        /** Users, roles, alarms and quotas of prefixes. Limited only in keyspaces. */
        SETTINGS,
        /** Simple tokens. Limited only in keyspaces. */
        TOKENS,
        /** Open calls. Limited only in keyspaces. */
        CALLS
    }

    private final Map<Kind, Allowance> allowances = new EnumMap<>(Kind.class);
    private volatile DiskShare disk = DiskShare.UNLIMITED;

    public MemoryShare() {
        for (Kind kind : Kind.values()) {
            allowances.put(kind, new Allowance());
        }
    }

    public Allowance of(Kind kind) {
        return Objects.requireNonNull(allowances.get(kind));
    }

    /** Notes what the store has given back without saying so. Call this regularly. */
    public void refresh() {
        allowances.values().forEach(Allowance::refresh);
    }

    public void limitDisk(DiskShare share) {
        disk = share;
    }

    public DiskShare disk() {
        return disk;
    }
}
