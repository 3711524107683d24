package dev.plinth.server.clients.json;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.WireFormat;
import dev.plinth.server.clients.json.JsonShape.Field;
import dev.plinth.server.state.apply.RequestValidator;
import dev.plinth.text.JsonStrings;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Locale;

/**
 * Converts an encoded message to JSON while receiving it, field by field. Names are as in the
 * schema, 64-bit numbers are strings, bytes are in base64, and zeros are omitted.
 *
 * <p>It creates no message objects, and writes messages and values in parts if they arrive in
 * parts. So a response of any length needs little memory at any one time. Its garbage is one copy
 * of each key and value. The message must be canonical, with all elements of a repeated field
 * together; all messages of this server are canonical. Not thread-safe.
 */
final class JsonResponseWriter extends OutputStream {
    /** A response nests its messages like its request, and adds the level of the pairs. */
    private static final int DEPTH_MAX = RequestValidator.NESTED_MESSAGES_MAX + 1;

    /**
     * While {@link #held} has an incomplete field, new input is appended to it in steps of this
     * size.
     */
    private static final int HELD_STEP_BYTES = 64;

    /** Base64 encodes this many bytes together. */
    private static final int BASE64_GROUP = 3;

    private static final byte[] TRUE = "true".getBytes(UTF_8);
    private static final byte[] FALSE = "false".getBytes(UTF_8);

    private final JsonShape.Cache shapes;
    private final JsonPieces out;

    /** The messages that have started but not ended, innermost first. */
    private final ArrayDeque<OpenMessage> openMessages = new ArrayDeque<>();

    /** Remaining bytes of the {@code bytes} field that is being written; 0 if there is none. */
    private int bytesFieldRemaining;

    /**
     * Input that cannot be converted yet: the start of an incomplete field, or one or two bytes of
     * a value, which do not fill a base64 group.
     */
    private byte[] held = new byte[HELD_STEP_BYTES];

    private int heldBytes;

    /** A message whose fields are being written. */
    private static final class OpenMessage {
        /** The fields of the message's type. */
        final JsonShape shape;

        /** Remaining bytes of the message, without the field that is being written. */
        long bytesLeft;

        boolean hasFields;

        /**
         * The number of the repeated field whose elements are being written; 0 if there is none.
         */
        int arrayFieldNumber;

        OpenMessage(JsonShape shape, long bytesLeft) {
            this.shape = shape;
            this.bytesLeft = bytesLeft;
        }
    }

    JsonResponseWriter(JsonShape.Cache shapes, Descriptor message, JsonPieces out) {
        this.shapes = shapes;
        this.out = out;
        // The size of the outermost message is unknown, so only end() ends it.
        openMessages.push(new OpenMessage(shapes.of(message), /* bytesLeft= */ Long.MAX_VALUE));
        out.put('{');
    }

    @Override
    public void write(int b) throws IOException {
        write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        int at = offset;
        int end = offset + length;
        while (heldBytes > 0 && at < end) {
            // Copy only small steps until the held bytes are used up. The rest is read directly
            // from the caller's array.
            int step = bytesFieldRemaining > 0 ? BASE64_GROUP - heldBytes : HELD_STEP_BYTES;
            int part = Math.min(step, end - at);
            hold(bytes, at, part);
            at += part;
            int taken = convert(held, 0, heldBytes);
            if (taken > 0) { // otherwise, a long text would be moved once for each step
                heldBytes -= taken;
                System.arraycopy(held, taken, held, 0, heldBytes);
            }
        }
        if (at < end) {
            at += convert(bytes, at, end - at);
            hold(bytes, at, end - at);
        }
    }

    private void hold(byte[] bytes, int offset, int length) {
        if (heldBytes + length > held.length) {
            held = Arrays.copyOf(held, Math.max(heldBytes + length, 2 * held.length));
        }
        System.arraycopy(bytes, offset, held, heldBytes, length);
        heldBytes += length;
    }

    /**
     * Closes the JSON object. Call this after the last byte of the message.
     *
     * @throws IOException if the message ends in the middle of a field
     */
    void end() throws IOException {
        endCompleteMessages();
        if (heldBytes > 0 || bytesFieldRemaining > 0 || openMessages.size() > 1) {
            throw new IOException(
                    String.format(
                            Locale.ROOT, "a message ends within a field, %d bytes on", heldBytes));
        }
        end(openMessages.pop());
    }

    private void end(OpenMessage message) {
        endArray(message);
        out.put('}');
    }

    /** Ends all messages that are complete. */
    private void endCompleteMessages() {
        while (bytesFieldRemaining == 0 && openMessages.element().bytesLeft == 0) {
            end(openMessages.pop());
        }
    }

