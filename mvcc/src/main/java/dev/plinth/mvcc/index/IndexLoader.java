package dev.plinth.mvcc.index;

import static dev.plinth.mvcc.index.IndexMemory.BYTE;
import static dev.plinth.mvcc.index.IndexMemory.INT;
import static dev.plinth.mvcc.index.IndexMemory.LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * Fills a {@link KeyIndex} with the revisions of a database, when a store opens without a saved
 * index. They arrive in order of revision, so the loader collects them and sorts them by key. It
 * then builds the tree from the leaves up and writes each node once, instead of copying a leaf for
 * every key in it.
 *
 * <p>It uses native memory up to the given limit and, while sorting, about half as much heap. A
 * larger database takes several rounds. Each one rebuilds the leaves that it adds to, and keeps the
 * others.
 *
 * <pre>
 *   record:  u32 key length, key, u64 main, u32 sub, u8 tombstone, u64 create, u64 version
 * </pre>
 */
public final class IndexLoader implements AutoCloseable {
    private static final int FIRST_BYTES = 64 << 10;
    private static final int FIXED_BYTES = 33;

    /** A loader may use this much memory without permits from the semaphore that loaders share. */
    static final int OWN_BYTES = 1 << 20;

    /** A record within the limit, plus one more revision. */
    private static final int RECORD_MAX_BYTES = RecordWriter.INLINE_MAX_BYTES + 128;

    private final KeyIndex index;
    private final int batchBytesMax;
    private final @Nullable Semaphore sharedBytes;
    private final Arena arena = Arena.ofConfined();

    /**
     * The existing record, to which the next revision is added. Longer records continue in separate
     * blocks.
     */
    private final MemorySegment older = arena.allocate(RECORD_MAX_BYTES);

    private Arena batchArena = Arena.ofConfined();
    private MemorySegment batch;

    private int[] records = new int[1024];
    private int count;
    private int used;
    private int borrowedBytes;

    /**
     * @param batchBytesMax memory limit; a revision takes 33 bytes plus its key
     */
    public IndexLoader(KeyIndex index, int batchBytesMax) {
        this(index, batchBytesMax, null);
    }

    /**
     * @param sharedBytes a permit for each byte that several loaders may use together. If they are
     *     gone, this one takes more rounds
     */
    public IndexLoader(KeyIndex index, int batchBytesMax, @Nullable Semaphore sharedBytes) {
        this.sharedBytes = sharedBytes;
        this.index = index;
        this.batchBytesMax = batchBytesMax;
        this.batch = batchArena.allocate(Math.min(FIRST_BYTES, batchBytesMax), 8);
    }

    /**
     * Adds a revision read from the database. The first one of a key may be from the middle of its
     * life, or a tombstone.
     *
     * @param keyMemory contains the key at {@code keyAt}
     */
    public void add(
            MemorySegment keyMemory,
            long keyAt,
            int keyLength,
            long main,
            int sub,
            boolean tombstone,
            long create,
            long version) {
        if (!hasRoom(keyLength)) {
            enter();
        }
        if (!hasRoom(keyLength)) {
            // Too large for a batch. Older revisions are in the index by now.
            byte[] key = new byte[keyLength];
            MemorySegment.copy(keyMemory, BYTE, keyAt, key, 0, keyLength);
            index.restore(key, main, sub, tombstone, create, version);
            return;
        }

        if (count == records.length) {
            records = Arrays.copyOf(records, count + (count >> 1));
        }
        records[count++] = used;
        batch.set(INT, used, keyLength);
        MemorySegment.copy(keyMemory, keyAt, batch, used + 4L, keyLength);
        long at = used + 4L + keyLength;
        batch.set(LONG, at, main);
        batch.set(INT, at + 8, sub);
        batch.set(BYTE, at + 12, (byte) (tombstone ? 1 : 0));
        batch.set(LONG, at + 13, create);
        batch.set(LONG, at + 21, version);
        used += FIXED_BYTES + keyLength;
    }

    /**
     * Whether the batch has room for another revision, after growing it if the limits allow. The
     * JDK zeroes new memory, so we only allocate what we will soon use.
     */
    private boolean hasRoom(int keyLength) {
        long needed = (long) used + FIXED_BYTES + keyLength;
        if (needed <= batch.byteSize()) {
            return true;
        }
        int size = (int) Math.min(batchBytesMax, Math.max(needed, 2 * batch.byteSize()));
        int more = Math.max(0, size - OWN_BYTES) - borrowedBytes;
        if (needed > size || (sharedBytes != null && !sharedBytes.tryAcquire(more))) {
            return false;
        }
        borrowedBytes += more;
        grow(size);
        return true;
    }

    private void grow(int size) {
        Arena larger = Arena.ofConfined();
        MemorySegment grown = larger.allocate(size, 8);
        MemorySegment.copy(batch, 0, grown, 0, used);
        batchArena.close();
        batchArena = larger;
        batch = grown;
    }

