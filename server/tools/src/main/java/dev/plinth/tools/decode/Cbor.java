package dev.plinth.tools.decode;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import java.io.ByteArrayOutputStream;
import java.math.BigInteger;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Locale;

/**
 * Converts CBOR (RFC 8949) to JSON. Kubernetes may store custom resources as CBOR.
 *
 * <p>Each item starts with a byte that has the major type in its upper 3 bits. The lower 5 bits are
 * called {@code minor} here. They determine the item's argument, which is a number, a length or a
 * count:
 *
 * <table>
 * <tr><th>minor</th><th>argument</th></tr>
 * <tr><td>0 to 23</td><td>{@code minor} itself</td></tr>
 * <tr><td>24, 25, 26, 27</td><td>in the next 1, 2, 4 or 8 bytes</td></tr>
 * <tr><td>31</td><td>none: the item consists of parts, and the byte {@code ff} ends it</td></tr>
 * </table>
 */
final class Cbor {
    private static final int DEPTH_MAX = 64;
    private static final int INDEFINITE = 31;
    private static final int BREAK = 0xFF;
    private static final int BYTE_STRING = 2;
    private static final int TEXT_STRING = 3;

    private final ByteBuffer in;

    private Cbor(ByteBuffer in) {
        this.in = in;
    }

    /** Converts the single item from the offset to the end of the array. */
    static JsonElement toJson(byte[] bytes, int offset) throws UndecodableException {
        Cbor cbor = new Cbor(ByteBuffer.wrap(bytes, offset, bytes.length - offset));
        JsonElement json;
        try {
            json = cbor.readItem(0);
        } catch (BufferUnderflowException _) {
            throw cbor.malformed("the value ends in the middle of an item");
        }
        if (cbor.in.hasRemaining()) {
            throw cbor.malformed(cbor.in.remaining() + " bytes after the value");
        }
        return json;
    }

    private UndecodableException malformed(String what) {
        return new UndecodableException("CBOR at byte " + in.position() + ": " + what);
    }

    private JsonElement readItem(int depth) throws UndecodableException {
        if (depth == DEPTH_MAX) {
            throw malformed("nested deeper than " + DEPTH_MAX);
        }
        int first = in.get() & 0xFF;
        int major = first >> 5;
        int minor = first & 31;
        return switch (major) {
            // The major types 0 and 1 are unsigned and negative integers.
            case 0 -> new JsonPrimitive(readUnsigned(minor));
            // A negative number n is stored as -1 - n, which is also the bitwise complement.
            case 1 -> new JsonPrimitive(readUnsigned(minor).not());
            case BYTE_STRING ->
                    new JsonPrimitive(Base64.getEncoder().encodeToString(readString(major, minor)));
            case TEXT_STRING ->
                    new JsonPrimitive(new String(readString(major, minor), StandardCharsets.UTF_8));
            case 4 -> readArray(minor, depth);
            case 5 -> readMap(minor, depth);
            case 6 -> {
                // A tag describes the item after it. JSON has no place for that.
                var _ = readArgument(minor);
                yield readItem(depth + 1);
            }
            default -> readSimpleValue(minor);
        };
    }

    private BigInteger readUnsigned(int minor) throws UndecodableException {
        return new BigInteger(Long.toUnsignedString(readArgument(minor)));
    }

    /** Reads the argument of an item as an unsigned number. */
    private long readArgument(int minor) throws UndecodableException {
        return switch (minor) {
            case 24 -> in.get() & 0xFF;
            case 25 -> in.getShort() & 0xFFFF;
            case 26 -> in.getInt() & 0xFFFFFFFFL;
            case 27 -> in.getLong();
            default -> {
                if (minor > 27) {
                    throw malformed("reserved length " + minor);
                }
                yield minor;
            }
        };
    }

    /**
     * Reads a length or a count. It cannot exceed the remaining bytes, because each counted item
     * takes at least one.
     */
    private int readLength(int minor) throws UndecodableException {
        long length = readArgument(minor);
        if (length < 0 || length > in.remaining()) {
            throw malformed(
                    String.format(
                            Locale.ROOT,
                            "length %s, %d bytes are left",
                            Long.toUnsignedString(length),
                            in.remaining()));
        }
        return (int) length;
    }

    private byte[] readString(int major, int minor) throws UndecodableException {
        if (minor != INDEFINITE) {
            byte[] content = new byte[readLength(minor)];
            in.get(content);
            return content;
        }
        ByteArrayOutputStream whole = new ByteArrayOutputStream();
        while (!skipBreak()) {
            int first = in.get() & 0xFF;
            if (first >> 5 != major || (first & 31) == INDEFINITE) {
                throw malformed("a string in chunks has a chunk of another type");
            }
            byte[] part = new byte[readLength(first & 31)];
            in.get(part);
            whole.writeBytes(part);
        }
        return whole.toByteArray();
    }

    /** Skips the byte that ends an item of indefinite length, if it is next. */
    private boolean skipBreak() {
        int start = in.position();
        boolean isBreak = (in.get() & 0xFF) == BREAK;
        if (!isBreak) {
            in.position(start);
        }
        return isBreak;
    }

    private JsonArray readArray(int minor, int depth) throws UndecodableException {
        JsonArray json = new JsonArray();
        if (minor == INDEFINITE) {
            while (!skipBreak()) {
                json.add(readItem(depth + 1));
            }
        } else {
            int count = readLength(minor);
            for (int i = 0; i < count; i++) {
                json.add(readItem(depth + 1));
            }
        }
        return json;
    }

    private JsonObject readMap(int minor, int depth) throws UndecodableException {
        JsonObject json = new JsonObject();
        if (minor == INDEFINITE) {
            while (!skipBreak()) {
                readEntry(json, depth);
            }
        } else {
            int count = readLength(minor);
            for (int i = 0; i < count; i++) {
                readEntry(json, depth);
            }
        }
        return json;
    }

    /** Reads one key and its value, and adds them to {@code json}. */
    private void readEntry(JsonObject json, int depth) throws UndecodableException {
        int first = in.get() & 0xFF;
        int major = first >> 5;
        if (major != BYTE_STRING && major != TEXT_STRING) {
            throw malformed("a key that is not a string");
        }
        String name = new String(readString(major, first & 31), StandardCharsets.UTF_8);
        json.add(name, readItem(depth + 1));
    }

    /** Reads a boolean, null or a floating-point number. */
    private JsonElement readSimpleValue(int minor) throws UndecodableException {
        return switch (minor) {
            case 20 -> new JsonPrimitive(false);
            case 21 -> new JsonPrimitive(true);
            case 22, 23 -> JsonNull.INSTANCE;
            case 25 -> number(Float.float16ToFloat(in.getShort()));
            case 26 -> number(in.getFloat());
            case 27 -> number(in.getDouble());
            default -> throw malformed("simple value " + minor);
        };
    }

    /** Infinity and NaN become text, since JSON has no such numbers. */
    private static JsonPrimitive number(double value) {
        return Double.isFinite(value)
                ? new JsonPrimitive(value)
                : new JsonPrimitive(Double.toString(value));
    }
}
