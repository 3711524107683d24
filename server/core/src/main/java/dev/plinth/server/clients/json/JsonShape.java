package dev.plinth.server.clients.json;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.WireFormat;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * A table of the fields of one protobuf message type, by number, with their JSON names already
 * encoded. {@link JsonResponseWriter} uses it to convert encoded responses. Immutable; created once
 * per type.
 */
public final class JsonShape {
    private final Field[] fields;

    /**
     * Describes one field of the message type.
     *
     * @param name the field's name in UTF-8, in quotes and followed by a colon
     * @param descriptor provides its type, and whether to include it if it is zero
     */
    record Field(int number, byte[] name, boolean isRepeated, FieldDescriptor descriptor) {
        FieldDescriptor.Type type() {
            return descriptor.getType();
        }

        /** Whether a value of zero is the same as a missing field. */
        boolean omitsZero() {
            return !isRepeated && !descriptor.hasPresence();
        }

        /** Whether the field can have this wire type, packed or not. */
        boolean acceptsWireType(int wireType) {
            return wireType == descriptor.getLiteType().getWireType() || isPacked(wireType);
        }

        boolean isPacked(int wireType) {
            return isRepeated
                    && wireType == WireFormat.WIRETYPE_LENGTH_DELIMITED
                    && descriptor.isPackable();
        }
    }

    /** A cache with the shape of each message type that was used so far. Thread-safe. */
    public static final class Cache {
        private final Map<Descriptor, JsonShape> known = new ConcurrentHashMap<>();

        /**
         * Returns the shape of a message type, and creates it at the first use.
         *
         * @throws IllegalArgumentException if the message has a type of field that etcd's API never
         *     uses: a map or a floating-point number
         */
        JsonShape of(Descriptor message) {
            return known.computeIfAbsent(message, JsonShape::new);
        }
    }

    private JsonShape(Descriptor message) {
        int largest =
                message.getFields().stream().mapToInt(FieldDescriptor::getNumber).max().orElse(0);
        fields = new Field[largest + 1];
        for (FieldDescriptor field : message.getFields()) {
            if (field.isMapField()
                    || field.getType() == FieldDescriptor.Type.DOUBLE
                    || field.getType() == FieldDescriptor.Type.FLOAT
                    || field.getType() == FieldDescriptor.Type.GROUP) {
                throw new IllegalArgumentException("no JSON form for " + field.getFullName());
            }
            fields[field.getNumber()] =
                    new Field(
                            field.getNumber(),
                            ('"' + field.getName() + "\":").getBytes(UTF_8),
                            field.isRepeated(),
                            field);
        }
    }

    /** The field with this number; null if there is none. */
    @Nullable Field field(int number) {
        return number < fields.length ? fields[number] : null;
    }
}
