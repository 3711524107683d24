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
    private static final int TTL_MIN = 2;
    private static final int TTL_MAX = 6;
    private static final long STEP_MILLIS = 20;
    private static final Duration END_LIMIT = Duration.ofSeconds(60);

    /** What the clients do with their leases. */
    public enum Usage {
        /** Each client has several leases, and often revokes one or lets it expire. */
        CHURN(6, 900, 950),
        /**
         * One lease, renewed for as long as the member responds. A client that also grants and
         * revokes would soon wait for a majority, and not renew at a leader that is cut off.
         */
        STEADY(1, 999, 999);

        private final int held;

        // Of 1,000 steps, those below the first number renew a lease and those below the second
        // revoke one. The rest leave one to expire.
        private final int renewals;
        private final int revocations;

        Usage(int held, int renewals, int revocations) {
            this.held = held;
            this.renewals = renewals;
            this.revocations = revocations;
        }
    }

    private final Usage usage;
    private final TrafficContext context;
    private final Map<Integer, List<Lease>> live = new ConcurrentHashMap<>();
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
        if (own.size() < usage.held) {
            return grant(caller, own);
        }
        Lease lease = own.get(random.nextInt(own.size()));
        int choice = random.nextInt(1_000);
        try {
            if (choice < usage.renewals) {
                long sent = caller.now();
                Duration ttl = caller.client().leases().renewOnce(lease.id());
                ledger.acknowledged(lease.id(), caller.member(), sent, ttl);
                caller.moveOn();
                return true;
            }
            own.remove(lease);
            if (choice < usage.revocations) {
                ledger.revoking(lease.id(), caller.now());
                lease.revoke();
            }
            return true;
        } catch (EtcdException.LeaseNotFound _) {
            own.remove(lease);
            // As in etcd, a deposed leader may not know a lease that its successor has granted.
            if (caller.member().equals(granters.get(lease.id()))) {
                ledger.seenGone(lease.id(), caller.now());
            }
            return true;
        } catch (EtcdException _) {
            caller.failed();
            // Mostly give the lease up, since a later renewal would hide that the cluster has lost
            // the last acknowledged one.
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
            int seconds = caller.random().nextInt(TTL_MIN, TTL_MAX + 1);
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