    /**
     * Converts as much of the input as possible. Returns how many of its bytes were consumed, as
     * {@link #convertBytesField}, {@link #convertFields} and {@link #beginField} do.
     */
    private int convert(byte[] bytes, int offset, int length) throws IOException {
        int taken = 0;
        int step;
        do {
            int at = offset + taken;
            int left = length - taken;
            step =
                    bytesFieldRemaining > 0
                            ? convertBytesField(bytes, at, left)
                            : convertFields(bytes, at, left);
            taken += step;
        } while (step > 0);
        return taken;
    }

    private int convertBytesField(byte[] bytes, int offset, int length) {
        int part = Math.min(length, bytesFieldRemaining);
        if (part < bytesFieldRemaining) {
            part -= part % BASE64_GROUP;
        }
        out.putBase64(bytes, offset, part);
        bytesFieldRemaining -= part;
        if (bytesFieldRemaining == 0) {
            out.put('"');
        }
        return part;
    }

    /** Writes all complete fields. If there are none, writes the start of an incomplete one. */
    private int convertFields(byte[] bytes, int offset, int length) throws IOException {
        endCompleteMessages();
        OpenMessage message = openMessages.element();
        int availableBytes = (int) Math.min(length, message.bytesLeft);
        int completeBytes = 0;
        int next = fieldSize(bytes, offset, availableBytes);
        while (next > 0) {
            completeBytes += next;
            next = fieldSize(bytes, offset + completeBytes, availableBytes - completeBytes);
        }
        if (completeBytes == 0) {
            return beginField(bytes, offset, availableBytes, message);
        }
        writeFields(
                CodedInputStream.newInstance(bytes, offset, completeBytes),
                message,
                openMessages.size() - 1);
        message.bytesLeft -= completeBytes;
        return completeBytes;
    }

    /**
     * Writes the start of a nested message or a bytes field whose content has not fully arrived.
     * Returns 0 for any other field, and while the tag or the length is incomplete.
     */
    private int beginField(byte[] bytes, int offset, int length, OpenMessage message)
            throws IOException {
        int tagBytes = varintSize(bytes, offset, length);
        int sizeBytes = varintSize(bytes, offset + tagBytes, length - tagBytes);
        if (tagBytes == 0 || sizeBytes == 0) {
            return 0;
        }
        int head = tagBytes + sizeBytes;
        CodedInputStream in = CodedInputStream.newInstance(bytes, offset, head);
        int tag = in.readTag();
        Field field = message.shape.field(WireFormat.getTagFieldNumber(tag));
        if (field == null
                || WireFormat.getTagWireType(tag) != WireFormat.WIRETYPE_LENGTH_DELIMITED
                || (field.type() != FieldDescriptor.Type.MESSAGE
                        && field.type() != FieldDescriptor.Type.BYTES)) {
            return 0;
        }
        int size = in.readRawVarint32();
        if (size > message.bytesLeft - head || openMessages.size() > DEPTH_MAX) {
            throw new IOException(
                    String.format(
                            Locale.ROOT,
                            "a field of %d bytes at level %d, where %d are left",
                            size,
                            openMessages.size(),
                            message.bytesLeft - head));
        }
        message.bytesLeft -= head + size;
        beginValue(message, field);
        if (field.type() == FieldDescriptor.Type.BYTES) {
            out.put('"');
            bytesFieldRemaining = size;
        } else {
            out.put('{');
            openMessages.push(
                    new OpenMessage(shapes.of(field.descriptor().getMessageType()), size));
        }
        return head;
    }

    /** Size of the first field in bytes; 0 if it is incomplete. */
    private static int fieldSize(byte[] bytes, int offset, int length) throws IOException {
        int tagBytes = varintSize(bytes, offset, length);
        if (tagBytes == 0) {
            return 0;
        }
        int left = length - tagBytes;
        int wireType = WireFormat.getTagWireType(bytes[offset]);
        int size =
                switch (wireType) {
                    case WireFormat.WIRETYPE_VARINT -> varintSize(bytes, offset + tagBytes, left);
                    case WireFormat.WIRETYPE_FIXED64 -> Long.BYTES;
                    case WireFormat.WIRETYPE_FIXED32 -> Integer.BYTES;
                    case WireFormat.WIRETYPE_LENGTH_DELIMITED ->
                            delimitedSize(bytes, offset + tagBytes, left);
                    default -> throw new IOException("a message has wire type " + wireType);
                };
        return size == 0 || size > left ? 0 : tagBytes + size;
    }

    private static int delimitedSize(byte[] bytes, int offset, int length) throws IOException {
        int prefix = varintSize(bytes, offset, length);
        if (prefix == 0) {
            return 0;
        }
        int size = CodedInputStream.newInstance(bytes, offset, prefix).readRawVarint32();
        if (size < 0 || size > Integer.MAX_VALUE - prefix) {
            throw new IOException(
                    String.format(Locale.ROOT, "a message has a field of %d bytes", size));
        }
        return prefix + size;
    }

