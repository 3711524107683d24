package dev.plinth.server.call;

import dev.plinth.server.error.EtcdError;
import dev.plinth.server.member.RefusedException;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A limit for the memory that all requests use together. A request that needs much memory charges
 * it first, and is rejected if the total would exceed the budget. Afterwards, it releases the
 * charge.
 *
 * <p>Charges are estimates of heap and network buffer memory, made before the memory is allocated.
 * Any thread. A charge costs two atomic additions, or nothing if there is no budget.
 */
public final class MemoryBudget {
    /** What the memory is used for. */
    public enum Use {
        /** Requests that are still being received. */
        REQUESTS("request"),
        /** Responses of ranges, and of writes that return pairs. */
        READS("read"),
        /** Entries between their proposal and their application. */
        WRITES("write"),
        /** Watchers, and events that wait for slow clients. */
        WATCHES("watch");

        private final String label;

        Use(String label) {
            this.label = label;
        }

        /** The name in metrics and error messages. */
        public String label() {
            return label;
        }
    }

    private record Counts(AtomicLong chargedBytes, AtomicLong refusals) {}

    private static final long DEFAULT_BYTES_MIN = 16 << 20;

    /**
     * The default leaves at least this much of the heap alone. Beside a small heap there is little
     * room for network buffers, and a large write is copied several times on its way to the disk.
     */
    private static final long SPARED_HEAP_BYTES = 80 << 20;

    /** Larger charges leave a part of the budget free, so that small requests go on beside them. */
    private static final int SMALL_BYTES_MAX = 64 << 10;

    private static final int RESERVE_PARTS = 16;
    private static final int BACKLOG_PARTS = 4;

    private final long limitBytes;
    private final AtomicLong backlog = new AtomicLong();
    private final AtomicLong charged = new AtomicLong();
    private final Map<Use, Counts> counts = new EnumMap<>(Use.class);

    /**
     * @param limitBytes 0 for no limit
     */
    public MemoryBudget(long limitBytes) {
        if (limitBytes < 0) {
            throw new IllegalArgumentException("budget of " + limitBytes + " bytes");
        }
        this.limitBytes = limitBytes;
        for (Use use : Use.values()) {
            counts.put(use, new Counts(new AtomicLong(), new AtomicLong()));
        }
    }

    private Counts of(Use use) {
        return Objects.requireNonNull(counts.get(use));
    }

    /** Creates a budget without a limit. */
    public static MemoryBudget unbounded() {
        return new MemoryBudget(0);
    }

    /** The limit for a member that was given none. Charges are estimates, so it leaves room. */
    public static long defaultBytes(long heapBytes) {
        return Math.max(DEFAULT_BYTES_MIN, Math.min(heapBytes / 2, heapBytes - SPARED_HEAP_BYTES));
    }

    /** Whether there is a limit. Without one, there is no need to estimate sizes. */
    public boolean isBounded() {
        return limitBytes > 0;
    }

    /** The limit; 0 if there is none. */
    public long limitBytes() {
        return limitBytes;
    }

    /** The current total charge for a use. */
    public long chargedBytes(Use use) {
        return of(use).chargedBytes().get();
    }

    /** How many times a charge for this use was rejected. */
    public long refusals(Use use) {
        return of(use).refusals().get();
    }

    /**
     * Charges the full amount or nothing.
     *
     * @throws RefusedException if it would exceed the budget
     */
    public void charge(Use use, long bytes) throws RefusedException {
        if (!tryCharge(use, bytes)) {
            throw RefusedException.of(
                    EtcdError.MEMORY_BUDGET_EXCEEDED,
                    String.format(
                            Locale.ROOT,
                            "memory budget exceeded: %s of %d bytes, %d of %d in use",
                            use.label(),
                            bytes,
                            charged.get() + countedBacklog(),
                            limitBytes));
        }
    }

    /** Charges the full amount or nothing. Returns whether it was charged. */
    public boolean tryCharge(Use use, long bytes) {
        if (!isBounded()) {
            return true;
        }
        long room =
                limitBytes
                        - countedBacklog()
                        - (bytes > SMALL_BYTES_MAX ? limitBytes / RESERVE_PARTS : 0);
        long now;
        do {
            now = charged.get();
            if (bytes > room - now) {
                of(use).refusals().incrementAndGet();
                return false;
            }
        } while (!charged.compareAndSet(now, now + bytes));
        of(use).chargedBytes().addAndGet(bytes);
        return true;
    }

    /** Charges even if this exceeds the budget, for memory that cannot be refused. */
    public void chargeAlways(Use use, long bytes) {
        if (isBounded()) {
            charged.addAndGet(bytes);
            of(use).chargedBytes().addAndGet(bytes);
        }
    }

    /**
     * Charges what waits for a slow client, if all of that stays within its quarter of the budget.
     * Returns whether it was charged. Concurrent calls may exceed the quarter.
     */
    public boolean tryChargeBacklog(Use use, long bytes) {
        if (isBounded()
                && backlog.get() + bytes
                        > Math.min(limitBytes / BACKLOG_PARTS, limitBytes - charged.get())) {
            of(use).refusals().incrementAndGet();
            return false;
        }
        chargeBacklog(use, bytes);
        return true;
    }

    /**
     * The same for what a client needs to make progress. Other requests lose no more than the
     * quarter to it, since an event that a thousand streams share is charged a thousand times.
     */
    public void chargeBacklog(Use use, long bytes) {
        if (isBounded()) {
            backlog.addAndGet(bytes);
            of(use).chargedBytes().addAndGet(bytes);
        }
    }

    public void releaseBacklog(Use use, long bytes) {
        chargeBacklog(use, -bytes);
    }

    private long countedBacklog() {
        return Math.min(backlog.get(), limitBytes / BACKLOG_PARTS);
    }

    /** Releases a charge. */
    public void release(Use use, long bytes) {
        if (isBounded()) {
            charged.addAndGet(-bytes);
            of(use).chargedBytes().addAndGet(-bytes);
        }
    }
}
