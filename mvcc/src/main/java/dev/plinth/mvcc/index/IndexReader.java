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
 * sub}, its number within that. A node is at offset {@code o} of the memory segment {@code s}.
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

    private final IndexMemory memory;

    /** Goes through the revisions of the current key, newest first. */
    private final RecordCursor cursor;

    private final KeyState state = new KeyState();

    // The current key: an entry of the leaf at leafAt.
    private MemorySegment leaf = MemorySegment.NULL;
    private long leafAt;
    private int entry;

    IndexReader(IndexMemory memory) {
        this.memory = memory;
        this.cursor = new RecordCursor(memory);
    }

    /**
     * Writes a key's state at a revision to {@code out}. Returns false if the key does not exist
     * then.
     */
    public boolean find(int root, byte[] key, long atRevision, KeyState out) {
        return seekKey(root, key) && aliveAt(atRevision, out);
    }

    /** Whether the key's newest revision is this one or a later one. */
    boolean reaches(int root, byte[] key, long main, int sub) {
        return seekKey(root, key)
                && (cursor.main > main || (cursor.main == main && cursor.sub >= sub));
    }

    /** Whether the index contains the key, live or deleted. */
    boolean isKnown(int root, byte[] key) {
        return seekKey(root, key);
    }

    /**
     * Whether the index still contains this revision of a key. Call this only after a compaction
     * has gone through the index, which leaves each key at most one main revision up to the
     * compaction's.
     *
     * @param newest a cache that was created for the compaction's revision, which {@code main} must
     *     not exceed
     */
    public boolean contains(int root, byte[] key, long main, int sub, NewestRevisions newest) {
        if (!seekKey(root, key) || !newest.mayBeNewest(cursor, key, main) || !cursor.seek(main)) {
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
     * @param newest a cache that was created for the compaction's revision, and supplies that
     *     revision
     */
    public boolean keeps(int root, byte[] key, long main, int sub, NewestRevisions newest) {
        long at = newest.at;
        if (!seekKey(root, key)
                || !newest.mayBeNewest(cursor, key, main)
                || !cursor.seek(at)
                || cursor.tombstone) {
            return false;
        }
        if (cursor.main != main || cursor.sub != sub) {
            return false;
        }
        // If the key was deleted and created again in that revision, etcd keeps the tombstone.
        while (cursor.main == at && cursor.next()) {
            if (cursor.main == at && cursor.tombstone) {
                return false;
            }
        }
        return true;
    }

    /** Whether any key, live or deleted, has a main revision of at most {@code main}. */
    public boolean knowsUpTo(int root, long main) {
        if (root == 0) {
            return false;
        }
        MemorySegment s = memory.slab(root);
        long o = IndexMemory.offset(root);
        boolean isLeaf = IndexNode.isLeaf(s, o);
        for (int i = 0; i < IndexNode.count(s, o); i++) {
            if (isLeaf ? seekEntry(s, o, i, main) : knowsUpTo(IndexNode.child(s, o, i), main)) {
                return true;
            }
        }
        return false;
    }

    /**
     * Makes entry {@code i} of a leaf the current key. Returns whether it has a revision of at most
     * {@code main}.
     */
    private boolean seekEntry(MemorySegment s, long o, int i, long main) {
        leaf = s;
        leafAt = o;
        entry = i;
        openEntry();
        return cursor.seek(main);
    }

    /** Visits the keys of an interval that are live at a revision, in order. */
    public void scan(
            int root, byte[] key, byte @Nullable [] end, long atRevision, Visitor visitor) {
        if (end == null) {
            if (seekKey(root, key) && aliveAt(atRevision, state)) {
                visitor.visit(this, state);
            }
        } else if (root != 0) {
            byte[] high = end.length == 0 ? null : end;
            scanNode(root, key.length == 0 ? null : key, high, atRevision, visitor);
        }
    }

    /** Number of live keys at a revision. Visits all of them. */
    public long countAt(int root, byte[] key, byte @Nullable [] end, long atRevision) {
        long[] count = {0};
        scan(
                root,
                key,
                end,
                atRevision,
                (reader, found) -> {
                    count[0]++;
                    return true;
                });
        return count[0];
    }

    /** Number of live keys at the newest revision, from the counts in the branches. */
    public long countNewest(int root, byte[] key, byte @Nullable [] end) {
        if (end == null) {
            return find(root, key, Long.MAX_VALUE, state) ? 1 : 0;
        }
        byte[] high = end.length == 0 ? null : end;
        return root == 0 ? 0 : countNode(root, key.length == 0 ? null : key, high);
    }

    /** A copy of the current key. */
    public byte[] currentKey() {
        return LongKeys.load(IndexNode.keyOf(leaf, leafAt, entry), memory);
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
            MemorySegment s = memory.slab(ref);
            long o = IndexMemory.offset(ref);
            if (IndexNode.isLeaf(s, o)) {
                leaf = s;
                leafAt = o;
                entry = IndexNode.lowerBound(memory, s, o, key);
                if (!IndexNode.isKey(memory, s, o, entry, key)) {
                    return false;
                }
                openEntry();
                return true;
            }
            ref = IndexNode.child(s, o, IndexNode.childIndex(memory, s, o, key));
        }
    }

    private void openEntry() {
        long at = IndexNode.recordAt(leaf, IndexNode.entryAt(leaf, leafAt, entry));
        cursor.open(leaf, at, IndexNode.entryAt(leaf, leafAt, entry + 1));
    }

    /** Whether the current key exists at a revision. If so, writes its state to {@code out}. */
    private boolean aliveAt(long atRevision, KeyState out) {
        if (!cursor.seek(atRevision) || cursor.tombstone) {
            return false;
        }
        out.mod = cursor.main;
        out.sub = cursor.sub;
        out.create = cursor.create;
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
        MemorySegment s = memory.slab(ref);
        long o = IndexMemory.offset(ref);
        if (!IndexNode.isLeaf(s, o)) {
            int first = low == null ? 0 : IndexNode.childIndex(memory, s, o, low);
            int last =
                    high == null
                            ? IndexNode.count(s, o) - 1
                            : IndexNode.childIndex(memory, s, o, high);
            for (int i = first; i <= last; i++) {
                if (!scanNode(
                        IndexNode.child(s, o, i),
                        i == first ? low : null,
                        i == last ? high : null,
                        atRevision,
                        visitor)) {
                    return false;
                }
            }
            return true;
        }
        int from = low == null ? 0 : IndexNode.lowerBound(memory, s, o, low);
        int to = high == null ? IndexNode.count(s, o) : IndexNode.lowerBound(memory, s, o, high);
        for (int i = from; i < to; i++) {
            leaf = s;
            leafAt = o;
            entry = i;
            openEntry();
            if (aliveAt(atRevision, state) && !visitor.visit(this, state)) {
                return false;
            }
        }
        return true;
    }

    /** Counts the live keys in {@code [low, high)} below a node; null stands for no bound. */
    private long countNode(int ref, byte @Nullable [] low, byte @Nullable [] high) {
        MemorySegment s = memory.slab(ref);
        long o = IndexMemory.offset(ref);
        if (low == null && high == null) {
            return IndexNode.live(s, o);
        }
        long count = 0;
        if (IndexNode.isLeaf(s, o)) {
            int from = low == null ? 0 : IndexNode.lowerBound(memory, s, o, low);
            int to =
                    high == null ? IndexNode.count(s, o) : IndexNode.lowerBound(memory, s, o, high);
            for (int i = from; i < to; i++) {
                long record = IndexNode.recordAt(s, IndexNode.entryAt(s, o, i));
                if ((s.get(IndexMemory.BYTE, record) & RecordCursor.TOMBSTONE) == 0) {
                    count++;
                }
            }
            return count;
        }
        int first = low == null ? 0 : IndexNode.childIndex(memory, s, o, low);
        int last =
                high == null ? IndexNode.count(s, o) - 1 : IndexNode.childIndex(memory, s, o, high);
        for (int i = first; i <= last; i++) {
            boolean whole = (i != first || low == null) && (i != last || high == null);
            count +=
                    whole
                            ? IndexNode.childLive(s, o, i)
                            : countNode(
                                    IndexNode.child(s, o, i),
                                    i == first ? low : null,
                                    i == last ? high : null);
        }
        return count;
    }
}
