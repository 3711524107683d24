package dev.plinth.mvcc.index;

import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/**
 * Looks up, scans and counts keys in one version of a {@link KeyIndex}, which its root node
 * identifies. A root of 0 is the empty tree. The caller must have registered as a reader of that
 * version (pinned its epoch), so that the writer does not reuse its nodes. This class reuses
 * internal state, so only one thread at a time may use it.
 *
 * <p>The end of an interval is {@code null} for a single key, empty for no end, and otherwise
 * exclusive. A change is identified by {@code main}, the revision of its transaction, and {@code
 * sub}, its number within that. A node is at an {@code offset} in a {@code slab}, a large piece of
 * native memory.
 */
public final class IndexReader {

    /** Receives the live keys of a scan. */
    public interface Visitor {
        /**
         * Called for each key in order.
         *
         * @param reader {@link IndexReader#currentKey} returns the key
         * @param state valid during the call
         * @return whether to continue
         */
        boolean visit(IndexReader reader, KeyState state);
    }

    private final TreeNodes nodes;
    private final IndexMemory memory;

    /** Goes through the revisions of the current key, newest first. */
    private final RecordCursor cursor;

    private final KeyState state = new KeyState();

    // The current key: an entry of the leaf at leafOffset.
    private MemorySegment leaf = MemorySegment.NULL;
    private long leafOffset;
    private int entry;

    private long examined;

    IndexReader(TreeNodes nodes) {
        this.nodes = nodes;
        this.memory = nodes.memory;
        this.cursor = new RecordCursor(memory);
    }

    /** How many nodes, keys and blocks of history it has looked at, for tests. */
    long work() {
        return examined + cursor.examinedBlocks;
    }

    /**
     * Writes a key's state at a revision to {@code out}. Returns false if the key does not exist
     * then.
     */
    public boolean find(int root, byte[] key, long atRevision, KeyState out) {
        return seekKey(root, key) && readStateIfLive(atRevision, out);
    }

    boolean hasRevisionAtOrAfter(int root, byte[] key, long main, int sub) {
        return seekKey(root, key)
                && (cursor.main > main || (cursor.main == main && cursor.sub >= sub));
    }

    /** Whether the index contains the key, live or deleted. */
    boolean containsKey(int root, byte[] key) {
        return seekKey(root, key);
    }

    /**
     * Whether the index still contains this revision of a key. Call this only after a compaction
     * has gone through the index. Each key then has at most one main revision at or below the
     * compaction revision.
     *
     * @param cache remembers the keys' newest revisions up to the compaction revision. {@code main}
     *     must not exceed the compaction revision
     */
    public boolean containsRevision(
            int root, byte[] key, long main, int sub, NewestRevisions cache) {
        if (!seekKey(root, key) || !cache.mayBeNewest(cursor, key, main) || !cursor.seek(main)) {
            return false;
        }
        do {
            if (cursor.main == main && cursor.sub == sub) {
                return true;
            }
        } while (cursor.main == main && cursor.next());
        return false;
    }

    /**
     * Whether a compaction would keep {@code (main, sub)} as the key's state, so that HashKV
     * includes it. That is the newest revision up to the compaction's, unless it is a tombstone.
     *
     * @param cache remembers the keys' newest revisions up to the compaction revision, which this
     *     method also takes from it
     */
    public boolean isKeptByCompaction(
            int root, byte[] key, long main, int sub, NewestRevisions cache) {
        long compactRevision = cache.upToRevision;
        if (!seekKey(root, key)
                || !cache.mayBeNewest(cursor, key, main)
                || !cursor.seek(compactRevision)
                || cursor.tombstone) {
            return false;
        }
        if (cursor.main != main || cursor.sub != sub) {
            return false;
        }
        // If the key was deleted and created again in that revision, etcd keeps the tombstone.
        while (cursor.main == compactRevision && cursor.next()) {
            if (cursor.main == compactRevision && cursor.tombstone) {
                return false;
            }
        }
        return true;
    }

