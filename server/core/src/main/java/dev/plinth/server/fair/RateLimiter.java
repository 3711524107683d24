package dev.plinth.server.fair;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Enforces the {@link RateLimit}s of one keyspace. Each limit works like a token bucket, so a
 * client that has been quiet may use a second's worth at once. A call waits only until the earlier
 * calls are paid for, and its own size delays the next call. So no call is too large to ever pass.
 * Thread-safe.
 */
public final class RateLimiter {
    /** The result of {@link #admit} for a call that would wait too long. */
    public static final long REFUSED = -1;

    private static final long SECOND = 1_000_000_000;

    /**
     * The longest wait that a bucket can build up. One huge response under a tiny limit must not
     * lock a client out for days.
     */
    private static final long DEBT_NANOS_MAX = 3600 * SECOND;

    private static final int FIRST_SWEEP_SIZE = 64;

    /**
     * A token bucket for calls or for bytes. Instead of tokens, it stores the time at which
     * everything used so far is paid for at the allowed rate.
     */
    private static final class TokenBucket {
        final double nanosPerUnit;
        long paidUntilNanos;

        TokenBucket(double perSecond, long nowNanos) {
            nanosPerUnit = SECOND / perSecond;
            paidUntilNanos = nowNanos - SECOND;
        }

        void use(long amount, long nowNanos) {
            // A negative debt is credit, of which at most one second can be saved up.
            double debt = Math.max(paidUntilNanos - nowNanos, -SECOND) + amount * nanosPerUnit;
            paidUntilNanos = nowNanos + (long) Math.min(debt, DEBT_NANOS_MAX);
        }
    }

    private record BucketPair(TokenBucket calls, TokenBucket bytes) {
        long debtNanos(long nowNanos) {
            return Math.max(calls.paidUntilNanos - nowNanos, bytes.paidUntilNanos - nowNanos);
        }
    }

    /**
     * Identifies the bucket of one limit and one user. The user is empty if all users share the
     * bucket.
     */
    public record BucketKey(RateLimit limit, String user) {}

    private final List<RateLimit> limits;
    private final LongSupplier clock;

    // Guarded by this object's lock.
    private final Map<BucketKey, BucketPair> buckets = new HashMap<>();

    /** When there are this many buckets, the idle ones are removed. */
    private int sweepSize = FIRST_SWEEP_SIZE;

    /**
     * Selects the limits of one keyspace. These are the limits that name it, and the limits for all
     * keyspaces ({@code *}). For the same user and prefix, a limit that names the keyspace wins.
     *
     * @param all the limits of all keyspaces
     * @param clock monotonic nanoseconds
     */
    public RateLimiter(List<RateLimit> all, String keyspace, LongSupplier clock) {
        List<RateLimit> own = new ArrayList<>();
        all.stream().filter(limit -> limit.keyspace().equals(keyspace)).forEach(own::add);
        for (RateLimit limit : all) {
            if (limit.keyspace().equals(RateLimit.EACH)
                    && !containsLimitFor(own, limit.user(), limit.prefix())) {
                own.add(limit);
            }
        }
        this.limits = List.copyOf(own);
        this.clock = clock;
    }

    private static boolean containsLimitFor(
            List<RateLimit> limits, @Nullable String user, @Nullable String prefix) {
        return limits.stream()
                .anyMatch(one ->
                        Objects.equals(one.user(), user) && Objects.equals(one.prefix(), prefix));
    }

    public boolean isEmpty() {
        return limits.isEmpty();
    }

    /**
     * Returns the keys of the buckets that a call is charged to, one for each limit that applies to
     * it.
     *
     * @param hasKeyWithPrefix whether one of the call's keys begins with a prefix
     */
    public List<BucketKey> bucketKeys(String user, Predicate<String> hasKeyWithPrefix) {
        List<BucketKey> bucketKeys = new ArrayList<>();
        for (RateLimit limit : limits) {
            String limitUser = limit.user();
            String prefix = limit.prefix();
            // A limit without a user is shared by all users. A limit for each user ("*") applies
            // unless another one names this user for the same prefix.
            boolean concernsUser =
                    limitUser == null
                            || limitUser.equals(user)
                            || (limitUser.equals(RateLimit.EACH)
                                    && !containsLimitFor(limits, user, prefix));
            if (concernsUser && (prefix == null || hasKeyWithPrefix.test(prefix))) {
                bucketKeys.add(new BucketKey(limit, limitUser == null ? "" : user));
            }
        }
        return bucketKeys;
    }

    /**
     * Counts a call and its request. Returns how many nanoseconds it must wait, or {@link #REFUSED}
     * if that would be more than {@code waitNanosMax}. A refused call does not count.
     */
    public synchronized long admit(List<BucketKey> bucketKeys, long bytes, long waitNanosMax) {
        long now = clock.getAsLong();
        if (buckets.size() >= sweepSize) {
            buckets.values().removeIf(bucket -> bucket.debtNanos(now) <= -SECOND);
            sweepSize = Math.max(FIRST_SWEEP_SIZE, 2 * buckets.size());
        }
        long waitNanos = 0;
        for (BucketKey bucketKey : bucketKeys) {
            waitNanos = Math.max(waitNanos, bucket(bucketKey, now).debtNanos(now));
        }
        if (waitNanos > Math.max(0, waitNanosMax)) {
            return REFUSED;
        }
        for (BucketKey bucketKey : bucketKeys) {
            bucket(bucketKey, now).calls().use(1, now);
        }
        chargeBytes(bucketKeys, bytes);
        return waitNanos;
    }

    /** Counts the bytes of a request or a response. Later calls wait until these are paid for. */
    public synchronized void chargeBytes(List<BucketKey> bucketKeys, long bytes) {
        long now = clock.getAsLong();
        for (BucketKey bucketKey : bucketKeys) {
            bucket(bucketKey, now).bytes().use(bytes, now);
        }
    }

    private BucketPair bucket(BucketKey bucketKey, long now) {
        return buckets.computeIfAbsent(
                bucketKey,
                _ ->
                        new BucketPair(
                                new TokenBucket(bucketKey.limit().callsPerSecond(), now),
                                new TokenBucket(bucketKey.limit().bytesPerSecond(), now)));
    }
}
