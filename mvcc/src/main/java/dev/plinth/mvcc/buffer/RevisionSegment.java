package dev.plinth.mvcc.buffer;

import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.Arrays;

/**
 * A series of consecutive revisions with their encoded pairs. Lookup is by array index: {@code main
 * - firstMain} gives the first entry of a main revision, and the sub-revision gives the entry.
 *
 * <p>The apply thread writes to it in place. Others only read up to the revision that was published
 * to them, so plain memory accesses are sufficient, except for the two counters: the apply thread
 * changes them while others look for the end of a published revision. It is full when it runs out
 * of either entries or bytes, and never grows. It takes up to {@value #DATA_BYTES} bytes of heap,
 * which are garbage collected when no reader and no watch event uses them.
 */
public final class RevisionSegment {
    static final int ENTRIES = 1024;
    static final int DATA_BYTES = 192 << 10;

    private static final VarHandle ENTRY_COUNT;
    private static final VarHandle MAIN_COUNT;

    static {
        try {
            MethodHandles.Lookup lookup = MethodHandles.lookup();
            ENTRY_COUNT = lookup.findVarHandle(RevisionSegment.class, "entries", int.class);
            MAIN_COUNT = lookup.findVarHandle(RevisionSegment.class, "mains", int.class);
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    private final long firstMain;
    private final int firstSub;
    private final byte[] data;
    private final MemorySegment memory;
    private final int[] entryOfMain = new int[ENTRIES + 1];
    private final int[] offsets = new int[ENTRIES + 1];
    private final boolean[] tombstones = new boolean[ENTRIES];
    private int entries;
    private int mains;

    RevisionSegment(long firstMain, int firstSub, int dataBytes) {
        this.firstMain = firstMain;
        this.firstSub = firstSub;
        this.data = new byte[dataBytes];
        this.memory = MemorySegment.ofArray(data);
    }

    boolean hasRoom(int bytes) {
        return entries < ENTRIES && data.length - offsets[entries] >= bytes;
    }

    /** Appends an entry. The caller must write its data to {@link #data} at the returned offset. */
    int append(long main, boolean tombstone, int bytes) {
        if (main - firstMain == mains) {
            entryOfMain[mains] = entries;
            MAIN_COUNT.setRelease(this, mains + 1);
        }
        int at = offsets[entries];
        tombstones[entries] = tombstone;
        offsets[entries + 1] = at + bytes;
        // Last, so that whoever counts this entry also sees where its main revision starts.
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

    /** The data of all entries, as a memory segment on a heap array. */
    public MemorySegment memory() {
        return memory;
    }

    public int offset(int entry) {
        return offsets[entry];
    }

    public int length(int entry) {
        return offsets[entry + 1] - offsets[entry];
    }

    public boolean isTombstone(int entry) {
        return tombstones[entry];
    }

    /** Number of entries with a main revision of at most {@code main}. */
    public int entriesUpTo(long main) {
        // Entries first: if the next revision begins meanwhile, we either see its start in the
        // second counter or none of its entries in the first one.
        int entriesSeen = (int) ENTRY_COUNT.getAcquire(this);
        int mainsSeen = (int) MAIN_COUNT.getAcquire(this);
        long index = main - firstMain + 1;
        return index <= 0 ? 0 : index >= mainsSeen ? entriesSeen : entryOfMain[(int) index];
    }

    /** Index of the first entry with a main revision of at least {@code main}. */
    public int entryFrom(long main) {
        return entriesUpTo(main - 1);
    }

    public long main(int entry) {
        int found = Arrays.binarySearch(entryOfMain, 0, (int) MAIN_COUNT.getAcquire(this), entry);
        return firstMain + (found >= 0 ? found : -found - 2);
    }

    public int sub(int entry, long main) {
        int index = (int) (main - firstMain);
        return entry - entryOfMain[index] + (index == 0 ? firstSub : 0);
    }

    public int bytes() {
        return offsets[entries];
    }
}
