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
 * index. The database delivers them in order of revision, so the loader collects them and sorts
 * them by key. It then builds the tree from the leaves up and writes each node once, instead of
 * copying a leaf for every key in it.
 *
 * <p>It uses native memory up to the given limit and, while sorting, about half as much heap. A
 * larger database takes several rounds. Each one rebuilds the leaves that it adds to, and keeps the
 * others.
 *
 * <p>A round collects its revisions in the <em>batch</em>, with one record for each, in the format
 * below. An <em>index record</em> is something else: it lists all revisions of one key in a leaf.
 *
 * <pre>
 *   record:  u32 key length, key, u64 main, u32 sub, u8 tombstone, u64 create, u64 version
 * </pre>
 */
public final class IndexLoader implements AutoCloseable {
    private static final int FIRST_BATCH_BYTES = 64 << 10;
    private static final int BYTES_BESIDES_KEY = 33;

    /** A loader may use this much memory without permits from the semaphore that loaders share. */
    static final int BYTES_WITHOUT_PERMITS = 1 << 20;

    /**
     * Room for the longest index record: one that has just reached its limit, plus one more
     * revision.
     */
    private static final int INDEX_RECORD_MAX_BYTES = RecordWriter.INLINE_MAX_BYTES + 128;

    private final KeyIndex index;
    private final int batchBytesMax;
    private final @Nullable Semaphore bytePermits;
    private final Arena arena = Arena.ofConfined();

    /**
     * A copy of the index record to which the next revision is added. It always fits, because a
     * longer history continues in separate blocks.
     */
    private final MemorySegment indexRecordCopy = arena.allocate(INDEX_RECORD_MAX_BYTES);

    private Arena batchArena = Arena.ofConfined();
    private MemorySegment batch;

    /** The offset of each record in the batch. */
    private int[] recordOffsets = new int[1024];

    private int count;

    /** How many bytes of the batch are in use. */
    private int usedBytes;

    /** How many permits this loader has taken from {@link #bytePermits}. */
    private int acquiredPermits;

    /**
     * Creates a loader that shares no memory limit with others.
     *
     * @param batchBytesMax memory limit; a revision takes 33 bytes plus its key
     */
    public IndexLoader(KeyIndex index, int batchBytesMax) {
        this(index, batchBytesMax, /* bytePermits= */ null);
    }

    /**
     * Creates a loader that may share a memory limit with others.
     *
     * @param bytePermits a permit for each byte that several loaders may use together. If none are
     *     left, this loader keeps its batch small and takes more rounds
     */
    public IndexLoader(KeyIndex index, int batchBytesMax, @Nullable Semaphore bytePermits) {
        this.bytePermits = bytePermits;
        this.index = index;
        this.batchBytesMax = batchBytesMax;
        this.batch = batchArena.allocate(Math.min(FIRST_BATCH_BYTES, batchBytesMax), 8);
    }

    /**
     * Adds a revision read from the database. After a compaction, the first one of a key need not
     * be its creation, and may even be a tombstone.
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
        if (!tryMakeRoom(keyLength)) {
            mergeBatch(); // merges the batch into the index, and empties it
        }
        if (!tryMakeRoom(keyLength)) {
            // The key is too long even for an empty batch, so add it directly. All older revisions
            // are in the index by now.
            byte[] key = new byte[keyLength];
            MemorySegment.copy(keyMemory, BYTE, keyAt, key, 0, keyLength);
            index.restore(key, main, sub, tombstone, create, version);
            return;
        }

        if (count == recordOffsets.length) {
            recordOffsets = Arrays.copyOf(recordOffsets, count + (count >> 1));
        }
        recordOffsets[count++] = usedBytes;
        batch.set(INT, usedBytes, keyLength);
        MemorySegment.copy(keyMemory, keyAt, batch, usedBytes + 4L, keyLength);
        long at = usedBytes + 4L + keyLength;
        batch.set(LONG, at, main);
        batch.set(INT, at + 8, sub);
        batch.set(BYTE, at + 12, (byte) (tombstone ? 1 : 0));
        batch.set(LONG, at + 13, create);
        batch.set(LONG, at + 21, version);
        usedBytes += BYTES_BESIDES_KEY + keyLength;
    }

    /**
     * Whether the batch has room for another revision, after growing it if the limits allow. The
     * JDK zeroes new memory, so we only allocate what we will soon use.
     */
    private boolean tryMakeRoom(int keyLength) {
        long needed = (long) usedBytes + BYTES_BESIDES_KEY + keyLength;
        if (needed <= batch.byteSize()) {
            return true;
        }
        int size = (int) Math.min(batchBytesMax, Math.max(needed, 2 * batch.byteSize()));
        int morePermits = Math.max(0, size - BYTES_WITHOUT_PERMITS) - acquiredPermits;
        if (needed > size || (bytePermits != null && !bytePermits.tryAcquire(morePermits))) {
            return false;
        }
        acquiredPermits += morePermits;
        grow(size);
        return true;
    }

    private void grow(int size) {
        Arena larger = Arena.ofConfined();
        MemorySegment grown = larger.allocate(size, 8);
        MemorySegment.copy(batch, 0, grown, 0, usedBytes);
        batchArena.close();
        batchArena = larger;
        batch = grown;
    }

    /** Inserts everything collected so far. */
    public void finish() {
        mergeBatch();
    }

