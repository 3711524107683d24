package dev.plinth.server.clients.json;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/**
 * Reads the tokens of a document from a {@link JsonSplitter}, which has checked all syntax but that
 * of numbers. What is skipped takes no memory.
 */
final class JsonTokens {
    private static final int HEX_DIGITS = 4;

    /**
     * The length of padded base64 text must be a multiple of this. Go counts line breaks as part of
     * that length.
     */
    private static final int BASE64_GROUP_CHARS = 4;

    /** No name of a field or constant, and no number of 64 bits, needs this many bytes. */
    private static final int WORD_BYTES_MAX = 512;

    private final byte[] json;
    private int at;

    /** Whether the latest string has had an escape sequence. */
    private boolean hasEscapes;

    JsonTokens(byte[] json) {
        this.json = json;
    }

    /** Skips whitespace, and returns the next byte without consuming it. */
    byte peek() {
        while (json[at] <= ' ') {
            at++;
        }
        return json[at];
    }

    /** Consumes the next character if it is the expected one. Returns whether it was. */
    boolean tryConsume(char expected) {
        boolean isThere = peek() == expected;
        if (isThere) {
            at++;
        }
        return isThere;
    }

    /** Consumes the next value if it is {@code null}. Returns whether it was. */
    boolean tryConsumeNull() {
        boolean isThere = peek() == 'n';
        if (isThere) {
            skipLiteral();
        }
        return isThere;
    }

    /**
     * Moves to the next member or element and returns true, or moves past the closing bracket and
     * returns false.
     */
    boolean nextItem() {
        return tryConsume(',') || !(tryConsume('}') || tryConsume(']'));
    }

    boolean isAtNumber() {
        byte first = peek();
        return first == '-' || (first >= '0' && first <= '9');
    }

    /** Moves past a value of any size and depth. */
    void skipValue() throws JsonSyntaxException {
        int depth = 0;
        do {
            switch (peek()) {
                case '"' -> skipStringAndGetStart();
                case 't', 'f', 'n' -> skipLiteral();
                case '{', '[' -> {
                    depth++;
                    at++;
                }
                case '}', ']' -> {
                    depth--;
                    at++;
                }
                case ',', ':' -> at++;
                default -> skipNumber();
            }
        } while (depth > 0);
    }

    private void skipLiteral() {
        // "null" is as long as "true".
        at += json[at] == 'f' ? "false".length() : "true".length();
    }

    private void skipNumber() throws JsonSyntaxException {
        var _ = trySkip('-');
        boolean isValid = trySkip('0') || trySkipDigits();
        if (trySkip('.')) {
            isValid &= trySkipDigits();
        }
        if (trySkip('e') || trySkip('E')) {
            var _ = trySkip('+') || trySkip('-');
            isValid &= trySkipDigits();
        }
        if (!isValid || (at < json.length && JsonSplitter.isNumberByte(json[at]))) {
            throw new JsonSyntaxException("invalid number at byte " + at);
        }
    }

    private boolean trySkip(char expected) {
        boolean isThere = at < json.length && json[at] == expected;
        if (isThere) {
            at++;
        }
        return isThere;
    }

    private boolean trySkipDigits() {
        int from = at;
        while (at < json.length && json[at] >= '0' && json[at] <= '9') {
            at++;
        }
        return at > from;
    }

    /** Moves past a string, and returns the index after its opening quote. */
    private int skipStringAndGetStart() {
        var _ = tryConsume('"');
        int from = at;
        at = JsonStringScanner.indexOfSpecial(json, at, json.length);
        hasEscapes = json[at] == '\\';
        while (json[at] == '\\') {
            at = JsonStringScanner.indexOfSpecial(json, at + 2, json.length);
        }
        at++;
        return from;
    }