    /** Whether any key, live or deleted, has a main revision of at most {@code main}. */
    public boolean hasAnyRevisionUpTo(int root, long main) {
        if (root == 0) {
            return false;
        }
        MemorySegment slab = memory.slab(root);
        long offset = IndexMemory.offset(root);
        boolean isLeaf = IndexNode.isLeaf(slab, offset);
        for (int i = 0; i < IndexNode.count(slab, offset); i++) {
            if (isLeaf
                    ? seekEntry(slab, offset, i, main)
                    : hasAnyRevisionUpTo(IndexNode.child(slab, offset, i), main)) {
                return true;
            }
        }
        return false;
    }

    /**
     * Makes entry {@code i} of a leaf the current key. Returns whether it has a revision of at most
     * {@code main}.
     */
    private boolean seekEntry(MemorySegment slab, long offset, int i, long main) {
        leaf = slab;
        leafOffset = offset;
        entry = i;
        openEntry();
        return cursor.seek(main);
    }

    /** Visits the keys of an interval that are live at a revision, in order. */
    public void scan(
            int root, byte[] key, byte @Nullable [] end, long atRevision, Visitor visitor) {
        if (end == null) {
            if (seekKey(root, key) && readStateIfLive(atRevision, state)) {
                visitor.visit(this, state);
            }
        } else if (root != 0) {
            byte[] high = end.length == 0 ? null : end;
            scanNode(root, key.length == 0 ? null : key, high, atRevision, visitor);
        }
    }

    /** Number of live keys at a revision. Visits only the nodes that have changed since. */
    public long countAt(int root, byte[] key, byte @Nullable [] end, long atRevision) {
        return count(root, key, end, atRevision, nodes.firstStampAfter(atRevision));
    }

    /** Number of live keys at the newest revision, from the counts in the branches. */
    public long countNewest(int root, byte[] key, byte @Nullable [] end) {
        return count(
                root, key, end, /* atRevision= */ Long.MAX_VALUE, /* laterStamp= */ Long.MAX_VALUE);
    }

    private long count(
            int root, byte[] key, byte @Nullable [] end, long atRevision, long laterStamp) {
        if (end == null) {
            return find(root, key, atRevision, state) ? 1 : 0;
        }
        byte[] high = end.length == 0 ? null : end;
        return root == 0
                ? 0
                : countNode(root, key.length == 0 ? null : key, high, atRevision, laterStamp);
    }

    /** A copy of the current key. */
    public byte[] currentKey() {
        return LongKeys.load(IndexNode.keyOf(leaf, leafOffset, entry), memory);
    }

    /**
     * Makes {@code key} the current key, with the cursor at its newest revision. Returns false if
     * the index does not have it.
     */
    private boolean seekKey(int root, byte[] key) {
        if (root == 0) {
            return false;
        }
        int ref = root;
        while (true) {
            MemorySegment slab = memory.slab(ref);
            long offset = IndexMemory.offset(ref);
            if (IndexNode.isLeaf(slab, offset)) {
                leaf = slab;
                leafOffset = offset;
                entry = IndexNode.lowerBound(memory, slab, offset, key);
                if (!IndexNode.hasKeyAt(memory, slab, offset, entry, key)) {
                    return false;
                }
                openEntry();
                return true;
            }
            ref = IndexNode.child(slab, offset, IndexNode.childIndex(memory, slab, offset, key));
        }
    }

    private void openEntry() {
        examined++;
        long at = IndexNode.recordAt(leaf, IndexNode.entryAt(leaf, leafOffset, entry));
        cursor.open(leaf, at, IndexNode.entryAt(leaf, leafOffset, entry + 1));
    }

    /** Whether the current key exists at a revision. If so, writes its state to {@code out}. */
    private boolean readStateIfLive(long atRevision, KeyState out) {
        if (!cursor.seek(atRevision) || cursor.tombstone) {
            return false;
        }
        out.modRevision = cursor.main;
        out.subRevision = cursor.sub;
        out.createRevision = cursor.create;
        out.version = cursor.version;
        return true;
    }