    /** Inserts everything collected so far. */
    public void finish() {
        enter();
    }

    /** Sorts the collected batch, merges it into the index, and empties it. */
    private void enter() {
        if (count > 0) {
            new KeySorter(batch, records, count).sort();
            index.rebuild((nodes, root) -> new Merge(nodes).into(root));
        }
        count = 0;
        used = 0;
    }

    /** Builds a new tree from an old one and the sorted batch. */
    private final class Merge {
        private final TreeNodes nodes;
        private final TreeBuilder builder;
        private final RecordWriter writer;
        private final LeafEntries old = new LeafEntries();

        /** The first record of the batch that is not in the new tree yet. */
        private int next;

        Merge(TreeNodes nodes) {
            this.nodes = nodes;
            this.builder = new TreeBuilder(nodes);
            this.writer = new RecordWriter(nodes.memory);
        }

        /** Returns the new root. The old tree is gone afterwards. */
        int into(int root) {
            if (root != 0) {
                visit(root, new byte[0], null);
            }
            addNewKeys(null);
            return builder.build();
        }

        /** Merges a node whose keys are in {@code [lowest, end)}; null stands for no end. */
        private void visit(int ref, byte[] lowest, byte @Nullable [] end) {
            MemorySegment s = nodes.memory.slab(ref);
            long o = IndexMemory.offset(ref);
            if (!IndexNode.isLeaf(s, o)) {
                BranchEntries children = new BranchEntries();
                children.addAll(s, o, lowest);
                nodes.release(ref);
                for (int i = 0; i < children.count(); i++) {
                    byte[] limit = i + 1 < children.count() ? children.separator(i + 1) : end;
                    visit(children.ref(i), children.separator(i), limit);
                }
            } else if (isNextBefore(end)) {
                old.clear();
                old.addAll(s, o, 0, IndexNode.count(s, o));
                nodes.release(ref);
                builder.continueAt(lowest);
                for (int i = 0; i < old.count(); i++) {
                    byte[] key = old.key(i);
                    addNewKeys(key);
                    builder.add(key, withRevisions(key, old.record(i)));
                }
                addNewKeys(end);
            } else {
                builder.addLeaf(lowest, ref);
            }
        }

        private boolean isNextBefore(byte @Nullable [] end) {
            return next < count && (end == null || compare(end, records[next]) > 0);
        }

        private void addNewKeys(byte @Nullable [] end) {
            while (isNextBefore(end)) {
                byte[] key = LongKeys.store(key(records[next]), nodes);
                long at = afterKey(records[next++]);
                writer.first(
                        batch.get(LONG, at),
                        batch.get(INT, at + 8),
                        batch.get(BYTE, at + 12) != 0,
                        batch.get(LONG, at + 13),
                        batch.get(LONG, at + 21));
                builder.add(key, withRevisions(key, writer.copy()));
            }
        }

        /** Compares a stored key with the key of a record in the batch. */
        private int compare(byte[] stored, int record) {
            int length = batch.get(INT, record);
            if (LongKeys.isLong(stored.length) && LongKeys.isLong(length)) {
                MemorySegment key = batch.asSlice(record + 4L, length);
                return -LongKeys.compare(key, 0, MemorySegment.ofArray(stored), 0, nodes.memory);
            }
            return IndexNode.compare(stored, 0, batch, record + 4L, length);
        }

        /** Adds the next revisions of the batch to a record, as far as they are of its key. */
        private byte[] withRevisions(byte[] key, byte[] record) {
            byte[] newest = record;
            while (next < count && compare(key, records[next]) == 0) {
                long at = afterKey(records[next++]);
                boolean tombstone = batch.get(BYTE, at + 12) != 0;
                boolean isDead = (newest[0] & RecordCursor.TOMBSTONE) != 0;
                if (!(tombstone && isDead)) { // a second tombstone in a row changes nothing
                    MemorySegment.copy(newest, 0, older, BYTE, 0, newest.length);
                    long main = batch.get(LONG, at);
                    // A compaction that has skipped a damaged page leaves gaps in the history.
                    writer.next(
                            older,
                            0,
                            newest.length,
                            main,
                            batch.get(INT, at + 8),
                            tombstone,
                            batch.get(LONG, at + 13),
                            batch.get(LONG, at + 21));
                    newest = writer.copy();
                }
            }
            return newest;
        }
    }

    private long afterKey(int record) {
        return record + 4L + batch.get(INT, record);
    }

    private byte[] key(int record) {
        byte[] key = new byte[batch.get(INT, record)];
        MemorySegment.copy(batch, BYTE, record + 4L, key, 0, key.length);
        return key;
    }

    /** Frees the memory. */
    @Override
    public void close() {
        batchArena.close();
        arena.close();
        if (sharedBytes != null) {
            sharedBytes.release(borrowedBytes);
        }
    }
}
