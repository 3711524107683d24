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
    private static final long EACH_BYTE = 0x0101_0101_0101_0101L;
    private static final long HIGHEST_BITS = 0x8080_8080_8080_8080L;

    private JsonStringScanner() {}

    /**
     * Returns the index of the first quote, backslash or control character in the range, or {@code
     * to} if there is none.
     */
    static int end(byte[] bytes, int from, int to) {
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
     * Whether eight bytes contain no quote, backslash or control character. The XOR turns the
     * wanted character into 0. A byte that is less than what is subtracted from it borrows, which
     * sets its highest bit. The AND with {@code ~word} ignores bytes whose highest bit was already
     * set.
     */
    private static boolean isPlain(long word) {
        long quotes = (word ^ (EACH_BYTE * '"')) - EACH_BYTE;
        long backslashes = (word ^ (EACH_BYTE * '\\')) - EACH_BYTE;
        long controls = word - EACH_BYTE * ' ';
        return ((quotes | backslashes | controls) & ~word & HIGHEST_BITS) == 0;
    }
}
