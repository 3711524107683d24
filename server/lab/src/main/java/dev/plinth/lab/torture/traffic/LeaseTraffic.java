package dev.plinth.lab.torture.traffic;

import dev.plinth.client.EtcdException;
import dev.plinth.client.Lease;
import dev.plinth.lab.torture.history.ChangeLog;
import dev.plinth.lab.torture.history.KeyVersion;
import dev.plinth.lab.torture.history.Violation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.random.RandomGenerator;

/**
 * Clients grant leases with one key each, and renew them, revoke them or let them expire. A key
 * must not disappear before the time that its last answered renewal allows, counted from when the
 * client sent that renewal. In the end, all keys must be gone. A step returns whether its calls
 * were answered.
 */
final class LeaseTraffic implements Traffic {
    private static final String ROOT = "lease/";
    private static final String NOT_EARLY = "a lease never expires early";
    private static final int LIVE_MAX = 6;
    private static final int TTL_MIN = 2;
    private static final int TTL_MAX = 6;
    private static final long STEP_MILLIS = 20;
    private static final Duration END_LIMIT = Duration.ofSeconds(60);

    private final TrafficContext stage;
    private final Map<Integer, List<Life>> live = new ConcurrentHashMap<>();
    private final Map<String, Life> byKey = new ConcurrentHashMap<>();

    /** What a client knows about its lease. */
    private static final class Life {
        final Lease lease;
        final String key;

        /**
         * Before this time the lease must not expire, in nanoseconds since the start of the round.
         */
        volatile long livesUntil;

        volatile boolean isRevoked;

        Life(Lease lease, String key, long livesUntil) {
            this.lease = lease;
            this.key = key;
            this.livesUntil = livesUntil;
        }
    }

    LeaseTraffic(TrafficContext stage) {
        this.stage = stage;
    }

    @Override
    public boolean step(RecordingClient caller) throws InterruptedException {
        List<Life> own = live.computeIfAbsent(caller.number(), _ -> new ArrayList<>());
        RandomGenerator random = caller.random();
        Thread.sleep(random.nextLong(STEP_MILLIS));
        if (own.size() < LIVE_MAX) {
            return grant(caller, own);
        }
        Life one = own.get(random.nextInt(own.size()));
        int choice = random.nextInt(100);
        if (choice < 90) {
            return renew(caller, one, own);
        }
        own.remove(one);
        // Of the leases that are given up, half are revoked and half expire.
        return choice >= 95 || revoke(one);
    }

    private boolean grant(RecordingClient caller, List<Life> own) {
        long begin = caller.now();
        Lease lease;
        try {
            int seconds = caller.random().nextInt(TTL_MIN, TTL_MAX + 1);
            lease = caller.client().leases().grant(Duration.ofSeconds(seconds));
        } catch (EtcdException _) {
            return false;
        }
        String key = ROOT + "%016x".formatted(lease.id());
        Life life = new Life(lease, key, begin + lease.ttl().toNanos());
        byKey.put(key, life);
        own.add(life);
        return caller.put(key, lease.id());
    }

    private boolean renew(RecordingClient caller, Life life, List<Life> own) {
        long begin = caller.now();
        try {
            Duration ttl = caller.client().leases().renewOnce(life.lease.id());
            life.livesUntil = Math.max(life.livesUntil, begin + ttl.toNanos());
            return true;
        } catch (EtcdException.LeaseNotFound _) {
            own.remove(life);
            if (caller.now() < life.livesUntil) {
                stage.broken(
                        NOT_EARLY,
                        String.format(
                                Locale.ROOT,
                                "%s was not found at %.3f s; it should have lived until %.3f s",
                                life.key,
                                caller.now() / 1e9,
                                life.livesUntil / 1e9));
            }
            return true;
        } catch (EtcdException _) {
            return false;
        }
    }

    private static boolean revoke(Life life) {
        life.isRevoked = true;
        try {
            life.lease.revoke();
            return true;
        } catch (EtcdException.LeaseNotFound _) {
            return true;
        } catch (EtcdException _) {
            return false;
        }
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
        stage.broken(
                "leases expire",
                String.format(
                        Locale.ROOT,
                        "there are still keys of leases that nobody has renewed for %d s",
                        END_LIMIT.toSeconds()));
    }

    @Override
    public void check() {
        ChangeLog log = stage.log();
        for (long revision = ChangeLog.FIRST_REVISION + 1; revision <= log.last(); revision++) {
            for (KeyVersion item : log.at(revision)) {
                Life life = byKey.get(item.key());
                long reported = log.reportedAt(revision);
                if (life != null
                        && !item.exists()
                        && !life.isRevoked
                        && reported < life.livesUntil) {
                    stage.violations()
                            .add(
                                    Violation.at(
                                            reported,
                                            NOT_EARLY,
                                            String.format(
                                                    Locale.ROOT,
                                                    "%s was deleted at %.3f s or before; it should have lived until %.3f s",
                                                    item.key(),
                                                    reported / 1e9,
                                                    life.livesUntil / 1e9)));
                }
            }
        }
    }
}
