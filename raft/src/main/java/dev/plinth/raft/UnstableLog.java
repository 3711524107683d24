package dev.plinth.raft;

import dev.plinth.raft.encoding.U64;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The part of the raft log that storage has not confirmed yet: the entries from the log index
 * {@code offset} on, possibly preceded by a snapshot. A prefix of it may already have been handed
 * to storage ("in progress"). The offset may be lower than the end of the stored log; the next
 * append then overwrites the end of the stored log.
 *
 * <p>The entries are in a single array. Callers get views of that array. New entries only go after
 * the existing ones, and truncating creates a new array, so a view never changes. Stored entries
 * stay in their slots, and so in memory, until the array is replaced; see {@link
 * #shrinkIfWasteful}.
 */
final class UnstableLog {
    private static final int SMALL_CAPACITY = 64;
    private static final long STORED_BYTES_MAX = 1 << 20;
    private static final Entry[] NO_ENTRIES = {};

    private final NodeLogger logger;
    private @Nullable Snapshot snapshot;
    private boolean snapshotInProgress;
    private Entry[] array = NO_ENTRIES;

    /** The slot of the first unstable entry. */
    private int start;

    private int count;

    /** The payload size of the stored entries that are still in the array, before {@code start}. */
    private long storedBytes;

    private long offset;

    /** The log index of the first entry that was not handed to storage yet. */
    private long offsetInProgress;

    /** No entry after this index changes the configuration. */
    private long lastConfChangeIndex;

    /**
     * The last view of the array, kept for reuse, because a batch is usually sent, stored and
     * applied as a whole.
     */
    private List<Entry> view = List.of();

    /** The log index of the first entry in {@link #view}. */
    private long viewIndex;

    UnstableLog(long offset, NodeLogger logger) {
        this.offset = offset;
        this.offsetInProgress = offset;
        this.logger = logger;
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

    /** Whether one of the entries may change the configuration. */
    boolean mayHaveConfChange() {
        return U64.ge(lastConfChangeIndex, offset);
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

    /** Entries that were not handed to storage yet. */
    List<Entry> nextEntries() {
        return hasNextEntries() ? view(offsetInProgress, offset + count) : List.of();
    }

    private List<Entry> view(long lo, long hi) {
        if (cachedView(lo, hi) == null) {
            view = EntryList.of(array, start + (int) (lo - offset), start + (int) (hi - offset));
            viewIndex = lo;
        }
        return view;
    }

    /**
     * Returns the last view if it covers exactly {@code [lo, hi)}, even if its entries have been
     * stored since; otherwise null.
     */
    @Nullable List<Entry> cachedView(long lo, long hi) {
        return lo == viewIndex && hi - lo == view.size() ? view : null;
    }

    boolean hasNextEntries() {
        return (int) (offsetInProgress - offset) < count;
    }

    /** The snapshot, unless it was already handed to storage. */
    @Nullable Snapshot nextSnapshot() {
        return snapshotInProgress ? null : snapshot;
    }

    /** Marks all entries and the snapshot as handed to storage. */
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
            logger.info("entry at index %d missing from unstable log; ignoring", index);
            return;
        }
        if (U64.lt(index, offset)) {
            logger.info("entry at index %d matched unstable snapshot; ignoring", index);
            return;
        }
        long ownTerm = term(index);
        if (ownTerm != term) {
            logger.info(
                    "entry at (index,term)=(%d,%d) mismatched with entry at (%d,%d) in unstable"
                            + " log; ignoring",
                    index, term, index, ownTerm);
            return;
        }
        int dropped = (int) (index + 1 - offset);
        for (int i = 0; i < dropped; i++) {
            storedBytes += array[start + i].dataLength();
        }
        start += dropped;
        count -= dropped;
        offset = index + 1;
        offsetInProgress = U64.max(offsetInProgress, offset);
        shrinkIfWasteful();
    }

    /**
     * Replaces the array if it is large and less than half used, or if it keeps too many bytes of
     * stored entries in memory. In the second case, the copy must free more bytes than it moves.
     */
    private void shrinkIfWasteful() {
        boolean isSparse = array.length > SMALL_CAPACITY && count * 2 < array.length;
        if (isSparse || storedBytes > Math.max(STORED_BYTES_MAX, (long) count * Long.BYTES)) {
            moveTo(count == 0 ? NO_ENTRIES : new Entry[Math.max(SMALL_CAPACITY, count * 2)]);
        }
    }

    /**
     * Moves the unstable entries to another array. The old one stays as it is, because there may be
     * views of it.
     */
    private void moveTo(Entry[] other) {
        System.arraycopy(array, start, other, 0, count);
        array = other;
        view = List.of();
        start = 0;
        storedBytes = 0;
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
        keepFirst(0);
        lastConfChangeIndex = 0;
        snapshot = restored;
        snapshotInProgress = false;
    }

    /** Appends entries. They replace existing entries from their first index on. */
    void truncateAndAppend(List<Entry> entries) {
        long from = entries.get(0).index();
        lastConfChangeIndex = U64.min(lastConfChangeIndex, from - 1);
        if (from == offset + count) {
            append(entries);
        } else if (U64.le(from, offset)) {
            logger.info("replace the unstable entries from index %d", from);
            keepFirst(0);
            offset = from;
            offsetInProgress = from;
            append(entries);
        } else {
            logger.info("truncate the unstable entries before index %d", from);
            keepFirst((int) (from - offset));
            append(entries);
            offsetInProgress = U64.min(offsetInProgress, from);
        }
    }

    /** Keeps only the first {@code kept} entries. */
    private void keepFirst(int kept) {
        count = kept;
        moveTo(new Entry[kept]);
    }

    private void append(List<Entry> entries) {
        int added = entries.size();
        if (start + count + added > array.length) {
            int capacity = Math.max(SMALL_CAPACITY, Math.max(count + added, count * 2));
            moveTo(new Entry[capacity]);
        }
        int at = start + count;
        for (int i = 0; i < added; i++) {
            Entry entry = entries.get(i);
            array[at + i] = entry;
            if (entry.type() != EntryType.NORMAL) {
                lastConfChangeIndex = entry.index();
            }
        }
        count += added;
    }

    /** The entries in {@code [lo, hi)}, which must exist here. */
    List<Entry> slice(long lo, long hi) {
        if (U64.gt(lo, hi)) {
            throw logger.fatal("invalid unstable.slice %d > %d", lo, hi);
        }
        if (U64.lt(lo, offset) || U64.gt(hi, offset + count)) {
            throw logger.fatal(
                    "unstable.slice[%d,%d) out of bound [%d,%d]", lo, hi, offset, offset + count);
        }
        return view(lo, hi);
    }
}
