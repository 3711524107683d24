package dev.plinth.mvcc.lease;

import dev.plinth.mvcc.codec.ByteKey;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A lease in the {@link Lessor}'s memory: its lifetime, its expiry and its attached keys. Only the
 * leader's lessor, the <em>primary</em> one, lets leases expire. Guarded by the lessor's lock,
 * except that anyone may read the volatile fields.
 */
final class Lease {
    static final long NEVER = Long.MAX_VALUE;
    private static final long NANOS_PER_SECOND = 1_000_000_000L;

    final long id;

    /** The lifetime that the log entry has asked for. The database has this on every member. */
    final long storedTtlSeconds;

    /** The lifetime on this member, whose election timeout may demand a longer one. */
    final long ttlSeconds;

    /**
     * Remaining lifetime according to the last <em>checkpoint</em>, a raft entry that records it
     * for the next leader; 0 means the full lifetime.
     */
    long remainingTtlSeconds;

    /** When the primary asked for a checkpoint that is not applied yet; {@link #NEVER} if none. */
    long checkpointRequestedNanos = NEVER;

    /** When the lease expires; {@link #NEVER} on members that are not primary. */
    volatile long expiryNanos = NEVER;

    /** Whether this primary has asked for the revocation, which nothing can take back. */
    boolean isReportedExpired;

    final Set<ByteKey> keys = new HashSet<>();

    /** The number of {@link #keys}. */
    volatile int keyCount;

    /** The total length of the {@link #keys}. */
    volatile long keyBytes;

    /**
     * Remembers the last user whose permissions for the keys were checked; null before the first
     * check.
     */
    @Nullable LeaseAccessCache accessCache;

    /** Callbacks to run when the lease is gone or this member is no longer primary. */
    List<Runnable> waiters = new ArrayList<>(0);

    Lease(long id, long storedTtlSeconds, long minTtlSeconds, long remainingTtlSeconds) {
        this.id = id;
        this.storedTtlSeconds = storedTtlSeconds;
        this.ttlSeconds = Math.max(storedTtlSeconds, minTtlSeconds);
        this.remainingTtlSeconds = remainingTtlSeconds;
    }

    /**
     * Updates the count and size after a change of {@link #keys}. {@code addedBytes} is negative
     * for a removed key.
     */
    void keysChanged(int addedBytes) {
        long sum = keyBytes + addedBytes;
        keyBytes = sum;
        keyCount = keys.size();
    }

    /** The lifetime that starts again after a renewal or on a new primary. */
    long lifetimeSeconds() {
        return remainingTtlSeconds > 0 ? remainingTtlSeconds : ttlSeconds;
    }

    /** Starts the lifetime again, and adds {@code extendNanos} to it. */
    void refresh(long nowNanos, long extendNanos) {
        expiryNanos =
                saturatedAdd(
                        saturatedAdd(nowNanos, lifetimeSeconds() * NANOS_PER_SECOND), extendNanos);
    }

    /**
     * Whether a checkpoint, applied or only proposed, would give the lease less than its full
     * lifetime on a new primary.
     */
    boolean isCheckpointed() {
        return remainingTtlSeconds > 0 || checkpointRequestedNanos != NEVER;
    }

    boolean isExpired(long nowNanos) {
        return expiryNanos <= nowNanos;
    }

    long remainingNanos(long nowNanos) {
        return expiryNanos == NEVER ? NEVER : expiryNanos - nowNanos;
    }

    /**
     * The whole seconds until the expiry; the granted lifetime if this lessor is not primary. Needs
     * no lock.
     */
    long remainingSeconds(long nowNanos) {
        long expiry = expiryNanos;
        return expiry == NEVER ? ttlSeconds : (expiry - nowNanos) / NANOS_PER_SECOND;
    }

    /** Adds a duration to a time. Returns {@link #NEVER} if the sum overflows. */
    static long saturatedAdd(long nanos, long durationNanos) {
        long sum = nanos + durationNanos;
        return durationNanos > 0 && sum < nanos ? NEVER : sum;
    }
}
