package dev.plinth.server.observability;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.pagestore.format.KeyText;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CoderResult;
import java.util.HexFormat;

/**
 * Turns keys and names into text that is safe in a terminal, a log and a web page. Printable
 * characters stay. Every other byte becomes {@code \xNN}: control characters, invisible ones, those
 * that change the direction of text, and invalid UTF-8. A backslash is doubled, so {@link
 * #unescape} can restore the original bytes.
 */
public final class SafeText {
    private static final HexFormat HEX = HexFormat.of();

    private SafeText() {}

    public static String of(String name) {
        return of(name.getBytes(UTF_8));
    }

    public static String of(byte[] key) {
        if (isPlain(key)) {
            return new String(key, US_ASCII);
        }
        StringBuilder text = new StringBuilder();
        CharsetDecoder decoder = UTF_8.newDecoder();
        ByteBuffer in = ByteBuffer.wrap(key);
        CharBuffer valid = CharBuffer.allocate(key.length);
        while (in.hasRemaining()) {
            CoderResult result = decoder.decode(in, valid.clear(), /* endOfInput= */ true);
            valid.flip().codePoints().forEach(codePoint -> append(text, codePoint));
            for (int i = 0; result.isError() && i < result.length(); i++) {
                escape(text, in.get());
            }
        }
        return text.toString();
    }

    /**
     * Whether all bytes are printable ASCII other than a backslash. Bytes from 0x80 on are
     * negative, so they fail too.
     */
    private static boolean isPlain(byte[] key) {
        for (byte b : key) {
            if (b < ' ' || b == 0x7F || b == '\\') {
                return false;
            }
        }
        return true;
    }

    private static void append(StringBuilder text, int codePoint) {
        if (codePoint == '\\') {
            text.append("\\\\");
        } else if (KeyText.isPrintable(codePoint)) {
            text.appendCodePoint(codePoint);
        } else {
            for (byte b : Character.toString(codePoint).getBytes(UTF_8)) {
                escape(text, b);
            }
        }
    }

    private static void escape(StringBuilder text, byte b) {
        text.append("\\x").append(HEX.toHexDigits(b));
    }

    /**
     * Converts a text from {@link #of} back to the key's bytes. A backslash that begins no escape
     * stands for itself.
     */
    public static byte[] unescape(String text) {
        byte[] in = text.getBytes(UTF_8);
        ByteArrayOutputStream key = new ByteArrayOutputStream(in.length);
        int at = 0;
        while (at < in.length) {
            if (in[at] == '\\' && at + 1 < in.length && in[at + 1] == '\\') {
                key.write('\\');
                at += 2;
            } else if (isHexEscape(in, at)) {
                key.write(
                        HexFormat.fromHexDigit(in[at + 2]) << 4
                                | HexFormat.fromHexDigit(in[at + 3]));
                at += 4;
            } else {
                key.write(in[at++]);
            }
        }
        return key.toByteArray();
    }

    private static boolean isHexEscape(byte[] in, int at) {
        return in[at] == '\\'
                && at + 3 < in.length
                && in[at + 1] == 'x'
                && HexFormat.isHexDigit(in[at + 2])
                && HexFormat.isHexDigit(in[at + 3]);
    }
}
