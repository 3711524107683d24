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
    private final MemorySegment keyOrPrefix;
    private final boolean isPrefix;
    private final KeyValueView pair = new KeyValueView();
    private final Map<byte[], byte[]> encodedPairsByKey = new TreeMap<>(Arrays::compareUnsigned);

    public KeyCollector(byte[] key, boolean isPrefix) {
        this.keyOrPrefix = MemorySegment.ofArray(key);
        this.isPrefix = isPrefix;
    }

    @Override
    public void reset() {
        encodedPairsByKey.clear();
    }

    @Override
    public void row(SchemaBucket bucket, MemorySegment rowKey, @Nullable MemorySegment value) {
        if (bucket != SchemaBucket.KEY || value == null) {
            return;
        }
        // In this bucket, a row's key is a revision, and its value is an encoded KeyValue.
        pair.wrap(value, 0, value.byteSize());
        long differsAt = value.asSlice(pair.keyOffset(), pair.keyLength()).mismatch(keyOrPrefix);
        // differsAt is negative if the keys are equal. Skip a pair with an empty key: it is not
        // user data, but was written by a restore to raise the revision.
        if (pair.keyLength() > 0
                && (differsAt < 0 || (isPrefix && differsAt == keyOrPrefix.byteSize()))) {
            if (RevisionKey.isTombstone(rowKey, 0, rowKey.byteSize())) {
                encodedPairsByKey.remove(pair.key());
            } else {
                encodedPairsByKey.put(pair.key(), value.toArray(ValueLayout.JAVA_BYTE));
            }
        }
    }

    @Override
    public void endOfObject(boolean isConsistent) {}

    /** Returns the collected keys and values, in the order of their keys. */
    public List<KeyValue> pairs() throws IOException {
        List<KeyValue> pairs = new ArrayList<>();
        for (byte[] encoded : encodedPairsByKey.values()) {
            pairs.add(KeyValue.parseFrom(encoded));
        }
        return pairs;
    }
}