    /** Sorts the collected batch, merges it into the index, and empties it. */
    private void mergeBatch() {
        if (count > 0) {
            new KeySorter(batch, recordOffsets, count).sort();
            index.rebuild((nodes, root) -> new Merge(nodes).mergeInto(root));
        }
        count = 0;
        usedBytes = 0;
    }

    /** Builds a new tree from an old one and the sorted batch. */
    private final class Merge {
        private final TreeNodes nodes;
        private final TreeBuilder builder;
        private final RecordWriter writer;
        private final LeafEntries oldEntries = new LeafEntries();

        /** The first record of the batch that is not in the new tree yet. */
        private int nextRecord;

        Merge(TreeNodes nodes) {
            this.nodes = nodes;
            this.builder = new TreeBuilder(nodes);
            this.writer = new RecordWriter(nodes.memory);
        }

        /** Returns the new root. The old tree is gone afterwards. */
        int mergeInto(int root) {
            if (root != 0) {
                mergeNode(root, /* lowest= */ new byte[0], /* end= */ null);
            }
            addNewKeys(/* end= */ null);
            return builder.build();
        }

        /**
         * Adds an old node to the new tree, merged with the revisions of the batch that belong to
         * it. Its keys are in {@code [lowest, end)}; null stands for no end.
         */
        private void mergeNode(int ref, byte[] lowest, byte @Nullable [] end) {
            MemorySegment slab = nodes.memory.slab(ref);
            long offset = IndexMemory.offset(ref);
            if (!IndexNode.isLeaf(slab, offset)) {
                BranchEntries children = new BranchEntries();
                children.addAll(slab, offset, lowest);
                nodes.release(ref);
                for (int i = 0; i < children.count(); i++) {
                    byte[] limit = i + 1 < children.count() ? children.separator(i + 1) : end;
                    mergeNode(children.ref(i), children.separator(i), limit);
                }
            } else if (isNextBefore(end)) {
                oldEntries.clear();
                oldEntries.addAll(slab, offset, 0, IndexNode.count(slab, offset));
                nodes.release(ref);
                builder.setNextSeparator(lowest);
                for (int i = 0; i < oldEntries.count(); i++) {
                    byte[] key = oldEntries.key(i);
                    addNewKeys(key);
                    builder.add(key, consumeRevisions(key, oldEntries.record(i)));
                }
                addNewKeys(end);
            } else {
                builder.addLeaf(lowest, ref); // the batch has nothing for this leaf
            }
        }

        /**
         * Whether the batch has a next record, and its key is below {@code end}, which may be null
         * for no end.
         */
        private boolean isNextBefore(byte @Nullable [] end) {
            return nextRecord < count
                    && (end == null || compare(end, recordOffsets[nextRecord]) > 0);
        }

        /** Adds the batch's next keys below {@code end}, which the old tree does not have. */
        private void addNewKeys(byte @Nullable [] end) {
            while (isNextBefore(end)) {
                byte[] key = LongKeys.store(key(recordOffsets[nextRecord]), nodes);
                long at = offsetAfterKey(recordOffsets[nextRecord++]);
                // The arguments are the record's fields: main, sub, tombstone, create and version.
                writer.writeFirst(
                        batch.get(LONG, at),
                        batch.get(INT, at + 8),
                        batch.get(BYTE, at + 12) != 0,
                        batch.get(LONG, at + 13),
                        batch.get(LONG, at + 21));
                builder.add(key, consumeRevisions(key, writer.copy()));
            }
        }

        /**
         * Compares a key in the form in which nodes store it ({@link LongKeys}) with the key of a
         * record in the batch.
         */
        private int compare(byte[] stored, int recordOffset) {
            int length = batch.get(INT, recordOffset);
            if (LongKeys.isLong(stored.length) && LongKeys.isLong(length)) {
                MemorySegment key = batch.asSlice(recordOffset + 4L, length);
                return -LongKeys.compare(key, 0, MemorySegment.ofArray(stored), 0, nodes.memory);
            }
            return IndexNode.compare(stored, 0, batch, recordOffset + 4L, length);
        }

        /**
         * Consumes the batch's next revisions as long as they belong to {@code key}. Returns {@code
         * indexRecord} extended by these revisions.
         */
        private byte[] consumeRevisions(byte[] key, byte[] indexRecord) {
            byte[] newest = indexRecord;
            while (nextRecord < count && compare(key, recordOffsets[nextRecord]) == 0) {
                long at = offsetAfterKey(recordOffsets[nextRecord++]);
                boolean tombstone = batch.get(BYTE, at + 12) != 0;
                boolean isDeleted = (newest[0] & RecordCursor.TOMBSTONE) != 0;
                if (!(tombstone && isDeleted)) { // a second tombstone in a row changes nothing
                    MemorySegment.copy(newest, 0, indexRecordCopy, BYTE, 0, newest.length);
                    long main = batch.get(LONG, at);
                    // Pass the stored create revision and version too. They cannot always be
                    // derived, because a compaction that has skipped a damaged page leaves gaps in
                    // the history.
                    writer.writeWithNewRevision(
                            indexRecordCopy,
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

    private long offsetAfterKey(int recordOffset) {
        return recordOffset + 4L + batch.get(INT, recordOffset);
    }

    private byte[] key(int recordOffset) {
        byte[] key = new byte[batch.get(INT, recordOffset)];
        MemorySegment.copy(batch, BYTE, recordOffset + 4L, key, 0, key.length);
        return key;
    }

    /** Frees the memory. */
    @Override
    public void close() {
        batchArena.close();
        arena.close();
        if (bytePermits != null) {
            bytePermits.release(acquiredPermits);
        }
    }
}
