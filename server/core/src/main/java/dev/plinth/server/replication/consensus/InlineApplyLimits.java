package dev.plinth.server.replication.consensus;

import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.walio.io.Clock;
import java.util.List;

/**
 * Decides which entries a socket's thread may apply itself, in place of the apply loop's thread.
 * That is an <i>inline turn</i>. The socket thread's clients and raft's heartbeats wait meanwhile,
 * so it gets only a few {@link SmallWrites}, and only for a tenth of its time. A high load or a
 * slow turn thus moves the work back to the apply loop's thread.
 */
final class InlineApplyLimits {
    static final int ENTRIES_MAX = 4;

    /** The thread may spend one of this many equal parts of its time on applying entries. */
    static final int TIME_PARTS = 10;

    /**
     * How far {@link #paidUntilNanos} may lie in the future. Without this credit, a single
     * preemption in a turn would stop inline turns for ten times as long.
     */
    static final long CREDIT_NANOS = 50_000_000;

    private final SmallWrites writes = new SmallWrites();
    private final Clock clock;

    /** Each turn moves this forward by {@link #TIME_PARTS} times its duration. */
    private long paidUntilNanos;

    private long admittedNanos;

    InlineApplyLimits(Clock clock) {
        this.clock = clock;
        this.paidUntilNanos = clock.monotonicNanos();
    }

    /** Whether the thread may apply these entries now. If it does, call {@link #applied} next. */
    boolean admits(List<Entry> entries) {
        admittedNanos = clock.monotonicNanos();
        boolean admits = paidUntilNanos - admittedNanos <= CREDIT_NANOS && !entries.isEmpty();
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
    void applied() {
        long owed = Math.max(0, paidUntilNanos - admittedNanos);
        long took = clock.monotonicNanos() - admittedNanos;
        paidUntilNanos = admittedNanos + owed + TIME_PARTS * took;
    }
}
