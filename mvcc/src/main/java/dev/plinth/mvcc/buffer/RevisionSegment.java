package dev.plinth.mvcc.buffer;

import dev.plinth.pagestore.format.ValueSource;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * One part of the write buffer ({@link RevisionBuffer}): a series of consecutive changes, its
 * <em>entries</em>, with their encoded key-value pairs. A change has a <em>main</em> revision,
 * which is that of its transaction, and a <em>sub</em>-revision, its number within the transaction.
 * Lookup needs no search: {@code firstEntryOfMain[main - firstMain]} is the first entry of a main
 * revision, and the sub-revision counts from there.
 *
 * <p>The apply loop writes to it in place. Others only read up to the revision that was published
 * to them, so plain memory accesses are mostly sufficient. Two things need release and acquire: the
 * counts, which grow while readers look for the end of a published revision, and the elements of
 * {@code sources}, which a reader replaces when it joins a pair. A segment is full when it runs out
 * of either entries or bytes, and never grows. Its own data takes up to {@value #DATA_BYTES_MAX}
 * bytes, unless it is a single long pair.
 *
 * <p>A value may be <em>shared</em>: it stays in the array in which it arrived, and the segment has
 * only the pair's other fields. A flush copies these pieces straight into the page. The first
 * reader that needs the whole pair <em>joins</em> the pieces in a new array, which the segment then
 * keeps instead of the value's array.
 *
 * <p>{@link SpilledSegment} keeps its entries in a file, and leaves the arrays of this class empty.
 * So it must override every method with which readers access entries.
 */
public sealed class RevisionSegment implements ValueSource permits SpilledSegment {
    static final int ENTRIES_MAX = 1024;
    static final int DATA_BYTES_MAX = 192 << 10;

    private static final VarHandle ENTRY_COUNT;
    private static final VarHandle MAIN_COUNT;
    private static final VarHandle SOURCE_ELEMENT =
            MethodHandles.arrayElementVarHandle(Object[].class);

    static {
        try {
            MethodHandles.Lookup lookup = MethodHandles.lookup();
            ENTRY_COUNT = lookup.findVarHandle(RevisionSegment.class, "entryCount", int.class);
            MAIN_COUNT = lookup.findVarHandle(RevisionSegment.class, "mainCount", int.class);
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    final long firstMain;
    final int firstSub;
    private final byte[] data;
    private final MemorySegment dataView;
    private final int[] firstEntryOfMain;

    /** Where each entry begins in {@link #data}. The element after the last entry marks its end. */
    private final int[] offsets;

    private final boolean[] tombstones;

    /**
     * The shared values, by entry.
     *
     * @param sources the value's array, or later the joined pair as a memory segment
     * @param offsets where the value is in its array
     * @param lengths 0 for an entry without a shared value
     * @param insertionOffsets where the value belongs in the data
     */
    private record SharedValues(
            @Nullable Object[] sources, int[] offsets, int[] lengths, int[] insertionOffsets) {
        SharedValues(int entryCount) {
            this(
                    new Object[entryCount],
                    new int[entryCount],
                    new int[entryCount],
                    new int[entryCount]);
        }
    }

    private static final SharedValues NOTHING_SHARED = new SharedValues(ENTRIES_MAX);

    /**
     * Null until the first shared value, because these arrays take more bytes per entry than most
     * tombstones do. The apply loop may set this while another thread reads an older entry. That
     * thread sees null or a complete object, whose fields are final. Either way, its entry is not
     * shared.
     */
    private @Nullable SharedValues shared;

    private int entryCount;

    /** Number of main revisions that have entries here. */
    private int mainCount;

    private long sharedBytes;

    RevisionSegment(long firstMain, int firstSub, int dataBytes, int entriesMax) {
        this.firstMain = firstMain;
        this.firstSub = firstSub;
        this.data = new byte[dataBytes];
        this.dataView = MemorySegment.ofArray(data);
        this.firstEntryOfMain = new int[entriesMax + 1];
        this.offsets = new int[entriesMax + 1];
        this.tombstones = new boolean[entriesMax];
    }

    boolean hasRoom(int bytes) {
        return entryCount < tombstones.length && data.length - offsets[entryCount] >= bytes;
    }

    /**
     * Gives the last entry a value that stays in {@code array}. Within its pair, the value belongs
     * at {@code insertionOffset} of {@link #data}.
     */
    void setSharedValue(int insertionOffset, byte[] array, int offset, int length) {
        if (shared == null) {
            shared = new SharedValues(tombstones.length);
        }
        int entry = entryCount - 1;
        shared.sources[entry] = array;
        shared.offsets[entry] = offset;
        shared.lengths[entry] = length;
        shared.insertionOffsets[entry] = insertionOffset;
        sharedBytes += array.length;
    }

    private SharedValues shared() {
        SharedValues values = shared;
        return values == null ? NOTHING_SHARED : values;
    }

    /** Number of entries. Only for the apply loop. */
    int entryCount() {
        return entryCount;
    }

    /** How much of {@link #data} is in use. */
    int dataBytes() {
        return offsets[entryCount];
    }

    /** Appends an entry. The caller must write its data to {@link #data} at the returned offset. */
    int append(long main, boolean tombstone, int bytes) {
        if (main - firstMain == mainCount) { // the first entry of this main revision
            firstEntryOfMain[mainCount] = entryCount;
            MAIN_COUNT.setRelease(this, mainCount + 1);
        }
        int at = offsets[entryCount];
        tombstones[entryCount] = tombstone;
        offsets[entryCount + 1] = at + bytes;
        // Increase the count last, so that whoever counts this entry also sees where its main
        // revision starts.
        ENTRY_COUNT.setRelease(this, entryCount + 1);
        return at;
    }

    byte[] data() {
        return data;
    }

    public boolean startsAtOrBefore(long main, int sub) {
        return main > firstMain || (main == firstMain && sub >= firstSub);
    }

    /** Index of the entry for a revision that this segment contains. */
    public int entry(long main, int sub) {
        int index = (int) (main - firstMain);
        return firstEntryOfMain[index] + (index == 0 ? sub - firstSub : sub);
    }

    /** The memory that has an entry's pair in one piece, at {@link #offset}. */
    public MemorySegment memory(int entry) {
        SharedValues values = shared();
        if (values.lengths[entry] == 0) {
            return dataView;
        }
        if ((Object) SOURCE_ELEMENT.getAcquire(values.sources, entry)
                instanceof MemorySegment joined) {
            return joined;
        }
        // If several readers get here, each makes the same bytes.
        MemorySegment joined = MemorySegment.ofArray(new byte[length(entry)]);
        copyTo(entry, joined, 0);
        SOURCE_ELEMENT.setRelease(values.sources, entry, (Object) joined);
        return joined;
    }

    /**
     * Where an entry's pair begins in the result of {@code memory(entry)}. A joined pair has memory
     * of its own, and begins at 0.
     */
    public int offset(int entry) {
        return shared().lengths[entry] == 0 ? offsets[entry] : 0;
    }

    @Override
    public int length(int entry) {
        return offsets[entry + 1] - offsets[entry] + shared().lengths[entry];
    }

    @Override
    public void copyTo(int entry, MemorySegment target, long offset) {
        int start = offsets[entry];
        SharedValues values = shared();
        int valueLength = values.lengths[entry];
        if (valueLength == 0) {
            copy(data, start, target, offset, length(entry));
            return;
        }
        Object source = SOURCE_ELEMENT.getAcquire(values.sources, entry);
        if (source instanceof byte[] array) {
            int insertionOffset = values.insertionOffsets[entry];
            long valueAt = offset + insertionOffset - start;
            copy(data, start, target, offset, insertionOffset - start);
            copy(array, values.offsets[entry], target, valueAt, valueLength);
            copy(
                    data,
                    insertionOffset,
                    target,
                    valueAt + valueLength,
                    offsets[entry + 1] - insertionOffset);
        } else {
            MemorySegment.copy((MemorySegment) source, 0, target, offset, length(entry));
        }
    }

    private static void copy(byte[] source, int from, MemorySegment target, long to, int length) {
        MemorySegment.copy(source, from, target, ValueLayout.JAVA_BYTE, to, length);
    }

    public boolean isTombstone(int entry) {
        return tombstones[entry];
    }

    /** Number of entries with a main revision of at most {@code main}. */
    public int entryCountUpTo(long main) {
        // Read the number of entries first. If the next revision begins meanwhile, then either
        // mainsSeen includes that revision, or entriesSeen includes none of its entries.
        int entriesSeen = (int) ENTRY_COUNT.getAcquire(this);
        int mainsSeen = (int) MAIN_COUNT.getAcquire(this);
        // The result is the position at which the next main revision begins.
        long index = main - firstMain + 1;
        return index <= 0 ? 0 : index >= mainsSeen ? entriesSeen : firstEntryOfMain[(int) index];
    }

    /** Index of the first entry with a main revision of at least {@code main}. */
    public int firstEntryFrom(long main) {
        return entryCountUpTo(main - 1);
    }

    /** The main revision of an entry. */
    public long mainRevision(int entry) {
        int found =
                Arrays.binarySearch(firstEntryOfMain, 0, (int) MAIN_COUNT.getAcquire(this), entry);
        // If the entry is not the first of its revision, -found - 2 is the element before the
        // insertion point.
        return firstMain + (found >= 0 ? found : -found - 2);
    }

    /** The sub-revision of an entry, given its main revision. */
    public int subRevision(int entry, long main) {
        int index = (int) (main - firstMain);
        return entry - firstEntryOfMain[index] + (index == 0 ? firstSub : 0);
    }

    /** Size of the pairs. A shared value counts with its whole array. */
    public long pairBytes() {
        return dataBytes() + sharedBytes;
    }

    /** Size of the segment's own arrays, used or not. */
    public int capacityBytes() {
        // Each entry has a tombstone flag and an element in two arrays. Shared values add four more
        // arrays.
        int perEntry = 1 + (shared == null ? 2 : 6) * Integer.BYTES;
        return data.length + tombstones.length * perEntry;
    }
}
