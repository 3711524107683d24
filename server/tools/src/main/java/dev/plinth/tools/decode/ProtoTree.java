package dev.plinth.tools.decode;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.WireFormat;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A protobuf message of unknown type, with its fields by number. A length-delimited field counts as
 * text if it is readable, as a message if all of it parses as one, and otherwise as bytes.
 */
final class ProtoTree {
    private static final int DEPTH_MAX = 64;

    /**
     * The values of each field number. A value is a Long, a String, a ProtoTree or a ByteString.
     */
    private final NavigableMap<Integer, List<Object>> fields = new TreeMap<>();

    private ProtoTree() {}

    /** Parses a message; returns null if the bytes are not a message. */
    static @Nullable ProtoTree parse(ByteString bytes) {
        return parse(bytes, /* depth= */ 0);
    }

    private static @Nullable ProtoTree parse(ByteString bytes, int depth) {
        if (depth == DEPTH_MAX) {
            return null;
        }
        ProtoTree tree = new ProtoTree();
        CodedInputStream in = bytes.newCodedInput();
        try {
            for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
                Object value = readValue(in, tag, depth);
                if (value == null) {
                    return null;
                }
                tree.fields
                        .computeIfAbsent(WireFormat.getTagFieldNumber(tag), _ -> new ArrayList<>())
                        .add(value);
            }
            return in.isAtEnd() ? tree : null;
        } catch (IOException _) {
            return null;
        }
    }

    private static @Nullable Object readValue(CodedInputStream in, int tag, int depth)
            throws IOException {
        return switch (WireFormat.getTagWireType(tag)) {
            case WireFormat.WIRETYPE_VARINT -> in.readRawVarint64();
            case WireFormat.WIRETYPE_FIXED64 -> in.readRawLittleEndian64();
            case WireFormat.WIRETYPE_FIXED32 -> (long) in.readRawLittleEndian32();
            case WireFormat.WIRETYPE_LENGTH_DELIMITED ->
                    decodeLengthDelimited(in.readBytes(), depth);
            default -> null;
        };
    }

    private static Object decodeLengthDelimited(ByteString bytes, int depth) {
        String text = readableText(bytes);
        // A message may look like text that starts with a newline, which is the tag of field 1.
        if (text != null && !text.startsWith("\n")) {
            return text;
        }
        ProtoTree message = parse(bytes, depth + 1);
        if (message != null) {
            return message;
        }
        return text == null ? bytes : text;
    }

    /** Decodes the bytes if they are UTF-8 without control characters, except white space. */
    private static @Nullable String readableText(ByteString bytes) {
        if (!bytes.isValidUtf8()) {
            return null;
        }
        String text = bytes.toStringUtf8();
        boolean isReadable =
                text.codePoints()
                        .allMatch(c ->
                                (c >= ' ' && c != 0x7F) || c == '\n' || c == '\t' || c == '\r');
        return isReadable ? text : null;
    }

    /** The values of a field, in order. */
    List<Object> values(int field) {
        return fields.getOrDefault(field, List.of());
    }

    /** The text in a field; empty if there is none. */
    String text(int field) {
        List<Object> values = values(field);
        return !values.isEmpty() && values.getLast() instanceof String text ? text : "";
    }

    /** The number in a field; 0 if there is none. */
    long number(int field) {
        List<Object> values = values(field);
        return !values.isEmpty() && values.getLast() instanceof Long number ? number : 0;
    }

    /** The message in a field; null if there is none. */
    @Nullable ProtoTree message(int field) {
        List<Object> values = values(field);
        return !values.isEmpty() && values.getLast() instanceof ProtoTree tree ? tree : null;
    }

    /** The whole tree, with field numbers as names and repeated fields as lists. */
    JsonObject json() {
        JsonObject json = new JsonObject();
        fields.forEach((number, values) -> {
            String name = Integer.toString(number);
            if (values.size() == 1) {
                json.add(name, json(values.getFirst()));
            } else {
                JsonArray all = new JsonArray();
                values.forEach(value -> all.add(json(value)));
                json.add(name, all);
            }
        });
        return json;
    }

    private static JsonElement json(Object value) {
        return switch (value) {
            case ProtoTree tree -> tree.json();
            case String text -> new JsonPrimitive(text);
            case Long number -> new JsonPrimitive(number);
            case ByteString bytes -> {
                JsonObject json = new JsonObject();
                json.addProperty("base64", Base64.getEncoder().encodeToString(bytes.toByteArray()));
                yield json;
            }
            default -> throw new IllegalStateException(value.getClass().getName());
        };
    }

    /** Parses bytes that must be a message. {@code what} names them in the error. */
    static ProtoTree parseOrThrow(ByteString bytes, String what) throws UndecodableException {
        ProtoTree tree = parse(bytes);
        if (tree == null) {
            throw new UndecodableException(
                    what + ": " + bytes.size() + " bytes that are not a protobuf message");
        }
        return tree;
    }

    /** The bytes of a field, without guessing their type. */
    static ByteString bytesOf(ByteString message, int field) throws UndecodableException {
        CodedInputStream in = message.newCodedInput();
        ByteString found = ByteString.EMPTY;
        try {
            for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
                boolean isWanted =
                        WireFormat.getTagFieldNumber(tag) == field
                                && WireFormat.getTagWireType(tag)
                                        == WireFormat.WIRETYPE_LENGTH_DELIMITED;
                if (isWanted) {
                    found = in.readBytes();
                } else if (!in.skipField(tag)) {
                    throw new InvalidProtocolBufferException("unexpected end of a group");
                }
            }
            return found;
        } catch (IOException e) {
            throw new UndecodableException(
                    "envelope: malformed at byte "
                            + in.getTotalBytesRead()
                            + " of "
                            + message.size()
                            + ": "
                            + e.getMessage());
        }
    }
}
