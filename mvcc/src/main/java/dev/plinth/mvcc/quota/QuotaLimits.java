package dev.plinth.mvcc.quota;

import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * The limits for the keys below a prefix. They are stored as the value of a key below {@code
 * /plinth/quota/}, as the text {@code bytes=N}, {@code keys=N} or both, separated by whitespace. A
 * number may end in {@code Ki}, {@code Mi}, {@code Gi} or {@code Ti}.
 *
 * @param bytesMax maximum size of all keys and values below the prefix; {@link #NONE} for no limit
 * @param keysMax maximum number of keys below the prefix; {@link #NONE} for no limit
 */
public record QuotaLimits(long bytesMax, long keysMax) {
    /** No limit. */
    public static final long NONE = -1;

    private static final int TEXT_MAX_BYTES = 256;
    private static final String SUFFIXES = "KMGT";

    /** Parses a value. Returns null if its format is invalid. */
    public static @Nullable QuotaLimits parse(byte[] value) {
        if (value.length > TEXT_MAX_BYTES) {
            return null;
        }
        long bytes = NONE;
        long keys = NONE;
        for (String word : new String(value, StandardCharsets.US_ASCII).strip().split("\\s+", -1)) {
            int equals = word.indexOf('=');
            long number = equals < 0 ? NONE : parseNumber(word.substring(equals + 1));
            String name = equals < 0 ? "" : word.substring(0, equals);
            if (number == NONE) {
                return null;
            } else if (name.equals("bytes") && bytes == NONE) {
                bytes = number;
            } else if (name.equals("keys") && keys == NONE) {
                keys = number;
            } else {
                return null;
            }
        }
        return new QuotaLimits(bytes, keys);
    }

    /**
     * Parses a number with an optional suffix. Returns {@link #NONE} if it is invalid or too large.
     */
    private static long parseNumber(String text) {
        int digits = text.length();
        int shift = 0;
        if (text.endsWith("i")) {
            int suffix = digits < 2 ? -1 : SUFFIXES.indexOf(text.charAt(digits - 2));
            if (suffix < 0) {
                return NONE;
            }
            digits -= 2;
            shift = 10 * (suffix + 1);
        }
        if (digits == 0 || digits > 18) { // 18 digits cannot overflow a long
            return NONE;
        }
        long number = 0;
        for (int i = 0; i < digits; i++) {
            char digit = text.charAt(i);
            if (digit < '0' || digit > '9') {
                return NONE;
            }
            number = number * 10 + digit - '0';
        }
        return number > Long.MAX_VALUE >> shift ? NONE : number << shift;
    }
}
