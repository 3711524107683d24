package dev.plinth.server.boot.process;

import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryUsage;
import java.util.Optional;
import java.util.function.LongSupplier;

/**
 * Triggers a collection of the JVM's old generation when it has grown a lot since the last one. By
 * itself, the serial collector first enlarges the heap up to its maximum. Raft entries of a few KiB
 * remain in the in-memory log for longer than the time between two young collections, and become
 * garbage soon after. Without this class, 1 GiB of such entries leads to a heap of 1.1 GB, of which
 * only a tenth is live.
 *
 * <p>The old generation may grow by as much as is live, but at least by {@link #GROWTH_BYTES_MIN}.
 * A pause takes time in proportion to the live data. So the longer the pauses are, the rarer they
 * get, and their share of the running time stays limited. Other collectors handle this themselves.
 *
 * <p>A collection stops the member for 50 ms or more. So smaller amounts of garbage are collected
 * only when no client has used a key for a while. One thread calls {@link #collectIfNeeded}
 * periodically.
 */
public final class OldGenerationMonitor {
    /** How much the old generation may always grow before we collect it. */
    static final long GROWTH_BYTES_MIN = 256L << 20;

    /**
     * How much the old generation may grow while the member is quiet, which means that no client's
     * operation came in the last {@link #QUIET_CHECKS} calls of {@link #collectIfNeeded}. A quarter
     * of the live data is allowed if that is more. The garbage of a warm-up may exceed this, and is
     * then collected.
     */
    static final long QUIET_GROWTH_BYTES_MIN = 16L << 20;

    static final int QUIET_CHECKS = 10;

    /** Only the serial collector calls its old generation this. */
    private static final String SERIAL_POOL = "Tenured Gen";

    private final LongSupplier usedBytes;
    private final LongSupplier liveBytes;
    private final LongSupplier operations;
    private final Runnable collection;

    private long lastOperations;
    private int quietChecks;

    /**
     * Watches a memory pool.
     *
     * @param liveBytes its size after the last collection
     * @param operations counts what clients have done
     * @param collection runs a collection
     */
    OldGenerationMonitor(
            LongSupplier usedBytes,
            LongSupplier liveBytes,
            LongSupplier operations,
            Runnable collection) {
        this.usedBytes = usedBytes;
        this.liveBytes = liveBytes;
        this.operations = operations;
        this.collection = collection;
    }

    /** The monitor for this JVM, if its collector needs one. */
    public static Optional<OldGenerationMonitor> ofProcess(LongSupplier operations) {
        return ManagementFactory.getMemoryPoolMXBeans().stream()
                .filter(pool -> pool.getName().equals(SERIAL_POOL))
                .findAny()
                .map(pool ->
                        new OldGenerationMonitor(
                                () -> pool.getUsage().getUsed(),
                                () -> liveBytesOf(pool),
                                operations,
                                System::gc));
    }

    private static long liveBytesOf(MemoryPoolMXBean pool) {
        MemoryUsage collected = pool.getCollectionUsage();
        return collected == null ? 0 : collected.getUsed();
    }

    /** Checks the growth once, and collects the old generation if it is too large. */
    public void collectIfNeeded() {
        long live = liveBytes.getAsLong();
        long used = usedBytes.getAsLong();
        long operationCount = operations.getAsLong();
        quietChecks =
                operationCount == lastOperations ? Math.min(quietChecks + 1, QUIET_CHECKS) : 0;
        lastOperations = operationCount;
        long allowedGrowth =
                quietChecks == QUIET_CHECKS
                        ? Math.max(QUIET_GROWTH_BYTES_MIN, live / 4)
                        : Math.max(GROWTH_BYTES_MIN, live);
        if (used - live > allowedGrowth) {
            collection.run();
        }
    }
}
