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
 * <p><b>Versions.</b> The writer never changes anything that a published root can reach. A put
 * always copies the key's leaf. It also copies the branches above that leaf, but it can change a
 * branch in place if the branch was created since the last publication. The writer recognises such
 * a branch by its <em>stamp</em>, the number of the publication for which a node was created.
 * {@link #publish} makes the new root available. The replaced nodes are reused once {@link Epochs}
 * says that no one reads an older root.
 *
 * <p><b>Cost.</b> With 1 000 000 keys, the tree has 3 or 4 levels. A read visits one node per
 * level. A put copies one node per level, about 4 KiB in total, and allocates no heap unless a node
 * splits. A key with a single revision takes the size of its key without the prefix, plus about 13
 * bytes, in leaves that are 55 % to 100 % full; {@link #reservedBytes} returns the total. Reading
 * an old revision searches the key's {@link HistoryBlocks}, each of which typically holds about 80
 * revisions of 2 or 3 bytes.
 *
 * <p>Any thread may call {@link #newReader}, {@link #newPieceWriter} and {@link
 * #compactionKeepsAnyPut}. Only the writer may call the other methods. The caller must make sure
 * that there is only one writer at a time.
 */
public final class KeyIndex implements AutoCloseable {

    private final Epochs epochs;
    private final IndexMemory memory;
    private final RetiredBlocks retired;
    private final TreeNodes nodes;
    private final RecordWriter recordWriter;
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
        private byte[] storedKey = key;
        private long main;
        private int sub;
        private boolean tombstone;
        // For a key that is not in the index yet.
        private long createRevision;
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
        this.recordWriter = new RecordWriter(memory);
        this.reader = new IndexReader(nodes);
        this.compaction = new IndexCompaction(nodes, retired);
    }

    /**
     * Creates a reader for any root of this index. Only one thread at a time may use that reader.
     */
    public IndexReader newReader() {
        return new IndexReader(nodes);
    }

    /**
     * Creates an encoder for one <em>piece</em>, a range of keys of a published root, so that the
     * index can be saved in a file. Any thread may call this.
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
        nodes.beforeWrite(main);
        change.createRevision = main;
        change.version = 1;
        apply(key, main, sub, /* tombstone= */ false);
        out.modRevision = main;
        out.subRevision = sub;
        out.createRevision = recordWriter.create;
        out.version = recordWriter.version;
    }

    /**
     * Records a deletion. Returns false and changes nothing if the key is not live. Overwrites
     * {@code scratch}, which only saves an allocation.
     */
    public boolean addTombstone(byte[] key, long main, int sub, KeyState scratch) {
        if (!reader.find(root, key, Long.MAX_VALUE, scratch)) {
            return false;
        }
        nodes.beforeWrite(main);
        apply(key, main, sub, /* tombstone= */ true);
        return true;
    }

    /**
     * Adds a revision read from the database. After a compaction, a key's oldest revision need not
     * be its creation, and may even be a tombstone. Ignores a tombstone for a key that is already
     * deleted.
     */
    public void restore(
            byte[] key, long main, int sub, boolean tombstone, long createRevision, long version) {
        if (tombstone && containsKey(key) && !isAliveNow(key)) {
            return;
        }
        nodes.beforeLoad();
        change.createRevision = createRevision;
        change.version = version;
        apply(key, main, sub, tombstone);
    }

    /** Like {@link #restore}, but ignores a revision that the index has already. */
    public void replay(
            byte[] key, long main, int sub, boolean tombstone, long createRevision, long version) {
        if (!reader.hasRevisionAtOrAfter(root, key, main, sub)) {
            restore(key, main, sub, tombstone, createRevision, version);
        }
    }

    /**
     * Publishes all changes so far. The caller must store the returned root where readers load it,
     * then call {@link #retireReplacedNodes}.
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
    public void retireReplacedNodes(long epoch) {
        retired.seal(epoch);
        // Looking for readers takes time, so wait until enough blocks can be freed.
        if (retired.pendingBlocks() > 64) {
            retired.free(epochs.minimumPinned());
        }
    }

    /**
     * Compacts one leaf, the one that contains the key {@code from}. Call this repeatedly with the
     * returned key, then publish.
     *
     * @return where to continue; null at the end
     */
    public byte @Nullable [] compactLeaf(byte[] from, long compactRevision) {
        root = compaction.compact(root, from, compactRevision);
        return compaction.nextKey();
    }

    /**
     * Whether the compaction at this revision has removed a key that was deleted in that same
     * revision. The database keeps the tombstones of such keys, for watchers.
     */
    public boolean hasRemovedDeletionAt(long compactRevision) {
        return compaction.hasRemovedDeletionAt(compactRevision);
    }

    /**
     * Whether a compaction at revision {@code at} would keep a put as the state of any key. HashKV
     * needs this, because etcd hashes differently if nothing is kept.
     */
    public static boolean compactionKeepsAnyPut(IndexReader reader, int root, long at) {
        boolean[] found = {false};
        NewestRevisions newest = new NewestRevisions(at);
        reader.scan(
                root,
                /* key= */ new byte[0],
                /* end= */ new byte[0],
                at,
                (scanReader, state) -> {
                    found[0] =
                            scanReader.isKeptByCompaction(
                                    root,
                                    scanReader.currentKey(),
                                    state.modRevision,
                                    state.subRevision,
                                    newest);
                    return !found[0];
                });
        return found[0];
    }

    /** Builds a new tree from an old one. */
    interface TreeRebuilder {
        /** Returns the new root. A root of 0 stands for an empty tree. */
        int rebuild(TreeNodes nodes, int root);
    }

    /** Replaces the whole tree. */
    void rebuild(TreeRebuilder rebuilder) {
        nodes.beforeLoad();
        root = rebuilder.rebuild(nodes, root);
    }

    /** Number of native bytes that the index has allocated. */
    public long reservedBytes() {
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
    // A node is at an offset in a slab, a large piece of native memory. IndexNode has the layout.
    // Each entry has a slot of 2 bytes with its position in the node, so a new entry shifts all
    // entries by 2.

    private void apply(byte[] key, long main, int sub, boolean tombstone) {
        change.key = key;
        change.main = main;
        change.sub = sub;
        change.tombstone = tombstone;
        change.splitRef = 0;
        if (root == 0) {
            writeFirstRecord();
            leafEntries.clear();
            leafEntries.add(LongKeys.store(key, nodes), recordWriter.copy());
            root = leafEntries.build(0, 1, memory, nodes.stamp());
            return;
        }
        int left = changeNode(root);
        root = left;
        if (change.splitRef != 0) {
            branchEntries.clear();
            branchEntries.add(new byte[0], left, nodes.liveCountOf(left));
            branchEntries.add(change.splitKey, change.splitRef, nodes.liveCountOf(change.splitRef));
            root = branchEntries.build(0, 2, memory, nodes.stamp());
        }
    }

    /**
     * Applies {@link #change} below {@code ref}, and returns the node that replaces {@code ref}. If
     * the node splits, that is its left half, and {@code change.splitRef} is the right one.
     */
    private int changeNode(int ref) {
        MemorySegment slab = memory.slab(ref);
        long offset = IndexMemory.offset(ref);
        if (IndexNode.isLeaf(slab, offset)) {
            return changeLeaf(ref, slab, offset);
        }
        int i = IndexNode.childIndex(memory, slab, offset, change.key);
        int child = changeNode(IndexNode.child(slab, offset, i));
        if (change.splitRef == 0) {
            return nodes.replaceChild(ref, slab, offset, i, child);
        }
        branchEntries.clear();
        branchEntries.addAll(slab, offset, new byte[0]);
        branchEntries.set(i, child, nodes.liveCountOf(child));
        branchEntries.insert(
                i + 1, change.splitKey, change.splitRef, nodes.liveCountOf(change.splitRef));
        nodes.release(ref);
        return buildBranches(/* grewAtTheEnd= */ i + 1 == branchEntries.count() - 1);
    }

    /**
     * Builds a branch from {@link #branchEntries}, and returns it. If the entries need two
     * branches, this returns the left one and stores the right one in {@code change.splitRef}.
     */
    private int buildBranches(boolean grewAtTheEnd) {
        int count = branchEntries.count();
        if (branchEntries.branchBytes(0, count) <= TreeNodes.NODE_MAX_BYTES) {
            change.splitRef = 0;
            return branchEntries.build(0, count, memory, nodes.stamp());
        }
        int cut =
                chooseSplitIndex(
                        grewAtTheEnd ? count - 1 : branchEntries.splitIndex(),
                        count,
                        branchEntries::branchBytes);
        change.splitRef = branchEntries.build(cut, count, memory, nodes.stamp());
        change.splitKey = branchEntries.separator(cut);
        return branchEntries.build(0, cut, memory, nodes.stamp());
    }

    private int changeLeaf(int ref, MemorySegment slab, long offset) {
        int i = IndexNode.lowerBound(memory, slab, offset, change.key);
        boolean keyExists = IndexNode.hasKeyAt(memory, slab, offset, i, change.key);
        int used = IndexNode.usedBytes(slab, offset);
        if (keyExists) {
            long from = IndexNode.recordAt(slab, IndexNode.entryAt(slab, offset, i));
            long to = IndexNode.entryAt(slab, offset, i + 1);
            recordWriter.writeWithNewRevision(
                    slab,
                    from,
                    to,
                    change.main,
                    change.sub,
                    change.tombstone,
                    change.createRevision,
                    change.version);
            if (used + recordWriter.length() - (to - from) <= TreeNodes.NODE_MAX_BYTES) {
                return replaceRecord(ref, slab, offset, i, from, to);
            }
            change.storedKey = IndexNode.keyOf(slab, offset, i);
        } else {
            writeFirstRecord();
            change.storedKey = LongKeys.store(change.key, nodes);
            int prefixLength = IndexNode.prefixLength(slab, offset);
            int suffixLength = change.storedKey.length - prefixLength;
            if (IndexNode.prefixMatches(slab, offset, change.key)) {
                int entryBytes =
                        RecordBuffer.varintSize(suffixLength)
                                + suffixLength
                                + recordWriter.length();
                if (used + 2 + entryBytes <= TreeNodes.NODE_MAX_BYTES) {
                    return insertEntry(ref, slab, offset, i, entryBytes);
                }
            }
        }
        return rebuildLeaf(ref, slab, offset, i, keyExists);
    }

    /** Copies a leaf with another record for entry {@code i}, which is at [from, to). */
    private int replaceRecord(int ref, MemorySegment slab, long offset, int i, long from, long to) {
        int used = IndexNode.usedBytes(slab, offset);
        int count = IndexNode.count(slab, offset);
        int delta = recordWriter.length() - (int) (to - from);
        boolean wasAlive = (slab.get(IndexMemory.BYTE, from) & RecordCursor.TOMBSTONE) == 0;
        int copy = memory.allocate(used + delta);
        MemorySegment copySlab = memory.slab(copy);
        long copyOffset = IndexMemory.offset(copy);
        // Keep the copy's first four bytes, in which each block stores its own size.
        MemorySegment.copy(slab, offset + 4, copySlab, copyOffset + 4, from - offset - 4);
        long at = copyOffset + (from - offset);
        MemorySegment.copy(
                recordWriter.array(), 0, copySlab, IndexMemory.BYTE, at, recordWriter.length());
        MemorySegment.copy(slab, to, copySlab, at + recordWriter.length(), offset + used - to);
        long slots = IndexNode.HEADER_BYTES;
        for (int j = i + 1; j < count; j++) {
            short slot = slab.get(IndexMemory.SHORT, offset + slots + 2L * j);
            copySlab.set(IndexMemory.SHORT, copyOffset + slots + 2L * j, (short) (slot + delta));
        }
        int prefixLength = IndexNode.prefixLength(slab, offset);
        IndexNode.writeHeader(
                copySlab, copyOffset, IndexNode.LEAF, count, used + delta, prefixLength);
        IndexNode.setStamp(copySlab, copyOffset, nodes.stamp());
        int liveDelta = (change.tombstone ? 0 : 1) - (wasAlive ? 1 : 0);
        IndexNode.setLiveCount(copySlab, copyOffset, IndexNode.liveCount(slab, offset) + liveDelta);
        nodes.release(ref);
        return copy;
    }

    /** Copies a leaf with a new entry of {@code entryBytes} before entry {@code i}. */
    private int insertEntry(int ref, MemorySegment slab, long offset, int i, int entryBytes) {
        int used = IndexNode.usedBytes(slab, offset);
        int count = IndexNode.count(slab, offset);
        int prefixLength = IndexNode.prefixLength(slab, offset);
        int copy = memory.allocate(used + 2 + entryBytes);
        MemorySegment copySlab = memory.slab(copy);
        long copyOffset = IndexMemory.offset(copy);
        IndexNode.writeHeader(
                copySlab,
                copyOffset,
                IndexNode.LEAF,
                count + 1,
                used + 2 + entryBytes,
                prefixLength);
        IndexNode.setStamp(copySlab, copyOffset, nodes.stamp());
        IndexNode.setLiveCount(
                copySlab,
                copyOffset,
                IndexNode.liveCount(slab, offset) + (change.tombstone ? 0 : 1));
        long oldSlots = offset + IndexNode.HEADER_BYTES;
        long newSlots = copyOffset + IndexNode.HEADER_BYTES;
        for (int j = 0; j < i; j++) {
            short slot = slab.get(IndexMemory.SHORT, oldSlots + 2L * j);
            copySlab.set(IndexMemory.SHORT, newSlots + 2L * j, (short) (slot + 2));
        }
        long entryAt = IndexNode.entryAt(slab, offset, i) - offset;
        copySlab.set(IndexMemory.SHORT, newSlots + 2L * i, (short) (entryAt + 2));
        for (int j = i; j < count; j++) {
            short slot = slab.get(IndexMemory.SHORT, oldSlots + 2L * j);
            copySlab.set(
                    IndexMemory.SHORT, newSlots + 2L * (j + 1), (short) (slot + 2 + entryBytes));
        }
        // Copy the prefix and the entries before i, write the new entry, and copy the remaining
        // entries.
        long bodyAt = IndexNode.HEADER_BYTES + 2L * count;
        MemorySegment.copy(
                slab, offset + bodyAt, copySlab, copyOffset + bodyAt + 2, entryAt - bodyAt);
        int suffixLength = change.storedKey.length - prefixLength;
        long at = LeafEntries.putVarint(copySlab, copyOffset + entryAt + 2, suffixLength);
        MemorySegment.copy(
                change.storedKey, prefixLength, copySlab, IndexMemory.BYTE, at, suffixLength);
        at += suffixLength;
        MemorySegment.copy(
                recordWriter.array(), 0, copySlab, IndexMemory.BYTE, at, recordWriter.length());
        at += recordWriter.length();
        MemorySegment.copy(slab, offset + entryAt, copySlab, at, used - entryAt);
        nodes.release(ref);
        return copy;
    }

    /** The general case: the leaf needs another prefix, or is full and may have to be split. */
    private int rebuildLeaf(int ref, MemorySegment slab, long offset, int i, boolean keyExists) {
        int count = IndexNode.count(slab, offset);
        leafEntries.clear();
        leafEntries.addAll(slab, offset, 0, i);
        leafEntries.add(change.storedKey, recordWriter.copy());
        leafEntries.addAll(slab, offset, keyExists ? i + 1 : i, count);
        nodes.release(ref);
        int newCount = leafEntries.count();
        // The limit leaves room for the next changes, which then need no rebuild.
        if (newCount == 1
                || leafEntries.leafBytes(0, newCount) <= TreeNodes.NODE_MAX_BYTES * 7 / 8) {
            return leafEntries.build(0, newCount, memory, nodes.stamp());
        }
        // If the new key is the last one, keys probably arrive in order. Then split off only that
        // key, so that the left leaf stays full.
        int cut =
                chooseSplitIndex(
                        !keyExists && i == count ? newCount - 1 : leafEntries.splitIndex(),
                        newCount,
                        leafEntries::leafBytes);
        change.splitRef = leafEntries.build(cut, newCount, memory, nodes.stamp());
        change.splitKey = LongKeys.separator(leafEntries.key(cut - 1), leafEntries.key(cut), nodes);
        return leafEntries.build(0, cut, memory, nodes.stamp());
    }

    /**
     * Where to split a node: at {@code preferred} if both parts fit. A part can be too large if the
     * new key does not share the long prefix of the other keys, because each of them must then
     * store more of its bytes. Some cut always fits, because the other entries fitted into one node
     * before, and a new entry takes little more than a third of a node.
     *
     * @param nodeBytes computes the size of a node that has a given range of the entries
     */
    private static int chooseSplitIndex(int preferred, int count, IntBinaryOperator nodeBytes) {
        int cut = preferred;
        while (nodeBytes.applyAsInt(0, cut) > TreeNodes.NODE_MAX_BYTES) {
            cut--;
        }
        while (nodeBytes.applyAsInt(cut, count) > TreeNodes.NODE_MAX_BYTES) {
            cut++;
        }
        return cut;
    }

    private void writeFirstRecord() {
        recordWriter.writeFirst(
                change.main, change.sub, change.tombstone, change.createRevision, change.version);
    }

    private boolean containsKey(byte[] key) {
        return reader.containsKey(root, key);
    }

    private boolean isAliveNow(byte[] key) {
        return reader.find(root, key, Long.MAX_VALUE, new KeyState());
    }
}
