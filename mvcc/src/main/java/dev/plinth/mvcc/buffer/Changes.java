package dev.plinth.mvcc.buffer;

import dev.plinth.mvcc.codec.KeyValueView;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The changes of one write transaction, in order, with their positions in the write buffer. One
 * object serves all transactions, so that the usual small ones allocate nothing.
 */
public final class Changes {
    /** Arrays for more changes than this are not kept for the next transaction. */
    static final int KEPT_MAX = 1024;

    private byte[] @Nullable [] keys = new byte[8][];
    private RevisionSegment[] segments = new RevisionSegment[8];
    private int[] entries = new int[8];
    private boolean[] tombstones = new boolean[8];
    private long[] creates = new long[8];
    private final KeyValueView parser = new KeyValueView();
    private int count;

    /** Removes all changes. Afterwards, this object keeps no key and no segment in memory. */
    public void clear() {
        Arrays.fill(keys, 0, count, null);
        Arrays.fill(segments, 0, count, null);
        count = 0;
        if (keys.length > KEPT_MAX) {
            resize(KEPT_MAX);
        }
    }

    /** Adds a change. Do not modify {@code key} afterwards. */
    public void add(
            byte[] key, boolean tombstone, long create, RevisionSegment segment, int entry) {
        if (count == keys.length) {
            resize(count + count / 2);
        }
        // The keys of a large delete would take as much memory as its tombstones.
        keys[count] = tombstone && count >= KEPT_MAX ? null : key;
        segments[count] = segment;
        entries[count] = entry;
        tombstones[count] = tombstone;
        creates[count] = create;
        count++;
    }

    private void resize(int size) {
        keys = Arrays.copyOf(keys, size);
        segments = Arrays.copyOf(segments, size);
        entries = Arrays.copyOf(entries, size);
        tombstones = Arrays.copyOf(tombstones, size);
        creates = Arrays.copyOf(creates, size);
    }

    /** For how many changes there is room without an allocation. */
    int capacity() {
        return keys.length;
    }

    public int count() {
        return count;
    }

    public byte[] key(int i) {
        byte[] key = keys[i];
        if (key != null) {
            return key;
        }
        RevisionSegment segment = segments[i];
        return parser.wrap(segment.memory(entries[i]), segment.offset(entries[i]), length(i)).key();
    }

    public boolean isTombstone(int i) {
        return tombstones[i];
    }

    public long create(int i) {
        return creates[i];
    }

    /** Copies the encoded pair, {@link #length} bytes. */
    public void copyTo(int i, byte[] target, int at) {
        segments[i].copyTo(entries[i], MemorySegment.ofArray(target), at);
    }

    public int length(int i) {
        return segments[i].length(entries[i]);
    }
}
