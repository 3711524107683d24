package dev.plinth.lab.torture.traffic;

import dev.plinth.client.EtcdException;
import dev.plinth.client.Lease;
import dev.plinth.lab.torture.history.LeaseLedger;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.random.RandomGenerator;

/**
 * The traffic {@code leases} of a torture round, which also runs beside every other traffic.
 * Clients grant leases with one key each, and renew them, revoke them or let them expire. A {@link
 * LeaseLedger} checks that none ends early. In the end, all keys must be gone.
 */
public final class LeaseTraffic implements Traffic {
    private static final String ROOT = "lease/";
    private static final int TTL_SECONDS_MIN = 2;
    private static final int TTL_SECONDS_MAX = 6;
    private static final long STEP_MILLIS = 20;
    private static final Duration END_LIMIT = Duration.ofSeconds(60);

    /** What the clients do with their leases. */
    public enum Usage {
        /** Each client has several leases, and often revokes one or lets it expire. */
        CHURN(/* leasesPerClient= */ 6, /* renewalsBelow= */ 900, /* revocationsBelow= */ 950),
        /**
         * Each client has one lease, and nearly always renews it. This tests renewals at a leader
         * that is cut off from the others. A client that also granted and revoked leases would soon
         * be stuck there, waiting for a majority.
         */
        STEADY(/* leasesPerClient= */ 1, /* renewalsBelow= */ 999, /* revocationsBelow= */ 999);

        private final int leasesPerClient;

        // A step draws a number below 1,000. Below the first bound it renews a lease, and below the
        // second it revokes one. Otherwise it leaves one to expire.
        private final int renewalsBelow;
        private final int revocationsBelow;

        Usage(int leasesPerClient, int renewalsBelow, int revocationsBelow) {
            this.leasesPerClient = leasesPerClient;
            this.renewalsBelow = renewalsBelow;
            this.revocationsBelow = revocationsBelow;
        }
    }

    private final Usage usage;
    private final TrafficContext context;

    /** The leases that each client still renews, by the client's number. */
    private final Map<Integer, List<Lease>> live = new ConcurrentHashMap<>();

    /** The member through which each lease was granted, by lease ID. */
    private final Map<Long, String> granters = new ConcurrentHashMap<>();

    private final LeaseLedger ledger = new LeaseLedger();

    public LeaseTraffic(TrafficContext context, Usage usage) {
        this.usage = usage;
        this.context = context;
    }

    @Override
    public boolean step(RecordingClient caller) throws InterruptedException {
        List<Lease> own = live.computeIfAbsent(caller.number(), _ -> new ArrayList<>());
        RandomGenerator random = caller.random();
        Thread.sleep(random.nextLong(STEP_MILLIS));
        if (own.size() < usage.leasesPerClient) {
            return grant(caller, own);
        }
        Lease lease = own.get(random.nextInt(own.size()));
        int choice = random.nextInt(1_000);
        try {
            if (choice < usage.renewalsBelow) {
                long sent = caller.now();
                Duration ttl = caller.client().leases().renewOnce(lease.id());
                ledger.acknowledged(lease.id(), caller.member(), sent, ttl);
                caller.moveOn();
                return true;
            }
            own.remove(lease);
            if (choice < usage.revocationsBelow) {
                ledger.revoking(lease.id(), caller.now());
                lease.revoke();
            }
            return true;
        } catch (EtcdException.LeaseNotFound _) {
            own.remove(lease);
            // As in etcd, a deposed leader may not know a lease that its successor has granted. So
            // only the member that has granted the lease is believed.
            if (caller.member().equals(granters.get(lease.id()))) {
                ledger.seenGone(lease.id(), caller.now());
            }
            return true;
        } catch (EtcdException _) {
            caller.failed();
            // Give the lease up in three of four cases, since a later renewal would hide that the
            // cluster has lost the last acknowledged renewal.
            if (random.nextInt(4) > 0) {
                own.remove(lease);
            }
            return false;
        }
    }

    private boolean grant(RecordingClient caller, List<Lease> own) {
        long sent = caller.now();
        Lease lease;
        try {
            int seconds = caller.random().nextInt(TTL_SECONDS_MIN, TTL_SECONDS_MAX + 1);
            lease = caller.client().leases().grant(Duration.ofSeconds(seconds));
        } catch (EtcdException _) {
            caller.failed();
            return false;
        }
        granters.put(lease.id(), caller.member());
        ledger.acknowledged(lease.id(), caller.member(), sent, lease.ttl());
        own.add(lease);
        caller.moveOn();
        return caller.put(keyOf(lease), lease.id());
    }

    /** The key of a lease. It must be gone at the end of the round. */
    static String keyOf(Lease lease) {
        return ROOT + "%016x".formatted(lease.id());
    }

    @Override
    public void settle(RecordingClient caller) throws InterruptedException {
        long limit = caller.now() + END_LIMIT.toNanos();
        while (caller.now() < limit) {
            if (caller.list(ROOT).filter(List::isEmpty).isPresent()) {
                return;
            }
            Thread.sleep(10 * STEP_MILLIS);
        }
        context.broken(
                "leases expire",
                String.format(
                        Locale.ROOT,
                        "there are still keys of leases that nobody has renewed for %d s",
                        END_LIMIT.toSeconds()));
    }

    @Override
    public void check() {
        ledger.check(context.log(), context.violations());
    }
}
