package dev.plinth.server.clients.json;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.OneofDescriptor;
import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/**
 * Converts a JSON request of the gateway to a protobuf message, straight from its bytes. It handles
 * only the forms that clients usually write. The fallback is protobuf's JSON library, which builds
 * a tree of strings first, and needs several times as much time and memory.
 *
 * <p>This reader reports no errors. It gives up on invalid documents and on rare forms such as
 * {@code 1e3}. So the library alone decides what is valid, and produces the error messages.
 */
final class FastRequestReader {
    /**
     * The deepest nesting. It is below the library's limits, so a document that exceeds those is
     * left to the library.
     */
    private static final int DEPTH_MAX = 64;

    private static final int HEX_DIGITS = 4;

    /**
     * This length is enough for 64 bits. The library refuses some longer numbers even in unknown
     * fields.
     */
    private static final int INTEGER_CHARS_MAX = 20;

    /** Thrown to give up on a document. It has no stack trace, because nobody sees it. */
    private static final class GiveUpException extends Exception {
        private static final long serialVersionUID = 1;

        GiveUpException() {
            super(null, null, /* enableSuppression= */ false, /* writableStackTrace= */ false);
        }
    }

    private final byte[] json;
    private int at;
    private int depth;

    /** Whether the latest string has had an escape sequence. */
    private boolean hasEscapes;

    private FastRequestReader(byte[] json) {
        this.json = json;
    }

    /**
     * Reads a document as a message of the prototype's type. Returns null if it gives up, so that
     * protobuf's parser must read it.
     *
     * @param document from a {@link JsonSplitter}, which has checked all syntax but that of numbers
     */
    static @Nullable Message read(byte[] document, Message prototype) {
        try {
            return new FastRequestReader(document).readMessage(prototype.newBuilderForType());
        } catch (GiveUpException | IllegalArgumentException _) {
            // Numbers that are out of range and invalid base64 cause an IllegalArgumentException.
            return null;
        }
    }

    private Message readMessage(Message.Builder builder) throws GiveUpException {
        // Has one bit for each field index, to detect a field that appears twice.
        long seen = 0;
        open('{');
        while (nextItem()) {
            FieldDescriptor field =
                    StrictJsonCheck.findField(builder.getDescriptorForType(), readString());
            giveUpUnless(tryConsume(':'));
            if (field == null) {
                skipValue();
                continue;
            }
            long bit = 1L << field.getIndex();
            giveUpUnless(field.getIndex() < Long.SIZE && (seen & bit) == 0);
            seen |= bit;
            if (peek() == 'n') {
                // The value null leaves the field unset.
                skipLiteral();
            } else {
                readField(builder, field);
            }
        }
        return builder.build();
    }

    private void readField(Message.Builder builder, FieldDescriptor field) throws GiveUpException {
        if (field.isRepeated()) {
            open('[');
            while (nextItem()) {
                builder.addRepeatedField(field, readValue(builder, field));
            }
        } else {
            OneofDescriptor choice = field.getContainingOneof();
            giveUpUnless(choice == null || !builder.hasOneof(choice));
            builder.setField(field, readValue(builder, field));
        }
    }

    private Object readValue(Message.Builder owner, FieldDescriptor field) throws GiveUpException {
        return switch (field.getType()) {
            case MESSAGE -> readMessage(owner.newBuilderForField(field));
            case BYTES -> readBytes();
            case STRING -> readString();
            case BOOL -> readBool();
            case INT64 -> Long.parseLong(readInteger());
            case UINT64 -> Long.parseUnsignedLong(readInteger());
            case ENUM -> readEnum(field);
            default -> throw new GiveUpException();
        };
    }

    private boolean readBool() throws GiveUpException {
        byte first = peek();
        giveUpUnless(first == 't' || first == 'f');
        skipLiteral();
        return first == 't';
    }

    private EnumValueDescriptor readEnum(FieldDescriptor field) throws GiveUpException {
        EnumValueDescriptor constant =
                peek() == '"'
                        ? field.getEnumType().findValueByName(readString())
                        : field.getEnumType().findValueByNumber(Integer.parseInt(readInteger()));
        if (constant == null) {
            throw new GiveUpException();
        }
        return constant;
    }

    /** Consumes a whole number, which may be in quotes, and returns its sign and digits. */
    private String readInteger() throws GiveUpException {
        boolean isQuoted = tryConsume('"');
        int from = at;
        int firstDigitAt = json[at] == '-' ? at + 1 : at;
        at = firstDigitAt;
        while (json[at] >= '0' && json[at] <= '9') {
            at++;
        }
        int length = at - from;
        // Give up on a number without digits, a very long one, and one with a leading zero.
        giveUpUnless(
                at > firstDigitAt
                        && length <= INTEGER_CHARS_MAX
                        && (json[firstDigitAt] != '0' || length == 1));
        // The number must end here, without a fraction or an exponent.
        giveUpUnless(
                isQuoted
                        ? json[at++] == '"'
                        : json[at] <= ' ' || json[at] == ',' || isAtClosingBracket());
        return new String(json, from, length, ISO_8859_1);
    }

