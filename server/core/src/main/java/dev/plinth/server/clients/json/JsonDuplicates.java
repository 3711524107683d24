package dev.plinth.server.clients.json;

import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonToken;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import java.io.IOException;
import java.io.StringReader;
import java.util.HashSet;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Rejects JSON requests that etcd rejects, but protobuf's Java parser accepts. These have a field
 * twice, so that it is unclear which value is meant. Or they have a string, bytes or a boolean as
 * another JSON type, which the parser would convert. Unknown fields may contain anything.
 */
final class JsonDuplicates {
    private JsonDuplicates() {}

    /**
     * Checks the fields of a document against a message type, and those of its nested messages.
     *
     * @param document valid JSON
     * @throws JsonSyntaxException if a field appears twice or has the wrong JSON type, or the
     *     nesting is too deep for {@link JsonReader}
     */
    static void check(String document, Descriptor message) throws JsonSyntaxException {
        try (JsonReader in = new JsonReader(new StringReader(document))) {
            value(in, message);
        } catch (IOException e) {
            throw new JsonSyntaxException(String.valueOf(e.getMessage()));
        }
    }

    private static void value(JsonReader in, Descriptor message)
            throws IOException, JsonSyntaxException {
        switch (in.peek()) {
            case BEGIN_OBJECT -> object(in, message);
            case BEGIN_ARRAY -> {
                in.beginArray();
                while (in.hasNext()) {
                    value(in, message);
                }
                in.endArray();
            }
            default -> in.skipValue();
        }
    }

    private static void object(JsonReader in, Descriptor message)
            throws IOException, JsonSyntaxException {
        Set<FieldDescriptor> seen = new HashSet<>();
        in.beginObject();
        while (in.hasNext()) {
            String name = in.nextName();
            FieldDescriptor field = field(message, name);
            if (field != null && !seen.add(field)) {
                throw new JsonSyntaxException("proto: duplicate field \"" + name + "\"");
            }
            if (field != null && field.getJavaType() == FieldDescriptor.JavaType.MESSAGE) {
                value(in, field.getMessageType());
            } else if (field != null) {
                scalars(in, field);
            } else {
                in.skipValue();
            }
        }
        in.endObject();
    }

    private static void scalars(JsonReader in, FieldDescriptor field)
            throws IOException, JsonSyntaxException {
        if (!field.isRepeated() || in.peek() != JsonToken.BEGIN_ARRAY) {
            scalar(in, field);
            return;
        }
        in.beginArray();
        while (in.hasNext()) {
            scalar(in, field);
        }
        in.endArray();
    }

    private static void scalar(JsonReader in, FieldDescriptor field)
            throws IOException, JsonSyntaxException {
        JsonToken token = in.peek();
        JsonToken wanted =
                switch (field.getJavaType()) {
                    case STRING, BYTE_STRING -> JsonToken.STRING;
                    case BOOLEAN -> JsonToken.BOOLEAN;
                    // For numbers and enums, any token passes this check.
                    default -> token;
                };
        if (token != wanted && token != JsonToken.NULL) {
            throw new JsonSyntaxException(
                    "proto: invalid value for %s field %s"
                            .formatted(
                                    field.getType().name().toLowerCase(Locale.ROOT),
                                    field.getName()));
        }
        in.skipValue();
    }

    /** Finds a field by its name in the schema or by its JSON name in lowerCamelCase. */
    static @Nullable FieldDescriptor field(Descriptor message, String name) {
        for (FieldDescriptor field : message.getFields()) {
            if (field.getName().equals(name) || field.getJsonName().equals(name)) {
                return field;
            }
        }
        return null;
    }
}
