package dev.plinth.server.state.origin;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;
import dev.plinth.server.state.snapshot.SavedSnapshot;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.zip.CRC32C;

/**
 * Computes the parts of an {@link Origin}. Members of different releases compare the results, so
 * these must never change.
 */
final class OriginDigests {
    private static final int KEYS_PER_READ = 1_000;

    private OriginDigests() {}

    /**
     * The base of a log that begins with this state. It covers only what clients can see, because
     * two members' snapshots of one revision differ in much else.
     */
    static long ofState(KeyValueStore store, long authRevision) {
        long[] leases = store.lessor().leases().stream().mapToLong(id -> id).sorted().toArray();
        if (store.currentRevision() == 1 && leases.length == 0 && authRevision <= 1) {
            return Origin.FOUNDING.base();
        }
        return ofNumbers(
                store.currentRevision(), checksumOfPairs(store), ofNumbers(leases), authRevision);
    }

    /** A CRC is enough to notice mistakes, and does not delay the start of a large store. */
    private static long checksumOfPairs(KeyValueStore store) {
        CRC32C checksum = new CRC32C();
        byte[] from = {0};
        while (true) {
            try (ReadView view = store.read()) {
                RangeResult pairs =
                        view.piece(
                                RangeQuery.of(from, new byte[0], KEYS_PER_READ, /* revision= */ 0));
                for (int i = 0; i < pairs.size(); i++) {
                    checksum.update(pairs.encoded(i).toArray(ValueLayout.JAVA_BYTE));
                }
                if (!pairs.more()) {
                    return checksum.getValue();
                }
                byte[] last = pairs.key(pairs.size() - 1);
                from = Arrays.copyOf(last, last.length + 1);
            }
        }
    }

    static long ofNumbers(long... numbers) {
        ByteBuffer bytes = ByteBuffer.allocate(numbers.length * Long.BYTES);
        bytes.asLongBuffer().put(numbers);
        return ofBytes(bytes.array(), 0, bytes.capacity());
    }

    static long ofBytes(byte[] data, int offset, int length) {
        MessageDigest digest = SavedSnapshot.sha256();
        digest.update(data, offset, length);
        // The highest bit keeps the result apart from the constants of Origin.
        return ByteBuffer.wrap(digest.digest()).getLong() | Long.MIN_VALUE;
    }
}
