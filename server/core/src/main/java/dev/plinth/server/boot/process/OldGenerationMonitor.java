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
 * A pause takes time proportional to the live data, so pauses take only a limited share of the time
 * that it takes to produce this much garbage. Other collectors handle this themselves.
 *
 * <p>A collection stops the member for 50 ms or more. So smaller amounts of garbage are collected
 * only when no client has used a key for a while. One thread calls {@link #turn} periodically.
 */
public final class OldGenerationMonitor {
    /** How much the old generation may always grow before we collect it. */
    static final long GROWTH_BYTES_MIN = 256L << 20;

    /**
     * How much it may grow once {@link #turn} has been called {@link #QUIET_TURNS} times without a
     * client's operation in between. A quarter of the live data is allowed if that is more. The
     * garbage of a warm-up may exceed this, and is then collected.
     */
    static final long QUIET_GROWTH_BYTES_MIN = 16L << 20;

    static final int QUIET_TURNS = 10;

    /** Only the serial collector calls its old generation this. */
    private static final String SERIAL_POOL = "Tenured Gen";

    private final LongSupplier usedBytes;
    private final LongSupplier aliveBytes;
    private final LongSupplier operations;
    private final Runnable collection;

    private long lastOperations;
    private int quietTurns;

    /**
     * Watches a memory pool.
     *
     * @param aliveBytes its size after the last collection
     * @param operations counts what clients have done
     * @param collection runs a collection
     */
    OldGenerationMonitor(
            LongSupplier usedBytes,
            LongSupplier aliveBytes,
            LongSupplier operations,
            Runnable collection) {
        this.usedBytes = usedBytes;
        this.aliveBytes = aliveBytes;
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
                                () -> alive(pool),
                                operations,
                                System::gc));
    }

    private static long alive(MemoryPoolMXBean pool) {
        MemoryUsage collected = pool.getCollectionUsage();
        return collected == null ? 0 : collected.getUsed();
    }

    /** Checks the growth once, and collects the old generation if it is too large. */
    public void turn() {
        long alive = aliveBytes.getAsLong();
        long used = usedBytes.getAsLong();
        long done = operations.getAsLong();
        quietTurns = done == lastOperations ? Math.min(quietTurns + 1, QUIET_TURNS) : 0;
        lastOperations = done;
        long allowed =
                quietTurns == QUIET_TURNS
                        ? Math.max(QUIET_GROWTH_BYTES_MIN, alive / 4)
                        : Math.max(GROWTH_BYTES_MIN, alive);
        if (used - alive > allowed) {
            collection.run();
        }
    }
}
