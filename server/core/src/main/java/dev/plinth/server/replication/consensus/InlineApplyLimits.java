package dev.plinth.server.replication.consensus;

import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.server.state.apply.EntryReader;
import dev.plinth.server.state.apply.SimpleWrite;
import dev.plinth.walio.io.Clock;
import java.util.List;
import java.util.function.LongPredicate;

/**
 * Decides which entries a socket's thread may apply itself, in place of the apply loop's thread.
 * That is an <i>inline turn</i>. During it, the socket thread's clients and raft's heartbeats wait.
 * So the thread applies only a few short {@link SimpleWrite}s, and spends only a tenth of its time
 * on them. A high load or a slow turn thus moves the work back to the apply loop's thread. So does
 * an entry that may need a page which is not in memory.
 */
final class InlineApplyLimits {
    static final int ENTRIES_MAX = 4;

    /** The size of the longest entry. */
    static final int BYTES_MAX = 32 << 10;

    /** The thread may spend 1 / TIME_SHARE_DIVISOR of its time on applying entries. */
    static final int TIME_SHARE_DIVISOR = 10;

    /**
     * How far {@link #withinShareAtNanos} may lie in the future before inline turns stop. Without
     * this tolerance, one preemption of 1 ms during a turn would stop them for about 10 ms.
     */
    static final long TOLERANCE_NANOS = 50_000_000;

    private final EntryReader reader = new EntryReader();
    private final SimpleWrite write = new SimpleWrite();
    private final Clock clock;
    private final DatabaseReads reads;
    private final LongPredicate isAwaited;

    /**
     * When the thread will be within its share of time again. Each inline turn moves this forward
     * by {@link #TIME_SHARE_DIVISOR} times its duration.
     */
    private long withinShareAtNanos;

    private long admittedNanos;

    /**
     * @param isAwaited whether a client of this member waits for the request with this ID
     */
    InlineApplyLimits(Clock clock, DatabaseReads reads, LongPredicate isAwaited) {
        this.reads = reads;
        this.isAwaited = isAwaited;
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
            admits = isShortAndSimple(entry) && hasPairInMemory(entry);
        }
        return admits;
    }

    private boolean isShortAndSimple(Entry entry) {
        return entry.type() == EntryType.NORMAL
                && entry.dataLength() <= BYTES_MAX
                && reader.readSimpleWrite(
                        entry.dataArray(), entry.dataOffset(), entry.dataLength(), write);
    }

    /**
     * Looks up the key's pair if the entry may read it: for prefix quotas, or for the response at
     * the member with the waiting client. The entry has just been read into {@link #write}.
     */
    private boolean hasPairInMemory(Entry entry) {
        boolean mayBeRead =
                reads.hasPrefixQuotas()
                        || (write.getsKeyOtherwise() && isAwaited.test(reader.requestId()));
        return !mayBeRead || reads.isCached(write.key(entry.dataArray()));
    }

    /** Charges the time since the entries were admitted. */
    void chargeTime() {
        long owed = Math.max(0, withinShareAtNanos - admittedNanos);
        long took = clock.monotonicNanos() - admittedNanos;
        withinShareAtNanos = admittedNanos + owed + TIME_SHARE_DIVISOR * took;
    }
}
