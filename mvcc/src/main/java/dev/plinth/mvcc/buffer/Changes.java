package dev.plinth.mvcc.buffer;

import dev.plinth.mvcc.codec.KeyValueView;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Lists the changes of one write transaction for its watchers, in order, with their positions in
 * the write buffer. One object serves all transactions, so that the usual small ones allocate
 * nothing. A very large transaction <em>spills</em> from memory to a scratch file ({@link
 * RevisionBuffer}). This object then only counts the changes, and looks them up in the write buffer
 * when they are needed.
 */
public final class Changes {
    /** Arrays for more changes than this are not kept for the next transaction. */
    static final int RETAINED_CAPACITY_MAX = 1024;

    // For each change: its key (null if it must be parsed from the pair), its segment of the write
    // buffer, its entry there, whether it is a deletion, and the key's create revision.
    private byte[] @Nullable [] keys = new byte[8][];
    private RevisionSegment[] segments = new RevisionSegment[8];
    private int[] entries = new int[8];
    private boolean[] tombstones = new boolean[8];
    private long[] createRevisions = new long[8];
    private final KeyValueView parser = new KeyValueView();
    private int count;

    /** Set instead of the arrays, for a transaction that has spilled. */
    private @Nullable RevisionBuffer spilledBuffer;

    /**
     * The revision of the transaction that has spilled. The position of a change in this list is
     * its sub-revision.
     */
    private long spilledRevision;

    /** Removes all changes. Afterwards, this object keeps no key and no segment in memory. */
    public void clear() {
        if (spilledBuffer == null) {
            Arrays.fill(keys, 0, count, null);
            Arrays.fill(segments, 0, count, null);
        }
        spilledBuffer = null;
        count = 0;
        if (keys.length > RETAINED_CAPACITY_MAX) {
            resize(RETAINED_CAPACITY_MAX);
        }
    }

    /** Adds a change. Do not modify {@code key} afterwards. */
    public void add(
            byte[] key,
            boolean tombstone,
            long createRevision,
            RevisionSegment segment,
            int entry) {
        if (count == keys.length) {
            resize(count + count / 2);
        }
        // Do not keep the keys of a large delete, which would double its memory. They are parsed
        // from the buffer when needed.
        keys[count] = tombstone && count >= RETAINED_CAPACITY_MAX ? null : key;
        segments[count] = segment;
        entries[count] = entry;
        tombstones[count] = tombstone;
        createRevisions[count] = createRevision;
        count++;
    }

    /**
     * Adds the buffer's last change, for a transaction that has spilled. Forgets the keys and
     * segments of the earlier ones, which would otherwise stay on the heap.
     */
    public void addSpilled(RevisionBuffer source, long revision) {
        if (spilledBuffer == null) {
            int countSoFar = count;
            clear();
            count = countSoFar;
            spilledBuffer = source;
            spilledRevision = revision;
        }
        count++;
    }

    /**
     * The segment with change {@code i}. After a spill, that is the last one which begins at or
     * before the change.
     */
    private RevisionSegment segment(int i) {
        if (spilledBuffer == null) {
            return segments[i];
        }
        RevisionSegment[] all = spilledBuffer.segments();
        int low = 0;
        int high = all.length - 1;
        while (low < high) {
            int middle = (low + high + 1) >>> 1;
            if (all[middle].startsAtOrBefore(spilledRevision, i)) {
                low = middle;
            } else {
                high = middle - 1;
            }
        }
        return all[low];
    }

    private int entry(RevisionSegment segment, int i) {
        return spilledBuffer == null ? entries[i] : segment.entry(spilledRevision, i);
    }

    private KeyValueView parse(int i) {
        RevisionSegment segment = segment(i);
        int entry = entry(segment, i);
        return parser.wrap(segment.memory(entry), segment.offset(entry), segment.length(entry));
    }

    private void resize(int size) {
        keys = Arrays.copyOf(keys, size);
        segments = Arrays.copyOf(segments, size);
        entries = Arrays.copyOf(entries, size);
        tombstones = Arrays.copyOf(tombstones, size);
        createRevisions = Arrays.copyOf(createRevisions, size);
    }

    /** For how many changes there is room without an allocation. */
    int capacity() {
        return keys.length;
    }

    public int count() {
        return count;
    }

    public byte[] key(int i) {
        byte[] key = spilledBuffer == null ? keys[i] : null;
        return key != null ? key : parse(i).key();
    }

    public boolean isTombstone(int i) {
        if (spilledBuffer == null) {
            return tombstones[i];
        }
        RevisionSegment segment = segment(i);
        return segment.isTombstone(entry(segment, i));
    }

    /** The create revision of the key of change {@code i}; 0 for a deletion. */
    public long createRevision(int i) {
        return spilledBuffer == null ? createRevisions[i] : parse(i).create();
    }

    /** Copies the encoded pair of change {@code i}, which has {@link #length} bytes. */
    public void copyTo(int i, byte[] target, int at) {
        RevisionSegment segment = segment(i);
        segment.copyTo(entry(segment, i), MemorySegment.ofArray(target), at);
    }

    public int length(int i) {
        RevisionSegment segment = segment(i);
        return segment.length(entry(segment, i));
    }
}
