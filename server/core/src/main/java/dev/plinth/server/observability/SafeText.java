package dev.plinth.server.observability;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.hash.Hashing;
import dev.plinth.pagestore.format.KeyText;
import dev.plinth.text.RawText;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CoderResult;
import java.text.Normalizer;
import java.util.HexFormat;

/**
 * Turns keys and names into text that is safe in a terminal, a log and a web page. Printable
 * characters stay. Every other byte becomes {@code \xNN}: control characters, invisible ones, those
 * that change the direction of text, and invalid UTF-8. A backslash is doubled, so {@link
 * #unescape} can restore the original bytes.
 */
public final class SafeText {
    private static final HexFormat HEX = HexFormat.of();

    /** 96 bits of a hash, so that nobody can find a second name that looks the same. */
    private static final int HASH_DIGITS = 24;

    private SafeText() {}

    /** Returns the text, or its first {@code charsMax} characters and a note that it was cut. */
    public static String cut(String text, int charsMax) {
        return text.length() <= charsMax
                ? text
                : beginning(text, charsMax) + "... (cut from " + text.length() + " characters)";
    }

    /**
     * Returns the name, or its first {@code charsMax} characters and a hash of the whole name. So
     * different names stay different: a cut name is longer than every name that was not cut.
     */
    public static String cutName(String name, int charsMax) {
        if (name.length() <= charsMax) {
            return name;
        }
        String hash = Hashing.sha256().hashUnencodedChars(name).toString();
        return beginning(name, charsMax) + "...#" + hash.substring(0, HASH_DIGITS);
    }

    /** Cuts a text, but not within a surrogate pair. */
    private static String beginning(String text, int chars) {
        boolean splitsPair = chars > 0 && Character.isHighSurrogate(text.charAt(chars - 1));
        return text.substring(0, splitsPair ? chars - 1 : chars);
    }

    public static String of(String name) {
        return of(RawText.encode(name));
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
            // An e with a separate accent looks like the one letter, which is the normal form.
            boolean isNormal = Normalizer.isNormalized(valid.flip(), Normalizer.Form.NFC);
            valid.codePoints().forEach(codePoint -> append(text, codePoint, isNormal));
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

    private static void append(StringBuilder text, int codePoint, boolean isNormal) {
        if (codePoint == '\\') {
            text.append("\\\\");
        } else if (KeyText.isPrintable(codePoint)
                && !isBlank(codePoint)
                && (isNormal || codePoint < 0x80)) {
            text.appendCodePoint(codePoint);
        } else {
            for (byte b : Character.toString(codePoint).getBytes(UTF_8)) {
                escape(text, b);
            }
        }
    }

    /** Whether Unicode calls this a letter, mark or symbol, although it draws nothing. */
    private static boolean isBlank(int codePoint) {
        return switch (codePoint) {
            case 0x034F, 0x115F, 0x1160, 0x17B4, 0x17B5, 0x2800, 0x3164, 0xFFA0 -> true;
            // These select a variant of the character before them.
            default ->
                    (codePoint >= 0x180B && codePoint <= 0x180F)
                            || (codePoint >= 0xFE00 && codePoint <= 0xFE0F)
                            || (codePoint >= 0xE0100 && codePoint <= 0xE01EF);
        };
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
