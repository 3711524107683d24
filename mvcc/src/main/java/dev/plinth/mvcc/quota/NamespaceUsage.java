package dev.plinth.mvcc.quota;

import java.nio.charset.StandardCharsets;
import java.util.Locale;

/**
 * The usage and limits of a key prefix that has a quota, at one moment.
 *
 * @param prefix the key prefix; do not change the array
 * @param bytes size of the live keys and their values, without history and overhead
 * @param keys number of live keys
 */
@SuppressWarnings("ArrayRecordComponent") // only reported, never compared
public record NamespaceUsage(byte[] prefix, long bytes, long keys, QuotaLimits limits) {

    /**
     * Whether this change would exceed a limit. A change that does not increase the usage is
     * allowed, even if the usage is already above the limit.
     */
    boolean exceededBy(long addedBytes, long addedKeys) {
        return bytesExceededBy(addedBytes) || growsBeyond(keys, addedKeys, limits.keysMax());
    }

    /** Whether this increase would exceed the limit on bytes. */
    public boolean bytesExceededBy(long addedBytes) {
        return growsBeyond(bytes, addedBytes, limits.bytesMax());
    }

    private static boolean growsBeyond(long used, long added, long max) {
        return max != QuotaLimits.NONE && added > 0 && used + added > max;
    }

    @Override
    public String toString() {
        return String.format(
                Locale.ROOT,
                "%s: %d of %d bytes, %d of %d keys",
                new String(prefix, StandardCharsets.UTF_8),
                bytes,
                limits.bytesMax(),
                keys,
                limits.keysMax());
    }
}
