package dev.plinth.mvcc;

import dev.plinth.mvcc.codec.KeyValueView;
import dev.plinth.mvcc.index.IndexReader;
import dev.plinth.mvcc.index.KeyState;
import dev.plinth.mvcc.quota.LiveKeys;
import dev.plinth.pagestore.UsedPages;
import org.jspecify.annotations.Nullable;

/**
 * Gives prefix quotas the keys that exist at a view's newest revision, with their sizes and values.
 * Reuses internal objects: one thread.
 */
final class PresentKeys implements LiveKeys {
    private final IndexReader index;
    private final ValueLocator values;
    private final int root;
    private final long revision;
    private final KeyState state = new KeyState();
    private final KeyValueView pair = new KeyValueView();
    private final UsedPages used = new UsedPages();

    PresentKeys(IndexReader index, ValueLocator values, int root, long revision) {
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
                    byte[] name = reader.currentKey();
                    visitor.visit(name, size(found));
                    return true; // continue
                });
    }

    @Override
    public byte @Nullable [] valueOf(byte[] key) {
        if (!index.find(root, key, revision, state)) {
            return null;
        }
        byte[] value = locate(state).value();
        used.recheck();
        return value;
    }

    private long size(KeyState found) {
        long size = locate(found).size();
        used.recheck();
        return size;
    }

    private KeyValueView locate(KeyState found) {
        values.locate(found.mod, found.sub, used);
        return pair.wrap(values.memory, values.offset, values.length);
    }
}
