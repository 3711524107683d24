package dev.plinth.server.backup.restore;

import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.codec.KeyValueView;
import dev.plinth.mvcc.codec.RevisionKey;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Collects the values of one key, or of all keys with a prefix, from a {@link BackupReplay}. It
 * keeps only the newest version of each, so keys can be read from a backup without a full restore.
 */
public final class KeyCollector implements BackupReplay.Receiver {
    private final MemorySegment wanted;
    private final boolean isPrefix;
    private final KeyValueView pair = new KeyValueView();
    private final Map<byte[], byte[]> found = new TreeMap<>(Arrays::compareUnsigned);

    public KeyCollector(byte[] key, boolean isPrefix) {
        this.wanted = MemorySegment.ofArray(key);
        this.isPrefix = isPrefix;
    }

    @Override
    public void reset() {
        found.clear();
    }

    @Override
    public void row(SchemaBucket bucket, MemorySegment key, @Nullable MemorySegment value) {
        if (bucket != SchemaBucket.KEY || value == null) {
            return;
        }
        pair.wrap(value, 0, value.byteSize());
        long differsAt = value.asSlice(pair.keyOffset(), pair.keyLength()).mismatch(wanted);
        // differsAt is negative for the same key. A row with an empty key is no user's key: a
        // restore writes it to raise the revision.
        if (pair.keyLength() > 0
                && (differsAt < 0 || (isPrefix && differsAt == wanted.byteSize()))) {
            if (RevisionKey.isTombstone(key, 0, key.byteSize())) {
                found.remove(pair.key());
            } else {
                found.put(pair.key(), value.toArray(ValueLayout.JAVA_BYTE));
            }
        }
    }

    @Override
    public void pause(boolean isComplete) {}

    /** Returns the collected keys and values, in the order of their keys. */
    public List<KeyValue> pairs() throws IOException {
        List<KeyValue> pairs = new ArrayList<>();
        for (byte[] encoded : found.values()) {
            pairs.add(KeyValue.parseFrom(encoded));
        }
        return pairs;
    }
}