    /**
     * Visits the live keys in {@code [low, high)} below a node; null stands for no bound. Returns
     * false if the visitor has stopped the scan.
     */
    private boolean scanNode(
            int ref,
            byte @Nullable [] low,
            byte @Nullable [] high,
            long atRevision,
            Visitor visitor) {
        MemorySegment slab = memory.slab(ref);
        long offset = IndexMemory.offset(ref);
        examined++;
        if (!IndexNode.isLeaf(slab, offset)) {
            int first = low == null ? 0 : IndexNode.childIndex(memory, slab, offset, low);
            int last =
                    high == null
                            ? IndexNode.count(slab, offset) - 1
                            : IndexNode.childIndex(memory, slab, offset, high);
            boolean isUnchanged = IndexNode.stamp(slab, offset) < nodes.firstStampAfter(atRevision);
            for (int i = first; i <= last; i++) {
                // Deleted keys stay until a compaction. Without this, each read of a queue's first
                // key would pass all keys that have left the queue.
                if (isUnchanged && IndexNode.childLiveCount(slab, offset, i) == 0) {
                    continue;
                }
                if (!scanNode(
                        IndexNode.child(slab, offset, i),
                        i == first ? low : null,
                        i == last ? high : null,
                        atRevision,
                        visitor)) {
                    return false;
                }
            }
            return true;
        }
        int from = low == null ? 0 : IndexNode.lowerBound(memory, slab, offset, low);
        int to =
                high == null
                        ? IndexNode.count(slab, offset)
                        : IndexNode.lowerBound(memory, slab, offset, high);
        for (int i = from; i < to; i++) {
            leaf = slab;
            leafOffset = offset;
            entry = i;
            openEntry();
            if (readStateIfLive(atRevision, state) && !visitor.visit(this, state)) {
                return false;
            }
        }
        return true;
    }

    /**
     * Counts the live keys in {@code [low, high)} below a node; null stands for no bound.
     *
     * @param laterStamp the counts in nodes with a lower stamp are valid at {@code atRevision}
     */
    private long countNode(
            int ref,
            byte @Nullable [] low,
            byte @Nullable [] high,
            long atRevision,
            long laterStamp) {
        MemorySegment slab = memory.slab(ref);
        long offset = IndexMemory.offset(ref);
        examined++;
        boolean isUnchanged = IndexNode.stamp(slab, offset) < laterStamp;
        if (isUnchanged && low == null && high == null) {
            return IndexNode.liveCount(slab, offset);
        }
        long count = 0;
        if (IndexNode.isLeaf(slab, offset)) {
            int from = low == null ? 0 : IndexNode.lowerBound(memory, slab, offset, low);
            int to =
                    high == null
                            ? IndexNode.count(slab, offset)
                            : IndexNode.lowerBound(memory, slab, offset, high);
            for (int i = from; i < to; i++) {
                long record = IndexNode.recordAt(slab, IndexNode.entryAt(slab, offset, i));
                boolean isLive =
                        isUnchanged
                                ? (slab.get(IndexMemory.BYTE, record) & RecordCursor.TOMBSTONE) == 0
                                : seekEntry(slab, offset, i, atRevision) && !cursor.tombstone;
                count += isLive ? 1 : 0;
            }
            return count;
        }
        int first = low == null ? 0 : IndexNode.childIndex(memory, slab, offset, low);
        int last =
                high == null
                        ? IndexNode.count(slab, offset) - 1
                        : IndexNode.childIndex(memory, slab, offset, high);
        for (int i = first; i <= last; i++) {
            boolean isFullyInRange = (i != first || low == null) && (i != last || high == null);
            count +=
                    isFullyInRange && isUnchanged
                            ? IndexNode.childLiveCount(slab, offset, i)
                            : countNode(
                                    IndexNode.child(slab, offset, i),
                                    i == first ? low : null,
                                    i == last ? high : null,
                                    atRevision,
                                    laterStamp);
        }
        return count;
    }
}
