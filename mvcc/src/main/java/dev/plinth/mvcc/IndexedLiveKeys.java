package dev.plinth.mvcc;

import dev.plinth.mvcc.codec.KeyValueView;
import dev.plinth.mvcc.index.IndexReader;
import dev.plinth.mvcc.index.KeyState;
import dev.plinth.mvcc.quota.LiveKeys;
import dev.plinth.pagestore.UsedPages;
import org.jspecify.annotations.Nullable;

/**
 * Reads the keys that exist at one revision, with their sizes and values, for the quotas on key
 * prefixes. It reuses internal objects, so only one thread may use it.
 */
final class IndexedLiveKeys implements LiveKeys {
    private final IndexReader index;
    private final ValueLocator values;

    /** The root node of the version of the index to read. */
    private final int root;

    private final long revision;

    /** Receives the result of each lookup in the index. */
    private final KeyState state = new KeyState();

    /** Reads the stored key-value pair that {@link #locate} has found. */
    private final KeyValueView pair = new KeyValueView();

    /**
     * The database pages that a lookup has read. After the read, {@code recheck} verifies their
     * checksums, and throws if a page is damaged. A check before the read is not enough, because
     * the kernel may load a page from the device again at any moment.
     */
    private final UsedPages usedPages = new UsedPages();

    IndexedLiveKeys(IndexReader index, ValueLocator values, int root, long revision) {
        this.index = index;
        this.values = values;
        this.root = root;
        this.revision = revision;
    }

    @Override
    public long sizeOf(byte[] key) {
        return index.find(root, key, revision, state) ? size(state) : ABSENT;
    }

    @Override
    public void visit(byte[] key, byte @Nullable [] end, Visitor visitor) {
        index.scan(
                root,
                key,
                end,
                revision,
                (reader, found) -> {
                    byte[] currentKey = reader.currentKey();
                    visitor.visit(currentKey, size(found));
                    return true; // continue
                });
    }

    @Override
    public byte @Nullable [] valueOf(byte[] key) {
        if (!index.find(root, key, revision, state)) {
            return null;
        }
        byte[] value = locate(state).value();
        usedPages.recheck();
        return value;
    }

    private long size(KeyState found) {
        long size = locate(found).size();
        usedPages.recheck();
        return size;
    }

    /** Finds and parses the stored pair of a key. The result is valid until the next call. */
    private KeyValueView locate(KeyState found) {
        values.locate(found.modRevision, found.subRevision, usedPages);
        return pair.wrap(values.memory, values.offset, values.length);
    }
}