    /** Size of a varint in bytes; 0 if it is incomplete. */
    private static int varintSize(byte[] bytes, int offset, int length) throws IOException {
        for (int i = 0; i < length; i++) {
            // Only the last byte of a varint has its highest bit clear.
            if (bytes[offset + i] >= 0) {
                return i + 1;
            }
            if (i >= 9) {
                throw new IOException("a message has a number of more than ten bytes");
            }
        }
        return 0;
    }

    private void writeFields(CodedInputStream in, OpenMessage open, int depth) throws IOException {
        if (depth > DEPTH_MAX) {
            throw new IOException(
                    String.format(Locale.ROOT, "a message of more than %d levels", DEPTH_MAX));
        }
        int tag = in.readTag();
        while (tag != 0) {
            Field field = open.shape.field(WireFormat.getTagFieldNumber(tag));
            int wireType = WireFormat.getTagWireType(tag);
            if (field == null || !field.acceptsWireType(wireType)) {
                boolean _ = in.skipField(tag);
            } else if (field.isPacked(wireType)) {
                int outer = in.pushLimit(in.readRawVarint32());
                while (!in.isAtEnd()) {
                    writeValue(in, open, field, depth);
                }
                in.popLimit(outer);
            } else {
                writeValue(in, open, field, depth);
            }
            tag = in.readTag();
        }
    }

    private void writeValue(CodedInputStream in, OpenMessage open, Field field, int depth)
            throws IOException {
        switch (field.type()) {
            case MESSAGE -> {
                beginValue(open, field);
                out.put('{');
                int size = in.readRawVarint32();
                OpenMessage nested =
                        new OpenMessage(shapes.of(field.descriptor().getMessageType()), size);
                int outer = in.pushLimit(size);
                writeFields(in, nested, depth + 1);
                in.popLimit(outer);
                end(nested);
            }
            case BYTES -> {
                byte[] bytes = in.readByteArray();
                if (bytes.length > 0 || !field.omitsZero()) {
                    beginValue(open, field);
                    out.put('"');
                    out.putBase64(bytes, 0, bytes.length);
                    out.put('"');
                }
            }
            case STRING -> {
                String text = in.readStringRequireUtf8();
                if (!text.isEmpty() || !field.omitsZero()) {
                    beginValue(open, field);
                    out.put(JsonStrings.quote(text).getBytes(UTF_8));
                }
            }
            default -> {
                long number = readNumber(in, field.type());
                if (number != 0 || !field.omitsZero()) {
                    beginValue(open, field);
                    writeNumber(number, field);
                }
            }
        }
    }

    /** Writes what precedes a value: a comma within an array, or else the field's name. */
    private void beginValue(OpenMessage open, Field field) {
        if (field.isRepeated() && open.arrayFieldNumber == field.number()) {
            out.put(',');
            return;
        }
        endArray(open);
        if (open.hasFields) {
            out.put(',');
        }
        open.hasFields = true;
        out.put(field.name());
        if (field.isRepeated()) {
            out.put('[');
            open.arrayFieldNumber = field.number();
        }
    }

    private void endArray(OpenMessage open) {
        if (open.arrayFieldNumber != 0) {
            out.put(']');
            open.arrayFieldNumber = 0;
        }
    }

    private static long readNumber(CodedInputStream in, FieldDescriptor.Type type)
            throws IOException {
        return switch (type) {
            case INT64, UINT64 -> in.readRawVarint64();
            case SINT64 -> in.readSInt64();
            case FIXED64, SFIXED64 -> in.readFixed64();
            case INT32, ENUM -> in.readInt32();
            case UINT32 -> Integer.toUnsignedLong(in.readUInt32());
            case SINT32 -> in.readSInt32();
            case FIXED32 -> Integer.toUnsignedLong(in.readFixed32());
            case SFIXED32 -> in.readSFixed32();
            case BOOL -> in.readBool() ? 1 : 0;
            default -> throw new InvalidProtocolBufferException("no number: " + type);
        };
    }

    private void writeNumber(long number, Field field) {
        switch (field.type()) {
            case BOOL -> out.put(number != 0 ? TRUE : FALSE);
            case ENUM -> {
                EnumValueDescriptor value =
                        field.descriptor().getEnumType().findValueByNumber((int) number);
                out.putAscii(value == null ? Long.toString(number) : quoted(value.getName()));
            }
            case UINT64, FIXED64 -> out.putAscii(quoted(Long.toUnsignedString(number)));
            case INT64, SINT64, SFIXED64 -> out.putAscii(quoted(Long.toString(number)));
            default -> out.putAscii(Long.toString(number));
        }
    }

    private static String quoted(String ascii) {
        return '"' + ascii + '"';
    }
}
