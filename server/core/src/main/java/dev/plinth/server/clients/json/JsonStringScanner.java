package dev.plinth.server.clients.json;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/**
 * Skips the ordinary bytes of a JSON string, eight at a time. That pays off because a long request
 * consists mostly of base64 strings.
 */
final class JsonStringScanner {
    private static final VarHandle WORDS =
            MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
    private static final long ONE_IN_EACH_BYTE = 0x0101_0101_0101_0101L;
    private static final long HIGHEST_BITS = 0x8080_8080_8080_8080L;

    private JsonStringScanner() {}

    /**
     * Returns the index of the first quote, backslash or control character in the range, or {@code
     * to} if there is none.
     */
    static int indexOfSpecial(byte[] bytes, int from, int to) {
        int at = from;
        while (to - at >= Long.BYTES && isPlain((long) WORDS.get(bytes, at))) {
            at += Long.BYTES;
        }
        while (at < to && bytes[at] != '"' && bytes[at] != '\\' && (bytes[at] & 0xff) >= ' ') {
            at++;
        }
        return at;
    }

    /**
     * Whether eight bytes contain no quote, backslash or control character. The XOR turns a quote
     * or a backslash into 0, and subtracting 1 then sets that byte's highest bit. Subtracting a
     * space does the same for a control character. The AND with {@code ~word} ignores bytes whose
     * highest bit was already set.
     */
    private static boolean isPlain(long word) {
        long quotes = (word ^ (ONE_IN_EACH_BYTE * '"')) - ONE_IN_EACH_BYTE;
        long backslashes = (word ^ (ONE_IN_EACH_BYTE * '\\')) - ONE_IN_EACH_BYTE;
        long controls = word - ONE_IN_EACH_BYTE * ' ';
        return ((quotes | backslashes | controls) & ~word & HIGHEST_BITS) == 0;
    }
}
