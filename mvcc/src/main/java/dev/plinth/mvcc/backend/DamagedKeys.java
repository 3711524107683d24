package dev.plinth.mvcc.backend;

import dev.plinth.mvcc.codec.ProtoReader;
import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.pagestore.error.DamagedPage;
import dev.plinth.pagestore.format.KeyText;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * Tells an operator which keys a damaged page affects. The database's own keys are revisions, so
 * this class reads the clients' keys from the stored values, which are encoded {@code
 * mvccpb.KeyValue}s.
 */
public final class DamagedKeys {
    private static final int KEY_FIELD = 1;

    private DamagedKeys() {}

    /**
     * The keys of the pairs in the page, as printable text. The damage may have changed or hidden
     * some.
     */
    public static List<String> of(DamagedPage page) {
        Set<String> keys = new LinkedHashSet<>();
        ProtoReader reader = new ProtoReader();
        for (byte[] value : page.values()) {
            reader.wrap(MemorySegment.ofArray(value), 0, value.length);
            try {
                if (reader.next() && reader.is(KEY_FIELD, ProtoReader.BYTES)) {
                    long length = reader.varint();
                    int from = (int) reader.position();
                    // The length may be damaged, so stay within the value.
                    int to = from + Math.clamp(length, 0, value.length - from);
                    keys.add(KeyText.printableOrHex(Arrays.copyOfRange(value, from, to)));
                }
            } catch (StoreCorruptedException _) {
                // This is the damaged pair, or the page belongs to another bucket.
            }
        }
        return List.copyOf(keys);
    }
}
