package dev.plinth.mvcc.lease;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;

/**
 * Tracks when each lease is due for its revocation, and for its next checkpoint, which writes its
 * remaining time to the raft log. Empty unless the lessor is primary, that is, on the leader. On a
 * new primary with many leases, it also postpones expiries, so that they do not all come at once.
 * Scheduling a lease takes O(log n). Guarded by the lessor's lock.
 */
final class LeaseSchedule {
    private static final long NANOS_PER_SECOND = 1_000_000_000L;

    /** How many leases may expire per second on a new primary. It postpones the others. */
    private static final int EXPIRIES_PER_SECOND = 750;

    /** With fewer leases, a new primary does not postpone any. */
    private static final int LEASES_TO_SPREAD_MIN = 1000;

    private final LessorOptions options;
    private final LeaseHeap expiries = new LeaseHeap();
    private final LeaseHeap checkpoints = new LeaseHeap();

    LeaseSchedule(LessorOptions options) {
        this.options = options;
    }

    /**
     * Schedules a lease for its expiry time. Call this after {@link Lease#refresh} has changed that
     * time.
     */
    void scheduleExpiry(Lease lease) {
        expiries.set(lease.id, lease.expiryNanos);
    }

    /**
     * Schedules a checkpoint one interval from now, if checkpoints are enabled and the lifetime is
     * longer than the interval.
     */
    void scheduleCheckpoint(Lease lease, long nowNanos) {
        long interval = options.checkpointIntervalNanos();
        if (interval <= 0) {
            return;
        }
        if (lease.lifetimeSeconds() * NANOS_PER_SECOND > interval) {
            checkpoints.set(lease.id, Lease.saturatedAdd(nowNanos, interval));
        }
    }

    void remove(long id) {
        expiries.remove(id);
        checkpoints.remove(id);
    }

    void clear() {
        expiries.clear();
        checkpoints.clear();
    }

    /**
     * Postpones expiries as etcd does, because after a change of leader many leases may expire at
     * the same time. In each <em>window</em> of about a second, the first 750 leases keep their
     * expiry time, and the others are postponed.
     *
     * @param extendNanos the extra time that the new primary has already given to every lease
     */
    void spreadExpiries(Collection<Lease> leases, long extendNanos, long nowNanos) {
        if (leases.size() < LEASES_TO_SPREAD_MIN) {
            return;
        }
        List<Lease> byExpiry = new ArrayList<>(leases);
        byExpiry.sort(
                Comparator.<Lease>comparingLong(lease -> lease.expiryNanos)
                        .thenComparingLong(lease -> lease.id));
        // The bounds of a window are in nanoseconds relative to now.
        long windowStart = byExpiry.getFirst().remainingNanos(nowNanos);
        long windowEnd = Lease.saturatedAdd(windowStart, NANOS_PER_SECOND);
        long leasesInWindow = 0;
        for (Lease lease : byExpiry) {
            long remaining = lease.remainingNanos(nowNanos);
            if (remaining > windowEnd) {
                windowStart = remaining;
                windowEnd = Lease.saturatedAdd(windowStart, NANOS_PER_SECOND);
                leasesInWindow = 1;
                continue;
            }
            leasesInWindow++;
            if (leasesInWindow <= EXPIRIES_PER_SECOND) {
                continue;
            }
            // The n-th lease of a window is due n / 750 s after the window's start.
            long delay =
                    (long) ((double) NANOS_PER_SECOND * leasesInWindow / EXPIRIES_PER_SECOND)
                            - (remaining - windowStart);
            windowEnd = Lease.saturatedAdd(windowStart, delay);
            lease.refresh(nowNanos, Lease.saturatedAdd(delay, extendNanos));
            scheduleExpiry(lease);
            scheduleCheckpoint(lease, nowNanos);
        }
    }

    /** The time until the next lease is due; {@link Long#MAX_VALUE} if none is scheduled. */
    long nanosUntilNextDue(long nowNanos) {
        long due = Math.min(expiries.earliestTime(), checkpoints.earliestTime());
        return due == Long.MAX_VALUE ? due : Math.max(0, due - nowNanos);
    }

    /** Returns the expired leases, the longest overdue first, and marks them as reported. */
    List<Long> takeExpired(Map<Long, Lease> leases, long nowNanos) {
        List<Long> expired = new ArrayList<>();
        while (expiries.earliestTime() <= nowNanos && expired.size() < options.revokesPerRound()) {
            long id = expiries.earliestId();
            expired.add(id);
            Lease lease = leases.get(id);
            if (lease != null) {
                lease.isReportedExpired = true;
            }
            // Schedule a retry, in case the lease is not revoked by then. Its time must be after
            // now, or this loop would find the lease again.
            expiries.set(
                    id, Lease.saturatedAdd(nowNanos, Math.max(1, options.expiredRetryNanos())));
        }
        return expired;
    }

    /**
     * Returns the checkpoints that are due, and notes in each of these leases that its checkpoint
     * was asked for.
     */
    List<LeaseCheckpoint> takeDueCheckpoints(Map<Long, Lease> leases, long nowNanos) {
        List<LeaseCheckpoint> due = new ArrayList<>();
        while (checkpoints.earliestTime() <= nowNanos
                && due.size() < LessorOptions.CHECKPOINTS_PER_ROUND) {
            long id = checkpoints.earliestId();
            checkpoints.remove(id);
            Lease lease = leases.get(id);
            if (lease == null || lease.isExpired(nowNanos)) {
                continue;
            }
            // Schedule the next checkpoint now, although applying this one does so too. This one
            // may never be applied, if the lease was just renewed or the proposal gets lost.
            scheduleCheckpoint(lease, nowNanos);
            long remaining = Math.ceilDiv(lease.remainingNanos(nowNanos), NANOS_PER_SECOND);
            if (remaining < lease.ttlSeconds) {
                lease.checkpointRequestedNanos = nowNanos;
                due.add(new LeaseCheckpoint(id, remaining));
            }
        }
        return due;
    }
}
