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
 * Lookup needs no search: {@code entryOfMain[main - firstMain]} is the first entry of a main
 * revision, and the sub-revision counts from there.
 *
 * <p>The apply thread writes to it in place. Others only read up to the revision that was published
 * to them, so plain memory accesses are sufficient, except for the counters {@code entries} and
 * {@code mains}: the apply thread changes them while others look for the end of a published
 * revision. A segment is full when it runs out of either entries or bytes, and never grows. Its own
 * data takes up to {@value #DATA_BYTES} bytes, unless it is a single long pair.
 *
 * <p>A value may be <em>shared</em>: it stays in the array in which it came, and the segment has
 * only the fields around it. A flush copies the pieces straight into the page. The first reader
 * that needs the pair in one piece joins them, and its copy takes the place of that array.
 */
public sealed class RevisionSegment implements ValueSource permits SpilledSegment {
    static final int ENTRIES = 1024;
    static final int DATA_BYTES = 192 << 10;

    private static final VarHandle ENTRY_COUNT;
    private static final VarHandle MAIN_COUNT;
    private static final VarHandle OUTSIDE_ELEMENT =
            MethodHandles.arrayElementVarHandle(Object[].class);

    static {
        try {
            MethodHandles.Lookup lookup = MethodHandles.lookup();
            ENTRY_COUNT = lookup.findVarHandle(RevisionSegment.class, "entries", int.class);
            MAIN_COUNT = lookup.findVarHandle(RevisionSegment.class, "mains", int.class);
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    final long firstMain;
    final int firstSub;
    private final byte[] data;
    private final MemorySegment memory;
    private final int[] entryOfMain;

    /** Where each entry begins in {@link #data}. The element after the last entry marks its end. */
    private final int[] offsets;

    private final boolean[] tombstones;

    /**
     * The shared values, by entry. The reader of an earlier entry may see this object without
     * synchronization. That is safe, because its fields are final.
     *
     * @param outside the value's array, or later the joined pair as a memory segment
     * @param offsets where the value is in its array
     * @param lengths 0 for an entry without a shared value
     * @param gaps where the value belongs in the data
     */
    private record Shared(@Nullable Object[] outside, int[] offsets, int[] lengths, int[] gaps) {
        Shared(int entries) {
            this(new Object[entries], new int[entries], new int[entries], new int[entries]);
        }
    }

    private static final Shared NOTHING_SHARED = new Shared(ENTRIES);

    /**
     * Null until the first shared value, because these arrays take more bytes per entry than most
     * tombstones do.
     */
    private @Nullable Shared shared;

    private int entries;

    /** Number of main revisions that have entries here. */
    private int mains;

    private long sharedBytes;

    RevisionSegment(long firstMain, int firstSub, int dataBytes, int entriesMax) {
        this.firstMain = firstMain;
        this.firstSub = firstSub;
        this.data = new byte[dataBytes];
        this.memory = MemorySegment.ofArray(data);
        this.entryOfMain = new int[entriesMax + 1];
        this.offsets = new int[entriesMax + 1];
        this.tombstones = new boolean[entriesMax];
    }

    boolean hasRoom(int bytes) {
        return entries < tombstones.length && data.length - offsets[entries] >= bytes;
    }

    /** Gives the last entry a value that is not in the data, and belongs at {@code gap} there. */
    void share(int gap, byte[] array, int offset, int length) {
        if (shared == null) {
            shared = new Shared(tombstones.length);
        }
        int entry = entries - 1;
        shared.outside[entry] = array;
        shared.offsets[entry] = offset;
        shared.lengths[entry] = length;
        shared.gaps[entry] = gap;
        sharedBytes += array.length;
    }

    private Shared shared() {
        Shared values = shared;
        return values == null ? NOTHING_SHARED : values;
    }

    /** Number of entries. Only for the apply thread. */
    int entries() {
        return entries;
    }

    /** How much of {@link #data} is in use. */
    int dataBytes() {
        return offsets[entries];
    }

    /** Appends an entry. The caller must write its data to {@link #data} at the returned offset. */
    int append(long main, boolean tombstone, int bytes) {
        if (main - firstMain == mains) { // the first entry of this main revision
            entryOfMain[mains] = entries;
            MAIN_COUNT.setRelease(this, mains + 1);
        }
        int at = offsets[entries];
        tombstones[entries] = tombstone;
        offsets[entries + 1] = at + bytes;
        // Increase the count last, so that whoever counts this entry also sees where its main
        // revision starts.
        ENTRY_COUNT.setRelease(this, entries + 1);
        return at;
    }

    byte[] data() {
        return data;
    }

    /** Whether the revision is in this segment or after it. */
    public boolean reaches(long main, int sub) {
        return main > firstMain || (main == firstMain && sub >= firstSub);
    }

    /** Index of the entry for a revision that this segment contains. */
    public int entry(long main, int sub) {
        int index = (int) (main - firstMain);
        return entryOfMain[index] + (index == 0 ? sub - firstSub : sub);
    }

    /** The memory that has an entry's pair in one piece, at {@link #offset}. */
    public MemorySegment memory(int entry) {
        Shared values = shared();
        if (values.lengths[entry] == 0) {
            return memory;
        }
        if ((Object) OUTSIDE_ELEMENT.getAcquire(values.outside, entry)
                instanceof MemorySegment joined) {
            return joined;
        }
        // If several readers get here, each makes the same bytes.
        MemorySegment joined = MemorySegment.ofArray(new byte[length(entry)]);
        copyTo(entry, joined, 0);
        OUTSIDE_ELEMENT.setRelease(values.outside, entry, (Object) joined);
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
        Shared values = shared();
        int valueLength = values.lengths[entry];
        if (valueLength == 0) {
            copy(data, start, target, offset, length(entry));
            return;
        }
        Object held = OUTSIDE_ELEMENT.getAcquire(values.outside, entry);
        if (held instanceof byte[] array) {
            int gap = values.gaps[entry];
            long valueAt = offset + gap - start;
            copy(data, start, target, offset, gap - start);
            copy(array, values.offsets[entry], target, valueAt, valueLength);
            copy(data, gap, target, valueAt + valueLength, offsets[entry + 1] - gap);
        } else {
            MemorySegment.copy((MemorySegment) held, 0, target, offset, length(entry));
        }
    }

    private static void copy(byte[] source, int from, MemorySegment target, long to, int length) {
        MemorySegment.copy(source, from, target, ValueLayout.JAVA_BYTE, to, length);
    }

    public boolean isTombstone(int entry) {
        return tombstones[entry];
    }

    /** Number of entries with a main revision of at most {@code main}. */
    public int entriesUpTo(long main) {
        // Read the number of entries first. If the next revision begins meanwhile, we either see
        // its start in the
        // second counter or none of its entries in the first one.
        int entriesSeen = (int) ENTRY_COUNT.getAcquire(this);
        int mainsSeen = (int) MAIN_COUNT.getAcquire(this);
        // The result is the position at which the next main revision begins.
        long index = main - firstMain + 1;
        return index <= 0 ? 0 : index >= mainsSeen ? entriesSeen : entryOfMain[(int) index];
    }

    /** Index of the first entry with a main revision of at least {@code main}. */
    public int entryFrom(long main) {
        return entriesUpTo(main - 1);
    }

    /** The main revision of an entry. */
    public long main(int entry) {
        int found = Arrays.binarySearch(entryOfMain, 0, (int) MAIN_COUNT.getAcquire(this), entry);
        // If the entry is not the first of its revision, -found - 2 is the element before the
        // insertion point.
        return firstMain + (found >= 0 ? found : -found - 2);
    }

    /** The sub-revision of an entry, given its main revision. */
    public int sub(int entry, long main) {
        int index = (int) (main - firstMain);
        return entry - entryOfMain[index] + (index == 0 ? firstSub : 0);
    }

    /** Size of the pairs. A shared value counts with its whole array. */
    public long bytes() {
        return dataBytes() + sharedBytes;
    }

    /** Size of the segment's own arrays, used or not. */
    public int capacityBytes() {
        // A tombstone flag, and an element in two arrays of ints, or in four more with shared
        // values.
        int perEntry = 1 + (shared == null ? 2 : 6) * Integer.BYTES;
        return data.length + tombstones.length * perEntry;
    }
}
