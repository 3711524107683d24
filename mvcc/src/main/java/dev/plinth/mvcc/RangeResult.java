package dev.plinth.mvcc;

import dev.plinth.mvcc.codec.Bytes;
import dev.plinth.mvcc.codec.KeyValueEncoder;
import dev.plinth.mvcc.codec.KeyValueView;
import dev.plinth.mvcc.index.KeyState;
import dev.plinth.pagestore.UsedPages;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.Comparator;

/**
 * The result of a range query. It stores the positions of encoded {@code mvccpb.KeyValue}s, not
 * objects.
 *
 * <p>{@link #encoded} points into the database file's mapping or the write buffer. It is valid
 * until the {@link ReadView} that ran the query is closed. A server can copy it directly into its
 * response. The copies from {@link #key} and {@link #value} remain valid. Before you pass on or act
 * on any of these bytes, call {@link #recheck}, which throws if they came from a damaged page.
 *
 * <p>Not thread-safe; owned by the caller. Each entry has a slot in each of six arrays, 40 bytes in
 * total. The arrays grow by half.
 */
public final class RangeResult {
    private static final int INITIAL_ENTRIES = 4;

    private final KeyValueView parser = new KeyValueView();
    private final UsedPages usedPages = new UsedPages();
    private final long revision;

    // For each entry: where its encoded pair is, and its create revision, mod revision and version.
    private MemorySegment[] memories = new MemorySegment[INITIAL_ENTRIES];
    private long[] offsets = new long[INITIAL_ENTRIES];
    private int[] lengths = new int[INITIAL_ENTRIES];
    private long[] createRevisions = new long[INITIAL_ENTRIES];
    private long[] modRevisions = new long[INITIAL_ENTRIES];
    private long[] versions = new long[INITIAL_ENTRIES];
    private int size;

    /** The entry that {@link #parser} currently shows; -1 for none. */
    private int parsedEntry = -1;

    private long count;
    private boolean more;
    private boolean hasHitCopyLimit;

    RangeResult(long revision) {
        this.revision = revision;
    }

    /** Number of entries. */
    public int size() {
        return size;
    }

    /** Number of live keys in the interval at this revision, before applying limit and filters. */
    public long count() {
        return count;
    }

    /** Whether more entries follow, which a limit has cut off. */
    public boolean more() {
        return more;
    }

    /** The store's current revision at the time of the read, for the response header. */
    public long revision() {
        return revision;
    }

    /** Entry {@code i} as an encoded {@code mvccpb.KeyValue} in canonical proto3. */
    public MemorySegment encoded(int i) {
        return memories[i].asSlice(offsets[i], lengths[i]);
    }

    /**
     * The segment that contains entry {@code i} at {@link #encodedOffset}. Does not create a slice.
     */
    public MemorySegment memory(int i) {
        return memories[i];
    }

    /** Offset of the entry in {@link #memory}. */
    public long encodedOffset(int i) {
        return offsets[i];
    }

    /** Size of {@link #encoded} in bytes. */
    public int encodedSize(int i) {
        return lengths[i];
    }

    /** A copy of the key. */
    public byte[] key(int i) {
        return parse(i).key();
    }

    /** A copy of the value; empty if the query asked for keys only. */
    public byte[] value(int i) {
        return parse(i).value();
    }

    public long createRevision(int i) {
        return createRevisions[i];
    }

    public long modRevision(int i) {
        return modRevisions[i];
    }

    public long version(int i) {
        return versions[i];
    }

    /** Lease id; 0 if there is none, and always 0 with {@link RangeQuery.KeysOnly#FROM_INDEX}. */
    public long lease(int i) {
        return parse(i).lease();
    }

    /**
     * Makes sure that everything read from the pairs so far was intact. Call it once, after the
     * last read and before the view is closed.
     *
     * @throws dev.plinth.pagestore.error.DatabaseException.Corrupted if a page is damaged
     */
    public void recheck() {
        usedPages.recheck();
    }

    private KeyValueView parse(int i) {
        if (parsedEntry != i) {
            parser.wrap(memories[i], offsets[i], lengths[i]);
            parsedEntry = i;
        }
        return parser;
    }

    // --- for RangeReader ---

    UsedPages usedPages() {
        return usedPages;
    }

    void setCount(long value) {
        count = value;
    }

    void add(KeyState state, MemorySegment memory, long offset, int length) {
        if (size == lengths.length) {
            int capacity = size + size / 2;
            memories = Arrays.copyOf(memories, capacity);
            offsets = Arrays.copyOf(offsets, capacity);
            lengths = Arrays.copyOf(lengths, capacity);
            createRevisions = Arrays.copyOf(createRevisions, capacity);
            modRevisions = Arrays.copyOf(modRevisions, capacity);
            versions = Arrays.copyOf(versions, capacity);
        }
        memories[size] = memory;
        offsets[size] = offset;
        lengths[size] = length;
        createRevisions[size] = state.createRevision;
        modRevisions[size] = state.modRevision;
        versions[size] = state.version;
        size++;
    }

