package dev.plinth.pagestore;

import dev.plinth.pagestore.file.CommitBuffer;
import dev.plinth.pagestore.format.Meta;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * Records by which pages the current state differs from the one before a call of {@link
 * Database#commitInSteps}, so that its commits can be undone without reading or writing a page.
 * Guarded by the writer lock.
 */
final class Steps {
    /** The call that this one is inside of; null if there is none. */
    final @Nullable Steps outer;

    /** Keeps the pages of the earlier state from being reused. */
    final ReadTransaction before;

    /** The pages that only the current state uses. */
    final BitSet added = new BitSet();

    /** The pages that only the earlier state's trees use. */
    final BitSet removed = new BitSet();

    private final Thread thread = Thread.currentThread();

    /** The id of the last state up to which all commits are recorded and made by the steps. */
    private long ownTxid;

    Steps(@Nullable Steps outer, ReadTransaction before) {
        this.outer = outer;
        this.before = before;
        this.ownTxid = before.id();
    }

    /** Records a commit of the calling thread, which has changed the state {@code baseTxid}. */
    void onCommit(long baseTxid, long txid, CommitBuffer buffer) {
        BitSet written = new BitSet();
        for (int run = 0; run < buffer.runCount(); run++) {
            setRun(written, buffer.firstPageOf(run), buffer.runLength(run));
        }
        BitSet freed = new BitSet();
        long[] runs = buffer.freedRuns();
        for (int i = 0; i < runs.length; i += 2) {
            // A stored free list is outdated from the first commit on, and does not come back.
            if (!isStoredListOfFirstState(baseTxid, runs[i])) {
                setRun(freed, runs[i], runs[i + 1]);
            }
        }
        onChange(baseTxid, txid, written, freed);
    }

    private boolean isStoredListOfFirstState(long baseTxid, long page) {
        Meta meta = before.state().meta();
        return baseTxid == meta.txid() && page == meta.freelist();
    }

    /** Records a change in this call and in those that it is inside of. */
    void onChange(long baseTxid, long txid, BitSet taken, BitSet freed) {
        for (Steps each = this; each != null; each = each.outer) {
            if (each.ownTxid == baseTxid && thread.equals(Thread.currentThread())) {
                each.ownTxid = txid;
                move(taken, each.removed, each.added);
                move(freed, each.added, each.removed);
            }
        }
    }

    /** Takes each page out of one set, or puts it into the other if it is not there. */
    private static void move(BitSet pages, BitSet from, BitSet to) {
        for (int page = pages.nextSetBit(0); page >= 0; page = pages.nextSetBit(page + 1)) {
            if (from.get(page)) {
                from.clear(page);
            } else {
                to.set(page);
            }
        }
    }

    private static void setRun(BitSet pages, long first, long length) {
        pages.set(Math.toIntExact(first), Math.toIntExact(first + length));
    }

    /** Whether going back from this state would take no commit from another thread. */
    boolean canUndo(CommittedState current) {
        return ownTxid == current.txid();
    }
}
