package dev.plinth.lab.torture.faults;

import dev.plinth.lab.torture.cluster.TortureCluster;
import dev.plinth.lab.torture.cluster.TortureMember;
import java.io.IOException;
import java.time.Duration;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Keeps changing the delay of each link, in each direction, and the speed of each disk during a
 * torture round. So members learn of an entry in ever different orders, and a client can reach a
 * member before an entry does. This does not count as an injected fault, so calls must still
 * succeed.
 */
public final class LatencyJitter implements AutoCloseable {
    private static final int PERIOD_MILLIS_MIN = 200;
    private static final int PERIOD_MILLIS_MAX = 2_000;

    /**
     * The share of the periods in which nothing is slowed down, so that the traffic reaches its
     * full rate.
     */
    private static final double FULL_SPEED_PERIOD_SHARE = 0.25;

    /** The share of the links and disks that have their full speed in the other periods. */
    private static final double FAST_SHARE = 0.4;

    /**
     * The longest delay of a slow link is this many times the shortest one. The same holds for the
     * speeds of slow disks.
     */
    private static final double SPREAD = 20;

    /** The writes per second of the slowest disk. */
    private static final int DISK_WRITES_MIN = 200;

    private final TortureCluster cluster;
    private final long delayNanosMax;
    private final RandomGenerator random;
    private final Thread thread;
    private volatile @Nullable IOException failure;

    /** Starts the thread that changes the delays and speeds. */
    public LatencyJitter(TortureCluster cluster, Duration delayMax, RandomGenerator random) {
        this.cluster = cluster;
        this.delayNanosMax = delayMax.toNanos();
        this.random = random;
        this.thread = Thread.ofVirtual().name("unevenness").start(this::run);
    }

    private void run() {
        try {
            while (true) {
                drawSpeeds(random.nextDouble() < FULL_SPEED_PERIOD_SHARE ? 1 : FAST_SHARE);
                Thread.sleep(random.nextInt(PERIOD_MILLIS_MIN, PERIOD_MILLIS_MAX));
            }
        } catch (InterruptedException _) {
            // The round is over.
        } catch (IOException e) {
            failure = e;
        }
    }

    /**
     * Gives each link and disk a new random speed. Each has its full speed with the probability
     * {@code fastShare}.
     */
    private void drawSpeeds(double fastShare) throws IOException {
        for (TortureMember from : cluster.members()) {
            for (TortureMember to : cluster.members()) {
                long nanos = Math.round(delayNanosMax * slowness(fastShare));
                cluster.network().delay(from.name(), to.name(), nanos);
            }
            double diskSlowness = slowness(fastShare);
            // A limit of 0 means no limit.
            from.limitDiskWrites(diskSlowness == 0 ? 0 : (int) (DISK_WRITES_MIN / diskSlowness));
        }
    }

    /**
     * Draws how slow a link or disk is: 0 for full speed, or else from {@code 1 / SPREAD} to 1, the
     * slowest.
     */
    private double slowness(double fastShare) {
        return random.nextDouble() < fastShare ? 0 : Math.pow(SPREAD, -random.nextDouble());
    }

    /** Brings all links and disks back to full speed. */
    @Override
    public void close() throws IOException {
        thread.interrupt();
        try {
            thread.join();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        IOException failed = failure;
        if (failed != null) {
            throw new IOException("cannot change the speed of a disk: " + failed, failed);
        }
        drawSpeeds(/* fastShare= */ 1);
    }
}