    /**
     * Adds an entry without its pair. Until {@link #locate} finds the pair, the entry's slot in
     * {@link #lengths} holds its sub-revision.
     */
    void addUnlocated(KeyState state) {
        add(state, MemorySegment.NULL, 0, state.subRevision);
    }

    /** Finds the pairs of all entries, which {@link #addUnlocated} must have added. */
    void locate(ValueLocator values) {
        for (int i = 0; i < size; i++) {
            // At this point, lengths[i] still holds the sub-revision.
            values.locate(modRevisions[i], lengths[i], usedPages);
            memories[i] = values.memory;
            offsets[i] = values.offset;
            lengths[i] = values.length;
        }
    }

    /** Keeps the first {@code limit} entries, or all if that is 0 or negative. */
    void truncate(long limit) {
        if (limit > 0 && size > limit) {
            size = (int) limit;
            more = true;
        }
    }

    /** Notes that entries are missing, because their copies would take too much memory. */
    void markCopyLimitHit() {
        hasHitCopyLimit = true;
        more = true;
    }

    boolean hasHitCopyLimit() {
        return hasHitCopyLimit;
    }

    void keepLast(int entries) {
        for (int i = 0; i < entries; i++) {
            swap(i, size - entries + i);
        }
        size = entries;
    }

    void reverse() {
        for (int i = 0; i < size / 2; i++) {
            swap(i, size - 1 - i);
        }
    }

    /**
     * Sorts the entries stably. The target must not be {@code KEY}, because the entries already
     * arrive in key order.
     */
    void sort(RangeQuery.SortTarget target, boolean descending) {
        Integer[] order = new Integer[size];
        Arrays.setAll(order, i -> i);
        Comparator<Integer> ascending =
                switch (target) {
                    case CREATE -> Comparator.comparingLong(i -> createRevisions[i]);
                    case MOD -> Comparator.comparingLong(i -> modRevisions[i]);
                    case VERSION -> Comparator.comparingLong(i -> versions[i]);
                    case VALUE -> byValue();
                    case KEY -> throw new IllegalArgumentException("sorting by key");
                };
        Arrays.sort(order, descending ? ascending.reversed() : ascending);
        reorder(order);
    }

    /** Compares the values where they are stored, because copies might not fit into the heap. */
    private Comparator<Integer> byValue() {
        long[] starts = new long[size];
        int[] sizes = new int[size];
        for (int i = 0; i < size; i++) {
            starts[i] = parse(i).valueOffset();
            sizes[i] = parse(i).valueLength();
        }
        return (a, b) -> {
            int common = Math.min(sizes[a], sizes[b]);
            long at =
                    MemorySegment.mismatch(
                            memories[a],
                            starts[a],
                            starts[a] + common,
                            memories[b],
                            starts[b],
                            starts[b] + common);
            return at < 0
                    ? Integer.compare(sizes[a], sizes[b])
                    : Byte.compareUnsigned(
                            memories[a].get(Bytes.BYTE, starts[a] + at),
                            memories[b].get(Bytes.BYTE, starts[b] + at));
        };
    }

    /**
     * Moves entry {@code order[i]} to place {@code i}, following each cycle of the permutation.
     * Overwrites {@code order} with -1 for each finished place.
     */
    private void reorder(Integer[] order) {
        Integer done = -1;
        for (int start = 0; start < size; start++) {
            int at = start;
            while (order[at] >= 0) {
                int from = order[at];
                order[at] = done;
                if (from != start) {
                    swap(at, from);
                    at = from;
                }
            }
        }
    }

    private void swap(int a, int b) {
        MemorySegment memory = memories[a];
        memories[a] = memories[b];
        memories[b] = memory;
        int length = lengths[a];
        lengths[a] = lengths[b];
        lengths[b] = length;
        swap(offsets, a, b);
        swap(createRevisions, a, b);
        swap(modRevisions, a, b);
        swap(versions, a, b);
        parsedEntry = -1;
    }

    private static void swap(long[] numbers, int a, int b) {
        long number = numbers[a];
        numbers[a] = numbers[b];
        numbers[b] = number;
    }

    /**
     * Replaces each pair by a copy without its value. Once the copies exceed {@code
     * copiedBytesMax}, it drops the remaining entries and calls {@link #markCopyLimitHit}.
     */
    void clearValues(long copiedBytesMax) {
        long copiedBytes = 0;
        for (int i = 0; i < size; i++) {
            if (copiedBytes > copiedBytesMax) {
                size = i;
                markCopyLimitHit();
                break;
            }
            KeyValueView pair = parse(i);
            byte[] key = pair.key();
            long lease = pair.lease();
            byte[] bytes =
                    new byte
                            [KeyValueEncoder.size(
                                    key,
                                    createRevisions[i],
                                    modRevisions[i],
                                    versions[i],
                                    new byte[0],
                                    lease)];
            KeyValueEncoder.write(
                    bytes,
                    /* at= */ 0,
                    key,
                    createRevisions[i],
                    modRevisions[i],
                    versions[i],
                    new byte[0],
                    lease);
            memories[i] = MemorySegment.ofArray(bytes);
            offsets[i] = 0;
            lengths[i] = bytes.length;
            copiedBytes += bytes.length;
        }
        parsedEntry = -1;
    }
}