    private String readString() throws GiveUpException {
        int from = skipStringAndGetStart();
        giveUpUnless(!hasEscapes);
        return new String(json, from, at - 1 - from, UTF_8);
    }

    private ByteString readBytes() throws GiveUpException {
        int from = skipStringAndGetStart();
        ByteBuffer base64 =
                hasEscapes ? unescaped(from, at - 1) : ByteBuffer.wrap(json, from, at - 1 - from);
        ByteBuffer decoded;
        try {
            decoded = Base64.getDecoder().decode(base64);
        } catch (IllegalArgumentException _) {
            // Try the URL-safe alphabet. The failed decoder has not moved the buffer's position.
            decoded = Base64.getUrlDecoder().decode(base64);
        }
        return UnsafeByteOperations.unsafeWrap(
                decoded.array(), decoded.arrayOffset(), decoded.limit());
    }

    /**
     * Returns a range of base64 text with its escape sequences resolved and its line breaks
     * removed. Some encoders escape slashes, plus signs or the padding, and some break the lines.
     */
    private ByteBuffer unescaped(int from, int to) throws GiveUpException {
        ByteBuffer base64 = ByteBuffer.allocate(to - from);
        int breaks = 0;
        for (int next = from; next < to; ) {
            int escape = JsonStringScanner.indexOfSpecial(json, next, to);
            base64.put(json, next, escape - next);
            if (escape == to) {
                break;
            }
            int character = decodeEscape(escape);
            if (character == '\n' || character == '\r') {
                breaks++;
            } else {
                base64.put((byte) character);
            }
            next = escape + 2 + (json[escape + 1] == 'u' ? HEX_DIGITS : 0);
        }
        int length = base64.flip().limit();
        boolean isPadded = length > 0 && base64.get(length - 1) == '=';
        // As in JsonLineBreaks, the line breaks count toward the length of padded text.
        giveUpUnless(!isPadded || (length + breaks) % JsonLineBreaks.BASE64_GROUP_CHARS == 0);
        return base64;
    }

    /** Returns the ASCII character of the escape sequence whose backslash is at this index. */
    private int decodeEscape(int escape) throws GiveUpException {
        int character =
                switch (json[escape + 1]) {
                    case 'n' -> '\n';
                    case 'r' -> '\r';
                    case '/' -> '/';
                    case 'u' ->
                            HexFormat.fromHexDigits(
                                    new String(json, escape + 2, HEX_DIGITS, ISO_8859_1));
                    default -> throw new GiveUpException();
                };
        giveUpUnless(character <= Byte.MAX_VALUE);
        return character;
    }

    private void skipValue() throws GiveUpException {
        switch (peek()) {
            case '"' -> skipStringAndGetStart();
            case 't', 'f', 'n' -> skipLiteral();
            case '{', '[' -> {
                open((char) json[at]);
                while (nextItem()) {
                    skipValue();
                    if (tryConsume(':')) {
                        skipValue();
                    }
                }
            }
            default -> readInteger();
        }
    }

    private void skipLiteral() {
        // "null" is as long as "true".
        at += json[at] == 'f' ? "false".length() : "true".length();
    }

    /** Moves past a string, and returns the index after its opening quote. */
    private int skipStringAndGetStart() throws GiveUpException {
        giveUpUnless(tryConsume('"'));
        int from = at;
        at = JsonStringScanner.indexOfSpecial(json, at, json.length);
        hasEscapes = json[at] == '\\';
        while (json[at] == '\\') {
            at = JsonStringScanner.indexOfSpecial(json, at + 2, json.length);
        }
        at++;
        return from;
    }

    private void open(char bracket) throws GiveUpException {
        depth++;
        giveUpUnless(tryConsume(bracket) && depth <= DEPTH_MAX);
    }

    /**
     * Moves to the next member or element and returns true, or moves past the closing bracket and
     * returns false.
     */
    private boolean nextItem() {
        if (tryConsume(',') || !isAtClosingBracket()) {
            return true;
        }
        at++;
        depth--;
        return false;
    }

    private boolean isAtClosingBracket() {
        return json[at] == '}' || json[at] == ']';
    }

    /**
     * Skips whitespace, and consumes the next character if it is the expected one. Returns whether
     * it was.
     */
    private boolean tryConsume(char expected) {
        boolean isThere = peek() == expected;
        if (isThere) {
            at++;
        }
        return isThere;
    }

    /** Skips whitespace, and returns the next byte without consuming it. */
    private byte peek() {
        while (json[at] <= ' ') {
            at++;
        }
        return json[at];
    }

    private static void giveUpUnless(boolean isUsual) throws GiveUpException {
        if (!isUsual) {
            throw new GiveUpException();
        }
    }
}
