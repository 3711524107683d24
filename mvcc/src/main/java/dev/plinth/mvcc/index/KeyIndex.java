package dev.plinth.mvcc.index;

import dev.plinth.mvcc.reclaim.Epochs;
import java.lang.foreign.MemorySegment;
import java.util.function.IntBinaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Maps keys to their revisions. It is an ordered tree in native memory with one writer and any
 * number of readers, which never wait. A revision consists of {@code main}, the number of its
 * transaction, and {@code sub}, the number of the change within that.
 *
 * <p><b>Structure.</b> The index is a B+tree with nodes of up to {@value TreeNodes#NODE_MAX_BYTES}
 * bytes. A long key has only its beginning in a node, and the rest in separate blocks ({@link
 * LongKeys}). A leaf stores its keys without their common prefix. Each key has a record of its
 * revisions, encoded as differences. The newest revision comes first and is complete, so reading
 * the current state only decodes five small numbers ({@link RecordCursor} shows the bytes).
 * Branches contain shortened separators and, for each child, the number of live keys below it;
 * {@link IndexReader#countNewest} adds these up along the paths to the two ends of an interval.
 * When a record exceeds {@value RecordWriter#INLINE_MAX_BYTES} bytes, its older part moves to
 * separate blocks, linked from newest to oldest.
 *
 * <p><b>Versions.</b> The writer never changes anything that a published root can reach. It copies
 * the path from leaf to root, except for nodes that it created since the last publication, which it
 * changes in place. It recognises them by their <em>stamp</em>, the number of the publication for
 * which they were created. {@link #publish} makes the new root available. The replaced nodes are
 * reused once {@link Epochs} says that no one reads an older root.
 *
 * <p><b>Cost.</b> With 1 000 000 keys, the tree has 3 or 4 levels. A read visits one node per
 * level. A put copies one node per level, about 4 KiB in total, and allocates no heap unless a node
 * splits. A key with a single revision takes the size of its key without the prefix, plus about 13
 * bytes, in leaves that are 55 % to 100 % full; {@link #memoryBytes} returns the total. Reading an
 * old revision in a history of n revisions skips n / 80 blocks.
 *
 * <p>Only the writer may call these methods, except {@link #newReader}. The caller must make sure
 * that there is only one writer at a time.
 */
public final class KeyIndex implements AutoCloseable {

    private final Epochs epochs;
    private final IndexMemory memory;
    private final RetiredBlocks retired;
    private final TreeNodes nodes;
    private final RecordWriter record;
    private final IndexReader reader;
    private final LeafEntries leafEntries = new LeafEntries();
    private final BranchEntries branchEntries = new BranchEntries();
    private final IndexCompaction compaction;
    private final Change change = new Change();

    /** Reference of the writer's root node; 0 for an empty tree. */
    private int root;

    /** A change to one key, and its result. */
    private static final class Change {
        private byte[] key = new byte[0];
        // The key as its leaf stores it. Only set if it is new, or if the leaf is rebuilt.
        private byte[] stored = key;
        private long main;
        private int sub;
        private boolean tombstone;
        // For a key that is not in the index yet.
        private long create;
        private long version;
        // If a node had to be split: the right half and the separator before it.
        private int splitRef;
        private byte[] splitKey = new byte[0];
    }

    public KeyIndex(Epochs epochs) {
        this(epochs, new IndexMemory());
    }

    KeyIndex(Epochs epochs, IndexMemory memory) {
        this.epochs = epochs;
        this.memory = memory;
        this.retired = new RetiredBlocks(memory);
        this.nodes = new TreeNodes(memory, retired);
        this.record = new RecordWriter(memory);
        this.reader = new IndexReader(memory);
        this.compaction = new IndexCompaction(nodes, retired);
    }

    /**
     * Creates a reader for any root of this index. Only one thread at a time may use that reader.
     */
    public IndexReader newReader() {
        return new IndexReader(memory);
    }

    /**
     * Creates an encoder for one <em>piece</em>, a range of keys of a published root, so that the
     * index can be saved in a file. Any thread.
     */
    public PieceWriter newPieceWriter(int publishedRoot) {
        return new PieceWriter(memory, publishedRoot);
    }

    /** Creates a loader that fills this index, which must be empty, from saved pieces. */
    public PieceLoader newPieceLoader() {
        return new PieceLoader(this, nodes);
    }

    /** The writer's root, including unpublished changes. */
    public int root() {
        return root;
    }

    /**
     * Records a put.
     *
     * @param out receives the key's new state
     */
    public void put(byte[] key, long main, int sub, KeyState out) {
        change.create = main;
        change.version = 1;
        apply(key, main, sub, /* tombstone= */ false);
        out.mod = main;
        out.sub = sub;
        out.create = record.create;
        out.version = record.version;
    }

    /**
     * Records a deletion. Returns false and changes nothing if the key is not live. Overwrites
     * {@code scratch}, which only saves an allocation.
     */
    public boolean tombstone(byte[] key, long main, int sub, KeyState scratch) {
        if (!reader.find(root, key, Long.MAX_VALUE, scratch)) {
            return false;
        }
        apply(key, main, sub, /* tombstone= */ true);
        return true;
    }

    /**
     * Adds a revision read from the database. After a compaction, the first one of a key need not
     * be its creation, and may even be a tombstone. Ignores a tombstone for a deleted key.
     */
    public void restore(
            byte[] key, long main, int sub, boolean tombstone, long create, long version) {
        if (tombstone && isKnown(key) && !isAliveNow(key)) {
            return;
        }
        change.create = create;
        change.version = version;
        apply(key, main, sub, tombstone);
    }

    /** Like {@link #restore}, but ignores a revision that the index has already. */
    public void replay(
            byte[] key, long main, int sub, boolean tombstone, long create, long version) {
        if (!reader.reaches(root, key, main, sub)) {
            restore(key, main, sub, tombstone, create, version);
        }
    }

    /**
     * Publishes all changes so far. The caller must store the returned root where readers load it,
     * then call {@link #published}.
     */
    public int publish() {
        nodes.publish();
        return root;
    }

    /**
     * Tells the index that readers of {@code epoch} and later ones get the root that {@link
     * #publish} has returned. The nodes replaced so far are freed once all earlier readers are
     * gone.
     */
    public void published(long epoch) {
        retired.seal(epoch);
        // Looking for readers takes time, so wait until enough blocks can be freed.
        if (retired.waiting() > 64) {
            retired.free(epochs.minimumPinned());
        }
    }

    /**
     * Removes the revisions that a compaction at {@code at} drops from the leaf that contains
     * {@code from}. Call this repeatedly with the returned key, then publish.
     *
     * @return where to continue; null at the end
     */
    public byte @Nullable [] compact(byte[] from, long at) {
        root = compaction.compact(root, from, at);
        return compaction.next();
    }

    /**
     * Whether a compaction at revision {@code at} would keep a put as the state of any key. HashKV
     * needs this, because etcd hashes differently if nothing is kept.
     */
    public static boolean keepsAnything(IndexReader reader, int root, long at) {
        boolean[] found = {false};
        NewestRevisions newest = new NewestRevisions(at);
        reader.scan(
                root,
                /* key= */ new byte[0],
                /* end= */ new byte[0],
                at,
                (r, state) -> {
                    found[0] = r.keeps(root, r.currentKey(), state.mod, state.sub, newest);
                    return !found[0];
                });
        return found[0];
    }

    /** Builds a new tree from an old one. */
    interface Rebuilding {
        /** Returns the new root. A root of 0 stands for an empty tree. */
        int rebuild(TreeNodes nodes, int root);
    }

    /** Replaces the whole tree. */
    void rebuild(Rebuilding rebuilding) {
        root = rebuilding.rebuild(nodes, root);
    }

    /** Number of native bytes that the index has allocated. */
    public long memoryBytes() {
        return memory.reservedBytes();
    }

    /** Size of all nodes and blocks, including those that wait for their last reader. */
    public long usedBytes() {
        return memory.usedBytes();
    }

    /** Size of the nodes and blocks of the writer's tree. It does not depend on readers. */
    public long liveBytes() {
        return memory.liveBytes();
    }

    /** Frees the memory. There must be no readers left. */
    @Override
    public void close() {
        memory.close();
    }

    // --- changing a key ---
    //
    // A node is at offset o of slab s (a piece of native memory), and its replacement at offset p
    // of slab t. IndexNode has the layout. Each entry has a slot of 2 bytes with its offset, so a
    // new entry shifts all entries by 2.

    private void apply(byte[] key, long main, int sub, boolean tombstone) {
        change.key = key;
        change.main = main;
        change.sub = sub;
        change.tombstone = tombstone;
        change.splitRef = 0;
        if (root == 0) {
            writeFirstRecord();
            leafEntries.clear();
            leafEntries.add(LongKeys.store(key, nodes), record.copy());
            root = leafEntries.build(0, 1, memory, nodes.stamp());
            return;
        }
        int left = changeNode(root);
        root = left;
        if (change.splitRef != 0) {
            branchEntries.clear();
            branchEntries.add(new byte[0], left, nodes.liveOf(left));
            branchEntries.add(change.splitKey, change.splitRef, nodes.liveOf(change.splitRef));
            root = branchEntries.build(0, 2, memory, nodes.stamp());
        }
    }

    /** Returns the node that replaces {@code ref}. A split also sets the fields of the change. */
    private int changeNode(int ref) {
        MemorySegment s = memory.slab(ref);
        long o = IndexMemory.offset(ref);
        if (IndexNode.isLeaf(s, o)) {
            return changeLeaf(ref, s, o);
        }
        int i = IndexNode.childIndex(memory, s, o, change.key);
        int child = changeNode(IndexNode.child(s, o, i));
        if (change.splitRef == 0) {
            return nodes.patchBranch(ref, s, o, i, child);
        }
        branchEntries.clear();
        branchEntries.addAll(s, o, new byte[0]);
        branchEntries.set(i, child, nodes.liveOf(child));
        branchEntries.insert(
                i + 1, change.splitKey, change.splitRef, nodes.liveOf(change.splitRef));
        nodes.release(ref);
        return buildBranches(/* grewAtTheEnd= */ i + 1 == branchEntries.count() - 1);
    }

    /**
     * Builds a branch from {@link #branchEntries}, and returns it. If they need two branches, the
     * right one goes to the fields of the change.
     */
    private int buildBranches(boolean grewAtTheEnd) {
        int count = branchEntries.count();
        if (branchEntries.branchBytes(0, count) <= TreeNodes.NODE_MAX_BYTES) {
            change.splitRef = 0;
            return branchEntries.build(0, count, memory, nodes.stamp());
        }
        int cut =
                fittingCut(
                        grewAtTheEnd ? count - 1 : branchEntries.middle(),
                        count,
                        branchEntries::branchBytes);
        change.splitRef = branchEntries.build(cut, count, memory, nodes.stamp());
        change.splitKey = branchEntries.separator(cut);
        return branchEntries.build(0, cut, memory, nodes.stamp());
    }

    private int changeLeaf(int ref, MemorySegment s, long o) {
        int i = IndexNode.lowerBound(memory, s, o, change.key);
        boolean known = IndexNode.isKey(memory, s, o, i, change.key);
        int used = IndexNode.used(s, o);
        if (known) {
            long from = IndexNode.recordAt(s, IndexNode.entryAt(s, o, i));
            long to = IndexNode.entryAt(s, o, i + 1);
            record.next(
                    s,
                    from,
                    to,
                    change.main,
                    change.sub,
                    change.tombstone,
                    change.create,
                    change.version);
            if (used + record.length() - (to - from) <= TreeNodes.NODE_MAX_BYTES) {
                return replaceRecord(ref, s, o, i, from, to);
            }
            change.stored = IndexNode.keyOf(s, o, i);
        } else {
            writeFirstRecord();
            change.stored = LongKeys.store(change.key, nodes);
            int prefix = IndexNode.prefixLength(s, o);
            int suffix = change.stored.length - prefix;
            if (IndexNode.hasPrefix(s, o, change.key)) {
                int entry = RecordBuffer.varintSize(suffix) + suffix + record.length();
                if (used + 2 + entry <= TreeNodes.NODE_MAX_BYTES) {
                    return insertEntry(ref, s, o, i, entry);
                }
            }
        }
        return rebuildLeaf(ref, s, o, i, known);
    }

    /** Copies a leaf with another record for entry {@code i}, which is at [from, to). */
    private int replaceRecord(int ref, MemorySegment s, long o, int i, long from, long to) {
        int used = IndexNode.used(s, o);
        int count = IndexNode.count(s, o);
        int delta = record.length() - (int) (to - from);
        boolean wasAlive = (s.get(IndexMemory.BYTE, from) & RecordCursor.TOMBSTONE) == 0;
        int copy = memory.allocate(used + delta);
        MemorySegment t = memory.slab(copy);
        long p = IndexMemory.offset(copy);
        // Skip the first four bytes, which contain the size of each block.
        MemorySegment.copy(s, o + 4, t, p + 4, from - o - 4);
        long at = p + (from - o);
        MemorySegment.copy(record.array(), 0, t, IndexMemory.BYTE, at, record.length());
        MemorySegment.copy(s, to, t, at + record.length(), o + used - to);
        long slots = IndexNode.HEADER_BYTES;
        for (int j = i + 1; j < count; j++) {
            short slot = s.get(IndexMemory.SHORT, o + slots + 2L * j);
            t.set(IndexMemory.SHORT, p + slots + 2L * j, (short) (slot + delta));
        }
        int prefix = IndexNode.prefixLength(s, o);
        IndexNode.writeHeader(t, p, IndexNode.LEAF, count, used + delta, prefix);
        IndexNode.stamp(t, p, nodes.stamp());
        int alive = (change.tombstone ? 0 : 1) - (wasAlive ? 1 : 0);
        IndexNode.live(t, p, IndexNode.live(s, o) + alive);
        nodes.release(ref);
        return copy;
    }

    /** Copies a leaf with a new entry of {@code entryBytes} before entry {@code i}. */
    private int insertEntry(int ref, MemorySegment s, long o, int i, int entryBytes) {
        int used = IndexNode.used(s, o);
        int count = IndexNode.count(s, o);
        int prefix = IndexNode.prefixLength(s, o);
        int copy = memory.allocate(used + 2 + entryBytes);
        MemorySegment t = memory.slab(copy);
        long p = IndexMemory.offset(copy);
        IndexNode.writeHeader(t, p, IndexNode.LEAF, count + 1, used + 2 + entryBytes, prefix);
        IndexNode.stamp(t, p, nodes.stamp());
        IndexNode.live(t, p, IndexNode.live(s, o) + (change.tombstone ? 0 : 1));
        long from = o + IndexNode.HEADER_BYTES;
        long to = p + IndexNode.HEADER_BYTES;
        for (int j = 0; j < i; j++) {
            short slot = s.get(IndexMemory.SHORT, from + 2L * j);
            t.set(IndexMemory.SHORT, to + 2L * j, (short) (slot + 2));
        }
        long entryAt = IndexNode.entryAt(s, o, i) - o;
        t.set(IndexMemory.SHORT, to + 2L * i, (short) (entryAt + 2));
        for (int j = i; j < count; j++) {
            short slot = s.get(IndexMemory.SHORT, from + 2L * j);
            t.set(IndexMemory.SHORT, to + 2L * (j + 1), (short) (slot + 2 + entryBytes));
        }
        long bodyAt = IndexNode.HEADER_BYTES + 2L * count;
        MemorySegment.copy(s, o + bodyAt, t, p + bodyAt + 2, entryAt - bodyAt);
        int suffix = change.stored.length - prefix;
        long at = LeafEntries.putVarint(t, p + entryAt + 2, suffix);
        MemorySegment.copy(change.stored, prefix, t, IndexMemory.BYTE, at, suffix);
        at += suffix;
        MemorySegment.copy(record.array(), 0, t, IndexMemory.BYTE, at, record.length());
        at += record.length();
        MemorySegment.copy(s, o + entryAt, t, at, used - entryAt);
        nodes.release(ref);
        return copy;
    }

    /** The general case: the leaf needs another prefix, or is full and may have to be split. */
    private int rebuildLeaf(int ref, MemorySegment s, long o, int i, boolean known) {
        int count = IndexNode.count(s, o);
        leafEntries.clear();
        leafEntries.addAll(s, o, 0, i);
        leafEntries.add(change.stored, record.copy());
        leafEntries.addAll(s, o, known ? i + 1 : i, count);
        nodes.release(ref);
        int all = leafEntries.count();
        // The limit leaves room for the next changes, which then need no rebuild.
        if (all == 1 || leafEntries.leafBytes(0, all) <= TreeNodes.NODE_MAX_BYTES * 7 / 8) {
            return leafEntries.build(0, all, memory, nodes.stamp());
        }
        // If keys arrive in order, leave full leaves behind.
        int cut =
                fittingCut(
                        !known && i == count ? all - 1 : leafEntries.middle(),
                        all,
                        leafEntries::leafBytes);
        change.splitRef = leafEntries.build(cut, all, memory, nodes.stamp());
        change.splitKey = LongKeys.separator(leafEntries.key(cut - 1), leafEntries.key(cut), nodes);
        return leafEntries.build(0, cut, memory, nodes.stamp());
    }

    /**
     * Where to split a node: at {@code preferred} if both parts fit. They may not if the new entry
     * lacks the long prefix of the others. Some cut always fits, because the other entries fitted
     * into one node before, and a new entry takes little more than a third of a node.
     *
     * @param bytes computes the size of a node that has a given range of the entries
     */
    private static int fittingCut(int preferred, int count, IntBinaryOperator bytes) {
        int cut = preferred;
        while (bytes.applyAsInt(0, cut) > TreeNodes.NODE_MAX_BYTES) {
            cut--;
        }
        while (bytes.applyAsInt(cut, count) > TreeNodes.NODE_MAX_BYTES) {
            cut++;
        }
        return cut;
    }

    private void writeFirstRecord() {
        record.first(change.main, change.sub, change.tombstone, change.create, change.version);
    }

    private boolean isKnown(byte[] key) {
        return reader.isKnown(root, key);
    }

    private boolean isAliveNow(byte[] key) {
        return reader.find(root, key, Long.MAX_VALUE, new KeyState());
    }
}
