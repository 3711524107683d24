package dev.plinth.server.replication.consensus;

import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.walio.io.Clock;
import java.util.List;

/**
 * Decides which entries a socket's thread may apply itself, in place of the apply loop's thread.
 * That is an <i>inline turn</i>. During it, the socket thread's clients and raft's heartbeats wait.
 * So the thread applies only a few {@link SmallWrites}, and spends only a tenth of its time on
 * them. A high load or a slow turn thus moves the work back to the apply loop's thread.
 */
final class InlineApplyLimits {
    static final int ENTRIES_MAX = 4;

    /** The thread may spend 1 / TIME_SHARE_DIVISOR of its time on applying entries. */
    static final int TIME_SHARE_DIVISOR = 10;

    /**
     * How far {@link #withinShareAtNanos} may lie in the future before inline turns stop. Without
     * this tolerance, one preemption of 1 ms during a turn would stop them for about 10 ms.
     */
    static final long TOLERANCE_NANOS = 50_000_000;

    private final SmallWrites writes = new SmallWrites();
    private final Clock clock;

    /**
     * When the thread will be within its share of time again. Each inline turn moves this forward
     * by {@link #TIME_SHARE_DIVISOR} times its duration.
     */
    private long withinShareAtNanos;

    private long admittedNanos;

    InlineApplyLimits(Clock clock) {
        this.clock = clock;
        this.withinShareAtNanos = clock.monotonicNanos();
    }

    /**
     * Whether the thread may apply these entries now. If it does, call {@link #chargeTime} next.
     */
    boolean admits(List<Entry> entries) {
        admittedNanos = clock.monotonicNanos();
        boolean admits =
                withinShareAtNanos - admittedNanos <= TOLERANCE_NANOS && !entries.isEmpty();
        for (int i = 0; admits && i < entries.size(); i++) {
            Entry entry = entries.get(i);
            admits =
                    entry.type() == EntryType.NORMAL
                            && writes.isSmall(
                                    entry.dataArray(), entry.dataOffset(), entry.dataLength());
        }
        return admits;
    }

    /** Charges the time since the entries were admitted. */
    void chargeTime() {
        long owed = Math.max(0, withinShareAtNanos - admittedNanos);
        long took = clock.monotonicNanos() - admittedNanos;
        withinShareAtNanos = admittedNanos + owed + TIME_SHARE_DIVISOR * took;
    }
}
