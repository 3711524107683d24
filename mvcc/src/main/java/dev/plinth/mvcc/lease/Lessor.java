package dev.plinth.mvcc.lease;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.WriteView;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.codec.ByteKey;
import dev.plinth.mvcc.codec.Bytes;
import dev.plinth.mvcc.codec.LeaseRecord;
import dev.plinth.mvcc.error.MvccException.Reason;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Manages leases: their lifetimes, the keys attached to them, and which leases are due to be
 * revoked or checkpointed. A <em>checkpoint</em> records the remaining lifetime in the raft log,
 * for the next leader. The lessor also tracks which keys of a lease still need a user's permission
 * check ({@link #keysToCheck}).
 *
 * <p>{@link #grant}, {@link #revoke} and {@link #checkpoint} are effects of raft entries. They run
 * in the apply loop and are deterministic; time only affects the local expiry times. Leases only
 * expire on the <em>primary</em> lessor, which is the leader's. Any thread may call the other
 * methods. All times are monotonic nanoseconds passed in by the caller, and never negative.
 *
 * <p>A lessor is primary for one raft term. The apply loop calls {@link #promote}, and the raft
 * loop calls {@link #demote}, so a term's demotion may arrive before its promotion. {@link
 * #promote} then does nothing. Otherwise the lessor would stay primary after its member lost the
 * leadership, and expire leases that are being renewed elsewhere.
 *
 * <p>There is one lock. Copying a lease's keys, a promotion and a demotion may hold it for long. So
 * an event loop only uses {@link #tryRenew}, {@link #needsNoCheck} and the methods that take no
 * lock. Sorting and the callbacks for waiting renewals run outside the lock.
 */
public final class Lessor {
    private static final long NOT_PRIMARY = 0;

    /**
     * The estimated heap for a lease, with its set of keys and its places in the queues of a
     * primary.
     */
    public static final long LEASE_BYTES = 400;

    /**
     * The estimated heap for an attached key besides its bytes: its wrapper object, and entries in
     * two maps.
     */
    public static final long KEY_BYTES = 128;

    /**
     * How long an event loop waits for the lock. That is far longer than a renewal or the
     * attachment of a key holds the lock.
     */
    private static final long SHORT_WAIT_NANOS = 200_000;

    private final LessorOptions options;
    private final ReentrantLock lock = new ReentrantLock();
    private final AttachedKeys attachedKeys = new AttachedKeys();
    private final LeaseSchedule schedule;

    /** The estimated heap for all leases and their keys. Written with the lock held. */
    private volatile long heapBytes;

    /** The leases by ID. Changed with the lock held, and also read without it. */
    private volatile Map<Long, Lease> leases = new ConcurrentHashMap<>();

    /** Whether {@link #tryLockBriefly} failed the last time. This is only a hint. */
    private volatile boolean didLastLockAttemptFail;

    private Backend backend;
    private volatile BooleanSupplier persistsCheckpoints;

    /** The term in which leases expire on this member; {@link #NOT_PRIMARY} if there is none. */
    private volatile long primaryTerm = NOT_PRIMARY;

    /**
     * Until this time, the previous leader may renew leases without knowing that it was deposed.
     */
    private long oldLeaderRenewsUntilNanos;

    /** This member no longer leads this term or any earlier one. */
    private long lastEndedTerm;

    private Lessor(Backend backend, LessorOptions options) {
        this.backend = backend;
        this.options = options;
        this.schedule = new LeaseSchedule(options);
        this.persistsCheckpoints = options.persistsCheckpoints();
    }

    /** Reads the leases of a database. The store attaches their keys when it opens. */
    public static Lessor recover(Backend backend, LessorOptions options) {
        Lessor lessor = new Lessor(backend, options);
        lessor.recover(backend);
        return lessor;
    }

    /**
     * Replaces all leases with those of another database, before the store switches to it. This
     * lessor is not primary afterwards.
     */
    public void recover(Backend newBackend) {
        List<Runnable> callbacks;
        lock.lock();
        try {
            callbacks = stopBeingPrimary();
            // Fill a new map, so that readers without the lock never miss a lease that is in both
            // databases.
            Map<Long, Lease> recovered = new ConcurrentHashMap<>();
            attachedKeys.clear();
            backend = newBackend;
            newBackend.forEach(
                    SchemaBucket.LEASE,
                    (key, value) -> {
                        LeaseRecord stored = LeaseRecord.decode(value);
                        recovered.put(
                                stored.id(),
                                new Lease(
                                        stored.id(),
                                        stored.ttlSeconds(),
                                        options.minTtlSeconds(),
                                        stored.remainingTtlSeconds()));
                    });
            leases = recovered;
            heapBytes = leases.size() * LEASE_BYTES;
        } finally {
            lock.unlock();
        }
        callbacks.forEach(Runnable::run);
    }

    /** The shortest lifetime of a lease on this member, in seconds. */
    public long minTtlSeconds() {
        return options.minTtlSeconds();
    }

    /**
     * Grants a lease. The database gets the requested lifetime, which is the same on all members.
     *
     * @return the granted lifetime in seconds, which may be longer than requested
     * @throws dev.plinth.mvcc.error.MvccException if the ID is 0 ("not found", as in etcd), the
     *     lifetime is too large, or the lease exists
     */
    public long grant(long id, long ttlSeconds, long nowNanos) {
        if (id == 0) {
            throw Reason.LEASE_NOT_FOUND.exception();
        }
        if (ttlSeconds > LessorOptions.MAX_TTL_SECONDS) {
            throw Reason.LEASE_TTL_TOO_LARGE.exception();
        }
        lock.lock();
        try {
            if (leases.containsKey(id)) {
                throw Reason.LEASE_EXISTS.exception();
            }
            Lease lease =
                    new Lease(
                            id,
                            Math.max(1, ttlSeconds),
                            options.minTtlSeconds(),
                            /* remainingTtlSeconds= */ 0);
            leases.put(id, lease);
            addHeapBytes(LEASE_BYTES);
            if (primaryTerm != NOT_PRIMARY) {
                lease.refresh(nowNanos, /* extendNanos= */ 0);
                schedule.scheduleExpiry(lease);
                schedule.scheduleCheckpoint(lease, nowNanos);
            }
            persist(lease);
            return lease.ttlSeconds;
        } finally {
            lock.unlock();
        }
    }

    /**
     * Ends a lease and deletes its keys.
     *
     * @param deleteKeys deletes the keys from the store, in the given order and in one write
     *     transaction
     * @throws dev.plinth.mvcc.error.MvccException not found
     */
    public void revoke(long id, Consumer<List<byte[]>> deleteKeys) {
        ByteKey[] attached;
        lock.lock();
        try {
            attached = copyKeys(require(id));
        } finally {
            lock.unlock();
        }
        List<byte[]> keys = sorted(attached);
        // Take the backend's apply lock, so that the deletions of the lease's record and of its
        // keys reach the database file together.
        backend.beginMaintenance();
        try {
            // The order determines the sub-revisions, which must be the same on all members.
            deleteKeys.accept(keys);
            backend.delete(SchemaBucket.LEASE, Bytes.ofLong(id));
        } finally {
            backend.endMaintenance();
        }
        List<Runnable> callbacks = List.of();
        lock.lock();
        try {
            Lease lease = leases.remove(id);
            schedule.remove(id);
            if (lease != null) {
                if (!lease.keys.isEmpty()) {
                    throw new IllegalStateException(
                            String.format(
                                    Locale.ROOT,
                                    "lease %x was revoked but %d of its keys remain",
                                    id,
                                    lease.keys.size()));
                }
                callbacks = lease.waiters;
                addHeapBytes(-LEASE_BYTES);
            }
        } finally {
            lock.unlock();
        }
        callbacks.forEach(Runnable::run);
    }

    /** An estimate of the heap that the leases and their keys take. Takes no lock. */
    public long heapBytes() {
        return heapBytes;
    }

    private void addHeapBytes(long bytes) {
        // Not atomic, but the caller holds the lock.
        long sum = heapBytes + bytes;
        heapBytes = sum;
    }

    /**
     * @deprecated use {@link #revoke(long, Consumer)}
     */
    @Deprecated(since = "0.2.0")
    public void revoke(long id, KeyValueStore store) {
        revoke(
                id,
                keys -> {
                    try (WriteView txn = store.write()) {
                        keys.forEach(key -> txn.deleteRange(key, /* end= */ null));
                        txn.end();
                    }
                });
    }

    /** Records remaining lifetimes. Ignores unknown leases. */
    public void checkpoint(List<LeaseCheckpoint> remaining, long nowNanos) {
        boolean persists = persistsCheckpoints.getAsBoolean();
        lock.lock();
        try {
            for (LeaseCheckpoint checkpoint : remaining) {
                Lease lease = leases.get(checkpoint.id());
                if (lease == null) {
                    continue;
                }
                lease.remainingTtlSeconds = checkpoint.remainingTtlSeconds();
                // Decide whether the periodic checkpoint that round() has asked for is still
                // pending. If the remaining time is above 0, this is that checkpoint. If it is 0,
                // this one comes from a renewal. The periodic one may then still be on its way,
                // unless it was requested so long ago that it counts as lost.
                if (lease.remainingTtlSeconds > 0
                        || lease.checkpointRequestedNanos
                                <= nowNanos - options.expiredRetryNanos()) {
                    lease.checkpointRequestedNanos = Lease.NEVER;
                }
                if (persists) {
                    persist(lease);
                }
                if (primaryTerm != NOT_PRIMARY) {
                    schedule.scheduleCheckpoint(lease, nowNanos);
                }
            }
        } finally {
            lock.unlock();
        }
    }

    /**
     * @deprecated use {@link LessorOptions#persistsCheckpoints}
     */
    @Deprecated(since = "0.2.0")
    public void persistCheckpoints(boolean persist) {
        persistsCheckpoints = () -> persist;
    }

    private void persist(Lease lease) {
        LeaseRecord stored =
                new LeaseRecord(lease.id, lease.storedTtlSeconds, lease.remainingTtlSeconds);
        backend.beginMaintenance();
        try {
            backend.put(SchemaBucket.LEASE, Bytes.ofLong(lease.id), stored.encode());
        } finally {
            backend.endMaintenance();
        }
    }

    private Lease require(long id) {
        Lease lease = leases.get(id);
        if (lease == null) {
            throw Reason.LEASE_NOT_FOUND.exception();
        }
        return lease;
    }

    // --- keys, for the store ---

    /** Attaches a key to an existing lease. Do not change the array afterwards. */
    public void attach(long id, byte[] key) {
        lock.lock();
        try {
            if (attachedKeys.attach(require(id), key)) {
                addHeapBytes(KEY_BYTES + key.length);
            }
        } finally {
            lock.unlock();
        }
    }

    /**
     * Like {@link #attach}, but ignores an unknown lease. A key in the database may name a lease
     * that no longer exists.
     */
    public void attachRestored(long id, byte[] key) {
        if (exists(id)) {
            attach(id, key);
        }
    }

    /** Detaches a key. Does nothing if it is not attached to that lease. */
    public void detach(long id, byte[] key) {
        lock.lock();
        try {
            Lease lease = leases.get(id);
            if (lease != null && attachedKeys.detach(lease, key)) {
                addHeapBytes(-KEY_BYTES - key.length);
            }
        } finally {
            lock.unlock();
        }
    }

    /** Whether any key is attached to a lease. */
    public boolean hasKeys() {
        lock.lock();
        try {
            return !attachedKeys.isEmpty();
        } finally {
            lock.unlock();
        }
    }

    /** The lease that a key is attached to; 0 if there is none. */
    public long leaseOf(byte[] key) {
        lock.lock();
        try {
            return attachedKeys.leaseOf(key);
        } finally {
            lock.unlock();
        }
    }

    // --- renewal ---

    /** The result of a renewal. */
    public sealed interface Renewal {
        /** Renewed for this many seconds. */
        record Renewed(long ttlSeconds) implements Renewal {}

        /**
         * The lease has expired and is being revoked. Ask again when the {@code retryCallback} that
         * was passed with the renewal runs. It runs once, on another thread, when the lease is gone
         * or this member is no longer primary.
         */
        record Expired() implements Renewal {}

        /**
         * An earlier checkpoint has recorded a shorter lifetime. Before the renewal, the caller
         * must propose this checkpoint, which restores the full lifetime. Once it is applied, ask
         * again.
         */
        record NeedsCheckpoint(LeaseCheckpoint checkpoint) implements Renewal {}
    }

    /**
     * Renews a lease. Only works on the primary.
     *
     * @param retryCallback runs when it is time to ask again, but only if the result is {@link
     *     Renewal.Expired}
     * @throws dev.plinth.mvcc.error.MvccException not found, or not primary
     */
    public Renewal renew(long id, long nowNanos, Runnable retryCallback) {
        lock.lock();
        try {
            return renewLocked(id, nowNanos, retryCallback);
        } finally {
            lock.unlock();
        }
    }

    /** Like {@link #renew}, but does nothing and returns null if that would have to wait long. */
    public @Nullable Renewal tryRenew(long id, long nowNanos, Runnable retryCallback) {
        if (!tryLockBriefly()) {
            return null;
        }
        try {
            return renewLocked(id, nowNanos, retryCallback);
        } finally {
            lock.unlock();
        }
    }

    private Renewal renewLocked(long id, long nowNanos, Runnable retryCallback) {
        if (primaryTerm == NOT_PRIMARY) {
            throw Reason.NOT_PRIMARY_LESSOR.exception();
        }
        Lease lease = require(id);
        // Check the flag too. While we waited for the lock, round() may have run with a later time
        // than nowNanos, and reported the lease as expired.
        if (lease.isReportedExpired || lease.isExpired(nowNanos)) {
            lease.waiters.add(retryCallback);
            return new Renewal.Expired();
        }
        if (lease.isCheckpointed() && options.checkpointIntervalNanos() > 0) {
            return new Renewal.NeedsCheckpoint(
                    new LeaseCheckpoint(id, /* remainingTtlSeconds= */ 0));
        }
        // Do not end the lease earlier than a renewal by the previous leader may have promised.
        lease.refresh(Math.max(nowNanos, oldLeaderRenewsUntilNanos), /* extendNanos= */ 0);
        schedule.scheduleExpiry(lease);
        return new Renewal.Renewed(lease.ttlSeconds);
    }

    /**
     * Tries to take the lock with a short wait, and returns whether it got it. After a failed
     * attempt, callers do not wait until one of them gets the lock again. Otherwise the short waits
     * would add up while another thread holds the lock for long.
     */
    private boolean tryLockBriefly() {
        boolean hadFailedBefore = didLastLockAttemptFail;
        boolean isLocked;
        try {
            isLocked =
                    lock.tryLock()
                            || (!hadFailedBefore
                                    && lock.tryLock(SHORT_WAIT_NANOS, TimeUnit.NANOSECONDS));
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return false;
        }
        // Write the volatile field only if its value changes.
        if (hadFailedBefore == isLocked) {
            didLastLockAttemptFail = !isLocked;
        }
        return isLocked;
    }

    /** Whether the lease exists on this member. Takes no lock. */
    public boolean exists(long id) {
        return leases.containsKey(id);
    }

    /**
     * Returns a lease's lifetime and, if asked, its keys; null if the lease does not exist. Takes
     * the lock only for the keys.
     */
    public @Nullable LeaseTimeToLive timeToLive(long id, boolean withKeys, long nowNanos) {
        if (!withKeys) {
            Lease lease = leases.get(id);
            return lease == null
                    ? null
                    : new LeaseTimeToLive(
                            lease.ttlSeconds, lease.remainingSeconds(nowNanos), List.of());
        }
        long granted;
        long remaining;
        ByteKey[] keys;
        lock.lock();
        try {
            Lease lease = leases.get(id);
            if (lease == null) {
                return null;
            }
            granted = lease.ttlSeconds;
            remaining = lease.remainingSeconds(nowNanos);
            keys = copyKeys(lease);
        } finally {
            lock.unlock();
        }
        return new LeaseTimeToLive(granted, remaining, sorted(keys));
    }

    /** All leases, those that expire soonest first. */
    public List<Long> leases() {
        record Due(long id, long nanos) {}
        List<Due> all = new ArrayList<>();
        lock.lock();
        try {
            leases.values().forEach(lease -> all.add(new Due(lease.id, lease.expiryNanos)));
        } finally {
            lock.unlock();
        }
        all.sort(Comparator.comparingLong(Due::nanos));
        return all.stream().map(Due::id).toList();
    }

    /** The number of leases. Takes no lock. */
    public int leaseCount() {
        return leases.size();
    }

    /**
     * The size of a lease's keys.
     *
     * @param count how many there are
     * @param bytes the sum of their lengths
     */
    public record KeysSize(int count, long bytes) {}

    /**
     * The number and size of a lease's keys. Takes no lock, so one figure may include a key that
     * the other does not. An unknown lease has no keys.
     */
    public KeysSize keysSize(long id) {
        Lease lease = leases.get(id);
        return lease == null ? new KeysSize(0, 0) : new KeysSize(lease.keyCount, lease.keyBytes);
    }

    /** Keys of a lease in ascending order; empty if the lease does not exist. */
    public List<byte[]> keysOf(long id) {
        ByteKey[] keys;
        lock.lock();
        try {
            Lease lease = leases.get(id);
            if (lease == null) {
                return List.of();
            }
            keys = copyKeys(lease);
        } finally {
            lock.unlock();
        }
        return sorted(keys);
    }

    /**
     * Finds the keys of a lease for which a user has not passed the permission check yet; none if
     * the lease does not exist.
     *
     * @param who identifies the user together with their permissions. It is the key of a cache, so
     *     it must change when the permissions change
     */
    public KeysToCheck keysToCheck(long id, Object who) {
        lock.lock();
        try {
            Lease lease = leases.get(id);
            if (lease == null) {
                return new KeysToCheck(List.of(), new LeaseAccessCache());
            }
            LeaseAccessCache accessCache = lease.accessCache;
            if (accessCache == null) {
                accessCache = new LeaseAccessCache();
                lease.accessCache = accessCache;
            }
            return new KeysToCheck(
                    accessCache.uncheckedKeys(who, lease.keys).map(ByteKey::bytes).toList(),
                    accessCache);
        } finally {
            lock.unlock();
        }
    }

    /**
     * True only if {@link #keysToCheck} would find none. Returns false rather than wait long for
     * the lock.
     */
    public boolean needsNoCheck(long id, Object who) {
        Lease lease = leases.get(id);
        if (lease == null || lease.keyCount == 0) {
            return true;
        }
        if (!tryLockBriefly()) {
            return false;
        }
        try {
            return lease.accessCache != null && lease.accessCache.isFullyCheckedFor(who);
        } finally {
            lock.unlock();
        }
    }

    /** Remembers that {@code who} passed the check of these keys. */
    public void passed(Object who, KeysToCheck checked) {
        lock.lock();
        try {
            checked.accessCache.recordPassedCheck(who, checked.attachmentCount);
        } finally {
            lock.unlock();
        }
    }

    private static ByteKey[] copyKeys(Lease lease) {
        return lease.keys.toArray(ByteKey[]::new);
    }

    private static List<byte[]> sorted(ByteKey[] keys) {
        Arrays.sort(keys);
        return Arrays.stream(keys).map(ByteKey::bytes).toList();
    }

    // --- leadership ---

    /**
     * Makes this lessor primary, because its member leads the term. All leases get their full
     * lifetime (or the one from the last checkpoint) plus {@code extendNanos}. A renewal during
     * that extra time does not move a lease's expiry earlier.
     *
     * <p>Does nothing if {@link #demote} has already ended that term. A second call in the same
     * term does nothing either: it would make expired leases renewable again, although their
     * revocation may already be proposed.
     */
    public void promote(long term, long extendNanos, long nowNanos) {
        lock.lock();
        try {
            if (term <= lastEndedTerm || term == primaryTerm) {
                return;
            }
            primaryTerm = term;
            oldLeaderRenewsUntilNanos = Lease.saturatedAdd(nowNanos, extendNanos);
            for (Lease lease : leases.values()) {
                lease.isReportedExpired = false;
                lease.refresh(nowNanos, extendNanos);
                schedule.scheduleExpiry(lease);
                schedule.scheduleCheckpoint(lease, nowNanos);
            }
            schedule.spreadExpiries(leases.values(), extendNanos, nowNanos);
        } finally {
            lock.unlock();
        }
    }

    /**
     * @deprecated use {@link #promote(long, long, long)}, which cannot overtake a demotion
     */
    @Deprecated(since = "0.2.0")
    public void promote(long extendNanos, long nowNanos) {
        promote(lastTerm() + 1, extendNanos, nowNanos);
    }

    /**
     * Notes that this member no longer leads the term or any earlier one. Unless it is already
     * primary in a later term, leases no longer expire here, and waiting renewals get their
     * callback.
     */
    public void demote(long term) {
        List<Runnable> callbacks = List.of();
        lock.lock();
        try {
            lastEndedTerm = Math.max(lastEndedTerm, term);
            if (primaryTerm <= lastEndedTerm) {
                callbacks = stopBeingPrimary();
            }
        } finally {
            lock.unlock();
        }
        callbacks.forEach(Runnable::run);
    }

    /**
     * @deprecated use {@link #demote(long)}
     */
    @Deprecated(since = "0.2.0")
    public void demote() {
        demote(lastTerm());
    }

    private long lastTerm() {
        lock.lock();
        try {
            return Math.max(primaryTerm, lastEndedTerm);
        } finally {
            lock.unlock();
        }
    }

    /**
     * Stops all expiry. Returns the callbacks of waiting renewals, which the caller must run after
     * it has released the lock.
     */
    private List<Runnable> stopBeingPrimary() {
        primaryTerm = NOT_PRIMARY;
        schedule.clear();
        List<Runnable> callbacks = new ArrayList<>();
        for (Lease lease : leases.values()) {
            lease.expiryNanos = Lease.NEVER;
            lease.isReportedExpired = false;
            lease.checkpointRequestedNanos = Lease.NEVER;
            callbacks.addAll(lease.waiters);
            lease.waiters = new ArrayList<>(0);
        }
        return callbacks;
    }

    /** Whether leases expire on this member. Takes no lock. */
    public boolean isPrimary() {
        return primaryTerm != NOT_PRIMARY;
    }

    // --- expiry ---

    /**
     * Returns the leases that need to be revoked or checkpointed; none if this lessor is not
     * primary. The server calls this every 500 ms. Before proposing any of this, it must confirm
     * its leadership. Otherwise, a deposed leader could revoke leases that the new one has renewed.
     */
    public LeaseWork round(long nowNanos) {
        lock.lock();
        try {
            if (primaryTerm == NOT_PRIMARY) {
                return LeaseWork.NONE;
            }
            List<Long> expired = schedule.takeExpired(leases, nowNanos);
            List<LeaseCheckpoint> due = schedule.takeDueCheckpoints(leases, nowNanos);
            return expired.isEmpty() && due.isEmpty()
                    ? LeaseWork.NONE
                    : new LeaseWork(primaryTerm, expired, due);
        } finally {
            lock.unlock();
        }
    }

    /**
     * How long {@link #round} has nothing to do, unless an entry is applied; {@link Long#MAX_VALUE}
     * if no lease is scheduled.
     */
    public long idleNanos(long nowNanos) {
        lock.lock();
        try {
            return schedule.nanosUntilNextDue(nowNanos);
        } finally {
            lock.unlock();
        }
    }
}
