package dev.plinth.server.boot.warmup;

import com.sun.management.UnixOperatingSystemMXBean;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.util.function.LongSupplier;

/**
 * Ends the JVM's warm-up before the real member runs out of heap or file descriptors. The warm-up
 * runs temporary <em>scratch members</em> in the same process. The real member's limits do not
 * count these, and give nearly all of the heap and descriptors to its clients. So the warm-up keeps
 * calling {@link #requireEnough}, which throws if too little is free. One thread.
 */
final class Headroom {
    /**
     * How often the file descriptors are counted. Counting takes time in proportion to the number
     * of connections.
     */
    static final long COUNT_INTERVAL_NANOS = 1_000_000_000;

    /** How much of something is in use, and how much there may be. */
    record Usage(LongSupplier used, long max) {}

    private final Usage heap;
    private final Usage descriptors;
    private final Clock clock;
    private long nextCountNanos;

    Headroom(Usage heap, Usage descriptors, Clock clock) {
        this.heap = heap;
        this.descriptors = descriptors;
        this.clock = clock;
        this.nextCountNanos = clock.monotonicNanos();
    }

    static Headroom ofProcess(UnixOperatingSystemMXBean system, Clock clock) {
        Runtime jvm = Runtime.getRuntime();
        return new Headroom(
                new Usage(() -> jvm.totalMemory() - jvm.freeMemory(), jvm.maxMemory()),
                new Usage(system::getOpenFileDescriptorCount, system.getMaxFileDescriptorCount()),
                clock);
    }

    /**
     * Checks that enough heap and file descriptors are free.
     *
     * @throws IOException if not, so that the scratch members have to stop
     */
    void requireEnough() throws IOException {
        // The used heap includes garbage, which may be a third of a small heap.
        if (heap.used().getAsLong() > heap.max() / 4 * 3) {
            throw new IOException("three quarters of the heap are in use");
        }
        long now = clock.monotonicNanos();
        if (now - nextCountNanos >= 0) {
            nextCountNanos = now + COUNT_INTERVAL_NANOS;
            if (descriptors.used().getAsLong() > descriptors.max() / 2) {
                throw new IOException("half of the file descriptors are in use");
            }
        }
    }
}
