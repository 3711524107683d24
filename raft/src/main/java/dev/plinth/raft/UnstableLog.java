package dev.plinth.raft;

import dev.plinth.raft.encoding.U64;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The part of the log that storage has not confirmed yet: the entries from {@code offset} on,
 * possibly preceded by a snapshot. A prefix of it may already have been returned for storing ("in
 * progress"). The offset may be lower than the end of the stored log; the next append then
 * overwrites the end of the stored log.
 *
 * <p>The entries are in a single array. It only grows after the part that was handed out, and
 * truncating creates a new array, so existing views never change. Stored entries stay in their
 * slots, and so in memory, until the array is replaced. One with more than {@link #CAPACITY_KEPT}
 * slots is replaced as soon as less than half of it is in use.
 */
final class UnstableLog {
    private static final int CAPACITY_KEPT = 64;
    private static final Entry[] NO_ENTRIES = {};

    private final NodeLog log;
    private @Nullable Snapshot snapshot;
    private boolean snapshotInProgress;
    private Entry[] array = NO_ENTRIES;
    private int start;
    private int count;
    private long offset;
    private long offsetInProgress;

    UnstableLog(long offset, NodeLog log) {
        this.offset = offset;
        this.offsetInProgress = offset;
        this.log = log;
    }

    long offset() {
        return offset;
    }

    long offsetInProgress() {
        return offsetInProgress;
    }

    int count() {
        return count;
    }

    boolean hasEntries() {
        return count != 0;
    }

    @Nullable Snapshot snapshot() {
        return snapshot;
    }

    boolean hasSnapshot() {
        return snapshot != null;
    }

    /**
     * Index of the last entry or, if there is none, of the snapshot. Only valid if one of them
     * exists.
     */
    long lastIndex() {
        if (count != 0) {
            return offset + count - 1;
        }
        return snapshot == null ? 0 : snapshot.index();
    }

    boolean isEmpty() {
        return count == 0 && snapshot == null;
    }

    /** Whether the term at this index is known here. */
    boolean knowsTerm(long index) {
        if (U64.lt(index, offset)) {
            return snapshot != null && snapshot.index() == index;
        }
        return count != 0 && U64.le(index, offset + count - 1);
    }

    /** Term at an index, if {@link #knowsTerm}. */
    long term(long index) {
        return U64.lt(index, offset) && snapshot != null
                ? snapshot.term()
                : array[start + (int) (index - offset)].term();
    }

    /** Entries that were not returned yet. */
    List<Entry> nextEntries() {
        int inProgress = (int) (offsetInProgress - offset);
        return inProgress >= count
                ? List.of()
                : EntryList.of(array, start + inProgress, start + count);
    }

    boolean hasNextEntries() {
        return (int) (offsetInProgress - offset) < count;
    }

    /** The snapshot, unless it was already returned. */
    @Nullable Snapshot nextSnapshot() {
        return snapshotInProgress ? null : snapshot;
    }

    /** Marks everything as returned. */
    void acceptInProgress() {
        if (count != 0) {
            offsetInProgress = offset + count;
        }
        if (snapshot != null) {
            snapshotInProgress = true;
        }
    }

    /**
     * Handles storage's confirmation of the log up to an entry. If the term differs, that entry has
     * since been overwritten, so the confirmation does not apply to the current ones.
     */
    void stableTo(long index, long term) {
        if (!knowsTerm(index)) {
            log.info("entry at index %d missing from unstable log; ignoring", index);
            return;
        }
        if (U64.lt(index, offset)) {
            log.info("entry at index %d matched unstable snapshot; ignoring", index);
            return;
        }
        long own = term(index);
        if (own != term) {
            log.info(
                    "entry at (index,term)=(%d,%d) mismatched with entry at (%d,%d) in unstable"
                            + " log; ignoring",
                    index, term, index, own);
            return;
        }
        int dropped = (int) (index + 1 - offset);
        start += dropped;
        count -= dropped;
        offset = index + 1;
        offsetInProgress = U64.max(offsetInProgress, offset);
        shrink();
    }

    private void shrink() {
        if (count == 0 && array.length > CAPACITY_KEPT) {
            array = NO_ENTRIES;
            start = 0;
        } else if (array.length > CAPACITY_KEPT && count * 2 < array.length) {
            array = Arrays.copyOfRange(array, start, start + Math.max(CAPACITY_KEPT, count * 2));
            Arrays.fill(array, count, array.length, null);
            start = 0;
        }
    }

    void stableSnapshotTo(long index) {
        if (snapshot != null && snapshot.index() == index) {
            snapshot = null;
            snapshotInProgress = false;
        }
    }

    /** Replaces everything with a snapshot. */
    void restore(Snapshot restored) {
        offset = restored.index() + 1;
        offsetInProgress = offset;
        array = NO_ENTRIES;
        start = 0;
        count = 0;
        snapshot = restored;
        snapshotInProgress = false;
    }

    /** Appends entries. They replace existing entries from their first index on. */
    void truncateAndAppend(List<Entry> entries) {
        long from = entries.get(0).index();
        if (from == offset + count) {
            append(entries);
        } else if (U64.le(from, offset)) {
            log.info("replace the unstable entries from index %d", from);
            keep(0);
            offset = from;
            offsetInProgress = from;
            append(entries);
        } else {
            log.info("truncate the unstable entries before index %d", from);
            keep((int) (from - offset));
            append(entries);
            offsetInProgress = U64.min(offsetInProgress, from);
        }
    }

    /** Keeps only a prefix, in a new array, because there may be views of the old one. */
    private void keep(int prefix) {
        array = Arrays.copyOfRange(array, start, start + prefix);
        start = 0;
        count = prefix;
    }

    private void append(List<Entry> entries) {
        int added = entries.size();
        if (start + count + added > array.length) {
            int capacity = Math.max(CAPACITY_KEPT, Math.max(count + added, count * 2));
            Entry[] larger = new Entry[capacity];
            System.arraycopy(array, start, larger, 0, count);
            array = larger;
            start = 0;
        }
        int at = start + count;
        for (int i = 0; i < added; i++) {
            array[at + i] = entries.get(i);
        }
        count += added;
    }

    /** The entries in {@code [lo, hi)}, which must exist here. */
    List<Entry> slice(long lo, long hi) {
        if (U64.gt(lo, hi)) {
            throw log.fatal("invalid unstable.slice %d > %d", lo, hi);
        }
        if (U64.lt(lo, offset) || U64.gt(hi, offset + count)) {
            throw log.fatal(
                    "unstable.slice[%d,%d) out of bound [%d,%d]", lo, hi, offset, offset + count);
        }
        return EntryList.of(array, start + (int) (lo - offset), start + (int) (hi - offset));
    }
}