    /**
     * Consumes a string or a number that stands for a field, a constant or an integer. Returns the
     * empty text if it is too long for that.
     */
    String readWord() throws JsonSyntaxException {
        if (isAtNumber()) {
            int from = at;
            skipNumber();
            return at - from > WORD_BYTES_MAX ? "" : new String(json, from, at - from, ISO_8859_1);
        }
        int from = skipStringAndGetStart();
        if (at - from > WORD_BYTES_MAX) {
            return "";
        }
        return hasEscapes
                ? unescaped(from, at - 1).toStringUtf8()
                : new String(json, from, at - 1 - from, UTF_8);
    }

    /** Consumes a string, and returns it in UTF-8. */
    ByteString readString() {
        int from = skipStringAndGetStart();
        return hasEscapes
                ? unescaped(from, at - 1)
                : UnsafeByteOperations.unsafeWrap(json, from, at - 1 - from);
    }

    /**
     * Consumes a string in base64, with either alphabet, and with or without padding and line
     * breaks. Returns its bytes, or null if it is invalid.
     */
    @Nullable ByteString readBase64() {
        int from = skipStringAndGetStart();
        ByteBuffer text = ByteBuffer.wrap(json, from, at - 1 - from);
        if (hasEscapes) {
            text = unescapedBytes(from, at - 1);
            int lengthWithBreaks = text.limit();
            removeLineBreaks(text);
            if (isPadded(text) && lengthWithBreaks % BASE64_GROUP_CHARS != 0) {
                return null;
            }
        }

        ByteString decoded = decode(Base64.getDecoder(), text);
        return decoded != null ? decoded : decode(Base64.getUrlDecoder(), text);
    }

    private static boolean isPadded(ByteBuffer text) {
        return text.hasRemaining() && text.get(text.limit() - 1) == '=';
    }

    private static void removeLineBreaks(ByteBuffer text) {
        int kept = 0;
        for (int i = 0; i < text.limit(); i++) {
            byte next = text.get(i);
            if (next != '\n' && next != '\r') {
                text.put(kept++, next);
            }
        }
        text.limit(kept);
    }

    /** Returns null if the text is invalid, and then leaves the buffer's position as it was. */
    private static @Nullable ByteString decode(Base64.Decoder decoder, ByteBuffer text) {
        try {
            return wrap(decoder.decode(text));
        } catch (IllegalArgumentException _) {
            return null;
        }
    }

    private ByteString unescaped(int from, int to) {
        return wrap(unescapedBytes(from, to));
    }

    private static ByteString wrap(ByteBuffer bytes) {
        return UnsafeByteOperations.unsafeWrap(bytes.array(), bytes.arrayOffset(), bytes.limit());
    }

    /** Returns a range of a string with its escape sequences resolved, which is never longer. */
    private ByteBuffer unescapedBytes(int from, int to) {
        ByteBuffer text = ByteBuffer.allocate(to - from);
        int next = from;
        while (next < to) {
            int escape = JsonStringScanner.indexOfSpecial(json, next, to);
            text.put(json, next, escape - next);
            next = escape < to ? putEscaped(escape, text) : to;
        }
        return text.flip();
    }

    /** Appends the character of the escape sequence at this index, and returns the next index. */
    private int putEscaped(int backslash, ByteBuffer text) {
        byte kind = json[backslash + 1];
        if (kind != 'u') {
            int control = "bfnrt".indexOf(kind);
            text.put(control < 0 ? kind : (byte) "\b\f\n\r\t".charAt(control));
            return backslash + 2;
        }
        int next = backslash + 2 + HEX_DIGITS;
        char first = codeUnitAt(backslash);
        String character = String.valueOf(first);
        if (Character.isHighSurrogate(first)
                && json[next] == '\\'
                && json[next + 1] == 'u'
                && Character.isLowSurrogate(codeUnitAt(next))) {
            character += codeUnitAt(next);
            next += 2 + HEX_DIGITS;
        }
        text.put(character.getBytes(UTF_8));
        return next;
    }

    private char codeUnitAt(int backslash) {
        return (char)
                HexFormat.fromHexDigits(new String(json, backslash + 2, HEX_DIGITS, ISO_8859_1));
    }
}
