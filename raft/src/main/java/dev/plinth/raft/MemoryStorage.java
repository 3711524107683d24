package dev.plinth.raft;

import dev.plinth.raft.encoding.U64;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Stores the raft log in memory. A member uses it for the recent part of the log, in addition to
 * its files; tests use it as the only storage. Thread-safe, because the log writer appends while
 * the node reads.
 *
 * <p>Appending writes one array slot per entry. Growing and compacting copy no entries (see {@link
 * EntryChunks}). Older entries can be {@linkplain #pack packed}, which means that they are kept as
 * encoded bytes instead of objects.
 */
public final class MemoryStorage implements RaftStorage {
    private HardState hardState = HardState.EMPTY;
    private Snapshot snapshot = Snapshot.EMPTY;

    /**
     * Index of the entry just before the first available one: the end of the snapshot or of the
     * last compaction.
     */
    private long compactedIndex;

    private long compactedTerm;

    /** The older entries. {@link #recent} continues where they end. */
    private PackedEntries packed = new PackedEntries();

    private EntryChunks recent = new EntryChunks();

    /** Lets one thread at a time pack. Taken before this object's monitor. */
    private final Object packLock = new Object();

    /**
     * How often entries were dropped or replaced. {@link #pack} uses this to notice such a change
     * while it copies.
     */
    private long removals;

    /** Creates an empty log whose first index is 1. */
    public MemoryStorage() {}

    @Override
    public synchronized InitialState initialState() {
        return new InitialState(hardState, snapshot.metadata().confState());
    }

    public synchronized void setHardState(HardState state) {
        hardState = state;
    }

    public synchronized HardState hardState() {
        return hardState;
    }

    @Override
    public synchronized List<Entry> entries(long lo, long hi, long sizeMax)
            throws StorageException {
        if (U64.le(lo, compactedIndex)) {
            throw new StorageException(StorageException.Reason.COMPACTED);
        }
        if (U64.gt(hi, last() + 1)) {
            throw new RaftFatalError(
                    "entries' hi("
                            + Long.toUnsignedString(hi)
                            + ") is out of bound lastindex("
                            + Long.toUnsignedString(last())
                            + ")");
        }
        if (last() == compactedIndex) {
            throw new StorageException(StorageException.Reason.UNAVAILABLE);
        }
        return lo == hi ? List.of() : slice(position(lo), position(hi), sizeMax);
    }

    private List<Entry> slice(int lo, int hi, long sizeMax) {
        int firstRecent = packed.count();
        if (lo >= firstRecent) {
            return recent.slice(lo - firstRecent, hi - firstRecent, sizeMax);
        }
        int end = lo + 1;
        for (long size = sizeAt(lo); end < hi; end++) {
            size += sizeAt(end);
            if (U64.gt(size, sizeMax)) {
                break;
            }
        }
        Entry[] slice = new Entry[end - lo];
        for (int at = lo; at < end; at++) {
            slice[at - lo] = at < firstRecent ? packed.get(at) : recent.get(at - firstRecent);
        }
        return EntryList.of(slice, 0, slice.length);
    }

    private int sizeAt(int position) {
        return position < packed.count()
                ? packed.size(position)
                : recent.get(position - packed.count()).encodedSize();
    }

    private long termAt(int position) {
        return position < packed.count()
                ? packed.term(position)
                : recent.get(position - packed.count()).term();
    }

    /** Converts a log index to a position, which is 0 for the first available entry. */
    private int position(long index) {
        return (int) (index - compactedIndex - 1);
    }

    @Override
    public synchronized long term(long index) throws StorageException {
        if (U64.lt(index, compactedIndex)) {
            throw new StorageException(StorageException.Reason.COMPACTED);
        }
        if (U64.gt(index, last())) {
            throw new StorageException(StorageException.Reason.UNAVAILABLE);
        }
        return index == compactedIndex ? compactedTerm : termAt(position(index));
    }

    @Override
    public synchronized long lastIndex() {
        return last();
    }

    private long last() {
        return compactedIndex + packed.count() + recent.count();
    }

    @Override
    public synchronized long firstIndex() {
        return compactedIndex + 1;
    }

    @Override
    public synchronized Snapshot snapshot() {
        return snapshot;
    }

    /**
     * Replaces the whole content with a snapshot.
     *
     * @throws StorageException if the current snapshot is as new or newer
     */
    public synchronized void applySnapshot(Snapshot newer) throws StorageException {
        if (snapshot.index() != 0 && U64.ge(snapshot.index(), newer.index())) {
            throw new StorageException(StorageException.Reason.SNAPSHOT_OUT_OF_DATE);
        }
        removals++;
        snapshot = newer;
        compactedIndex = newer.index();
        compactedTerm = newer.term();
        packed = new PackedEntries();
        recent = new EntryChunks();
    }

    /**
     * Creates a snapshot of the state at an index. The log does not change.
     *
     * @param confState configuration at that index; null keeps the previous snapshot's
     * @throws StorageException if the current snapshot is as new or newer
     */
    public synchronized Snapshot createSnapshot(
            long index, @Nullable ConfState confState, @Nullable Bytes data)
            throws StorageException {
        if (U64.le(index, snapshot.index())) {
            throw new StorageException(StorageException.Reason.SNAPSHOT_OUT_OF_DATE);
        }
        if (U64.gt(index, last())) {
            throw new RaftFatalError(
                    "snapshot "
                            + Long.toUnsignedString(index)
                            + " is out of bound lastindex("
                            + Long.toUnsignedString(last())
                            + ")");
        }
        ConfState conf = confState == null ? snapshot.metadata().confState() : confState;
        snapshot = new Snapshot(data, new SnapshotMetadata(conf, index, term(index)));
        return snapshot;
    }

    /** Encoded size of the available entries. */
    public synchronized long bytes() {
        return packed.bytes() + recent.bytes();
    }

    /** Encoded size of the available entries up to an index. */
    public synchronized long bytesUpTo(long index) {
        long sum = 0;
        for (long at = Math.min(index, last()); at > compactedIndex; at--) {
            sum += sizeAt(position(at));
        }
        return sum;
    }

    /**
     * The lowest index up to which entries must be dropped so that the rest takes at most {@code
     * bytesMax} bytes. If nothing needs to be dropped, this is less than the first index.
     */
    public synchronized long excessUpTo(long bytesMax) {
        int dropped = 0;
        for (long left = bytes(); left > bytesMax; dropped++) {
            left -= sizeAt(dropped);
        }
        return compactedIndex + dropped;
    }

    /**
     * The index up to which entries must be {@linkplain #pack packed} so that the unpacked ones
     * take at most {@code bytesMax} bytes.
     */
    public synchronized long beforeNewest(long bytesMax) {
        int older = 0;
        for (long left = recent.bytes(); left > bytesMax; older++) {
            left -= recent.get(older).encodedSize();
        }
        return compactedIndex + packed.count() + older;
    }

    /**
     * Stores the entries up to an index in a form that costs the garbage collector nothing, but is
     * slower to read. Meant for applied entries, which only a slow follower asks for. Packing does
     * not change what the log contains, and other threads can use the log while this method copies.
     */
    public void pack(long index) {
        synchronized (packLock) {
            PackedEntries.ReservedSpace reservedSpace;
            int countToPack;
            long removalsBefore;
            synchronized (this) {
                countToPack =
                        (int)
                                Math.max(
                                        0,
                                        Math.min(index, last()) - compactedIndex - packed.count());
                if (countToPack == 0) {
                    return;
                }
                reservedSpace = packed.reserve(recent.slice(0, countToPack, Long.MAX_VALUE));
                removalsBefore = removals;
            }
            reservedSpace.fill();
            synchronized (this) {
                // If entries were dropped or replaced meanwhile, the copy may be outdated. Then
                // nothing is packed until the next call.
                if (removals == removalsBefore) {
                    packed.add(reservedSpace);
                    recent.dropFirst(countToPack);
                }
            }
        }
    }

    /**
     * Drops the entries up to an index, which must already be applied. Members that still need them
     * will have to get a snapshot.
     *
     * @throws StorageException if they were dropped before
     */
    public synchronized void compact(long index) throws StorageException {
        if (U64.le(index, compactedIndex)) {
            throw new StorageException(StorageException.Reason.COMPACTED);
        }
        if (U64.gt(index, last())) {
            throw new RaftFatalError(
                    "compact "
                            + Long.toUnsignedString(index)
                            + " is out of bound lastindex("
                            + Long.toUnsignedString(last())
                            + ")");
        }
        removals++;
        int lastDropped = position(index);
        compactedTerm = termAt(lastDropped);
        compactedIndex = index;
        int packedDropped = Math.min(lastDropped + 1, packed.count());
        packed.dropFirst(packedDropped);
        recent.dropFirst(lastDropped + 1 - packedDropped);
    }

    /**
     * Appends entries. If they overlap with existing ones, they replace those and everything after
     * them. New entries at indexes that {@link #compact} has already dropped are skipped.
     *
     * @throws RaftFatalError if there is a gap
     */
    public synchronized void append(List<Entry> added) {
        if (added.isEmpty()) {
            return;
        }
        long first = compactedIndex + 1;
        long addedFirst = added.get(0).index();
        if (U64.lt(addedFirst + added.size() - 1, first)) {
            return;
        }
        if (U64.gt(first, addedFirst)) {
            added = added.subList((int) (first - addedFirst), added.size());
            addedFirst = first;
        }
        if (U64.gt(addedFirst, last() + 1)) {
            throw new RaftFatalError(
                    "missing log entry [last: "
                            + Long.toUnsignedString(last())
                            + ", append at: "
                            + Long.toUnsignedString(addedFirst)
                            + "]");
        }
        if (addedFirst != last() + 1) {
            removals++;
        }
        int kept = (int) (addedFirst - first);
        packed.truncate(Math.min(kept, packed.count()));
        recent.truncate(kept - packed.count());
        recent.add(added);
    }
}
