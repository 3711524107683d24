package dev.plinth.lab.kubernetes;

import dev.plinth.client.PlinthClient;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;

/**
 * Hands out leases as a Kubernetes API server does for objects that expire, such as events. Up to
 * 1,000 objects written within a minute share a lease, which lives a minute longer than asked for.
 * Thread-safe.
 */
public final class EventLeases {
    private static final int OBJECTS_MAX = 1000;
    private static final Duration REUSE_TIME_MAX = Duration.ofMinutes(1);

    /** A lease is shared for at most its time to live divided by this number. */
    private static final int REUSE_TTL_DIVISOR = 20;

    private final PlinthClient client;
    private final InstantSource clock;
    private final Duration timeToLive;
    private final Duration reuseTime;
    private long lease;

    /**
     * How many objects share the current lease. It starts at the maximum, so that the first call
     * grants a lease.
     */
    private int objects = OBJECTS_MAX;

    private Instant sharedUntil = Instant.MIN;

    /** The caller closes the client. */
    public EventLeases(PlinthClient client, InstantSource clock, Duration timeToLive) {
        this.client = client;
        this.clock = clock;
        this.timeToLive = timeToLive;
        Duration fractionOfTtl = timeToLive.dividedBy(REUSE_TTL_DIVISOR);
        this.reuseTime =
                fractionOfTtl.compareTo(REUSE_TIME_MAX) < 0 ? fractionOfTtl : REUSE_TIME_MAX;
    }

    /** Returns the lease for one more object. */
    public synchronized long next() {
        Instant now = clock.instant();
        if (objects == OBJECTS_MAX || now.isAfter(sharedUntil)) {
            lease = client.leases().grant(timeToLive.plus(reuseTime)).id();
            sharedUntil = now.plus(reuseTime);
            objects = 0;
        }
        objects++;
        return lease;
    }
}
