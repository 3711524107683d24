package dev.plinth.lab.torture.traffic;

import dev.plinth.client.CallOptions;
import dev.plinth.client.EtcdException;
import dev.plinth.client.PlinthClient;
import dev.plinth.lab.torture.cluster.StoreAccess;
import dev.plinth.lab.torture.history.ChangeLog;
import java.time.Duration;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Does an operator's maintenance during a torture round. It compacts the history every few seconds,
 * up to what a watcher has seen, and sometimes defragments a member.
 */
public final class MaintenanceTraffic implements AutoCloseable {
    private static final int PAUSE_MILLIS_MIN = 200;
    private static final int PAUSE_MILLIS_MAX = 4_000;
    private static final int DEFRAGMENT_ONE_IN = 6;
    private static final Duration DEFRAGMENT_TIMEOUT = Duration.ofSeconds(20);

    private final List<StoreAccess> members;
    private final ChangeLog log;
    private final boolean defragments;
    private final RandomGenerator random;
    private final Thread thread;
    private long lastCompactRevision = ChangeLog.FIRST_REVISION;

    /**
     * Starts at once, on a thread of its own.
     *
     * @param defragments whether to defragment members; false to leave that to the members'
     *     autopilots
     */
    public MaintenanceTraffic(
            List<StoreAccess> members, ChangeLog log, boolean defragments, RandomGenerator random) {
        this.defragments = defragments;
        this.members = members;
        this.log = log;
        this.random = random;
        this.thread = Thread.ofVirtual().name("housekeeper").start(this::run);
    }

    private void run() {
        try {
            while (!Thread.currentThread().isInterrupted()) {
                Thread.sleep(random.nextInt(PAUSE_MILLIS_MIN, PAUSE_MILLIS_MAX));
                PlinthClient client = members.get(random.nextInt(members.size())).client();
                try {
                    if (defragments && random.nextInt(DEFRAGMENT_ONE_IN) == 0) {
                        client.with(CallOptions.DEFAULT.withDeadline(DEFRAGMENT_TIMEOUT))
                                .maintenance()
                                .defragment();
                    } else {
                        compact(client);
                    }
                } catch (EtcdException _) {
                    // The member is down, or the history has been compacted further already.
                }
            }
        } catch (InterruptedException _) {
            // The round is over.
        }
    }

    private void compact(PlinthClient client) {
        long last = log.lastRevision();
        if (last > lastCompactRevision + 1) {
            long revision = random.nextLong(lastCompactRevision + 1, last + 1);
            // Record the revision before the call, because the call may succeed and its response be
            // lost.
            lastCompactRevision = revision;
            boolean waitsForDisk = random.nextBoolean();
            var _ = client.kv().compact(revision, waitsForDisk);
        }
    }

    @Override
    public void close() {
        thread.interrupt();
        try {
            thread.join();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }
}
