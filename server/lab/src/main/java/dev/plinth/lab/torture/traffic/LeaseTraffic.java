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
 * The kind of torture traffic that is named {@code leases}. It also runs beside every other kind.
 * Clients grant leases with one key each, and renew them, revoke them or let them expire. A {@link
 * LeaseLedger} checks that none ends early. In the end, all keys must be gone.
 */
public final class LeaseTraffic implements Traffic {
    private static final String ROOT = "lease/";
    private static final int TTL_SECONDS_MIN = 2;
    private static final int TTL_SECONDS_MAX = 6;
    private static final long STEP_MILLIS = 20;
    private static final Duration EXPIRY_TIMEOUT = Duration.ofSeconds(60);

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
    private final Map<Integer, List<Lease>> leasesByClient = new ConcurrentHashMap<>();

    /** The member through which each lease was granted, by lease ID. */
    private final Map<Long, String> granters = new ConcurrentHashMap<>();

    private final LeaseLedger ledger = new LeaseLedger();

    public LeaseTraffic(TrafficContext context, Usage usage) {
        this.usage = usage;
        this.context = context;
    }

    @Override
    public boolean step(RecordingClient caller) throws InterruptedException {
        List<Lease> ownLeases =
                leasesByClient.computeIfAbsent(caller.number(), _ -> new ArrayList<>());
        RandomGenerator random = caller.random();
        Thread.sleep(random.nextLong(STEP_MILLIS));
        if (ownLeases.size() < usage.leasesPerClient) {
            return grant(caller, ownLeases);
        }
        Lease lease = ownLeases.get(random.nextInt(ownLeases.size()));
        int choice = random.nextInt(1_000);
        try {
            if (choice < usage.renewalsBelow) {
                long sentNanos = caller.now();
                Duration ttl = caller.client().leases().renewOnce(lease.id());
                ledger.recordGrantOrRenewal(lease.id(), caller.member(), sentNanos, ttl);
                caller.switchMember();
                return true;
            }
            ownLeases.remove(lease);
            if (choice < usage.revocationsBelow) {
                ledger.recordRevokeStart(lease.id(), caller.now());
                lease.revoke();
            }
            return true;
        } catch (EtcdException.LeaseNotFound _) {
            ownLeases.remove(lease);
            // As in etcd, a deposed leader may not know a lease that its successor has granted. So
            // only the member that has granted the lease is believed.
            if (caller.member().equals(granters.get(lease.id()))) {
                ledger.recordGone(lease.id(), caller.now());
            }
            return true;
        } catch (EtcdException _) {
            caller.avoidCurrentMember();
            // Stop renewing the lease in three of four cases. If the cluster has lost the last
            // acknowledged renewal, another renewal would hide that.
            if (random.nextInt(4) > 0) {
                ownLeases.remove(lease);
            }
            return false;
        }
    }

    private boolean grant(RecordingClient caller, List<Lease> ownLeases) {
        long sentNanos = caller.now();
        Lease lease;
        try {
            int seconds = caller.random().nextInt(TTL_SECONDS_MIN, TTL_SECONDS_MAX + 1);
            lease = caller.client().leases().grant(Duration.ofSeconds(seconds));
        } catch (EtcdException _) {
            caller.avoidCurrentMember();
            return false;
        }
        granters.put(lease.id(), caller.member());
        ledger.recordGrantOrRenewal(lease.id(), caller.member(), sentNanos, lease.ttl());
        ownLeases.add(lease);
        caller.switchMember();
        return caller.put(keyOf(lease), lease.id());
    }

    /** The key of a lease. It must be gone at the end of the round. */
    static String keyOf(Lease lease) {
        return ROOT + "%016x".formatted(lease.id());
    }

    @Override
    public void settle(RecordingClient caller) throws InterruptedException {
        long deadlineNanos = caller.now() + EXPIRY_TIMEOUT.toNanos();
        while (caller.now() < deadlineNanos) {
            if (caller.list(ROOT).filter(List::isEmpty).isPresent()) {
                return;
            }
            Thread.sleep(10 * STEP_MILLIS);
        }
        context.reportViolation(
                "leases expire",
                String.format(
                        Locale.ROOT,
                        "there are still keys of leases that nobody has renewed for %d s",
                        EXPIRY_TIMEOUT.toSeconds()));
    }

    @Override
    public void check() {
        ledger.check(context.changeLog(), context.violations());
    }
}
