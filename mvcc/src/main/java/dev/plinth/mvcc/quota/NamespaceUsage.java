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
     * Whether this change would exceed a limit. Only growth can, even if the usage is already above
     * the limit.
     */
    boolean exceededBy(long bytesMore, long keysMore) {
        return bytesExceededBy(bytesMore) || isAbove(keys, keysMore, limits.keysMax());
    }

    /** Whether this increase would exceed the limit on bytes. */
    public boolean bytesExceededBy(long bytesMore) {
        return isAbove(bytes, bytesMore, limits.bytesMax());
    }

    private static boolean isAbove(long used, long more, long max) {
        return max != QuotaLimits.NONE && more > 0 && used + more > max;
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
