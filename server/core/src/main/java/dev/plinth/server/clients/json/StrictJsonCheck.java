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
 * Rejects two kinds of JSON requests that etcd rejects, but protobuf's Java parser accepts. In the
 * first, a field appears twice, so it is unclear which value is meant. In the second, a string,
 * bytes or boolean field has the wrong JSON type, which the parser would convert. Unknown fields
 * may contain anything.
 */
final class StrictJsonCheck {
    private StrictJsonCheck() {}

    /**
     * Checks the fields of a document against a message type, and those of its nested messages.
     *
     * @param document valid JSON
     * @throws JsonSyntaxException if a field appears twice or has the wrong JSON type, or the
     *     nesting is too deep for {@link JsonReader}
     */
    static void check(String document, Descriptor message) throws JsonSyntaxException {
        try (JsonReader in = new JsonReader(new StringReader(document))) {
            checkValue(in, message);
        } catch (IOException e) {
            throw new JsonSyntaxException(String.valueOf(e.getMessage()));
        }
    }

    private static void checkValue(JsonReader in, Descriptor message)
            throws IOException, JsonSyntaxException {
        switch (in.peek()) {
            case BEGIN_OBJECT -> checkObject(in, message);
            case BEGIN_ARRAY -> {
                in.beginArray();
                while (in.hasNext()) {
                    checkValue(in, message);
                }
                in.endArray();
            }
            default -> in.skipValue();
        }
    }

    private static void checkObject(JsonReader in, Descriptor message)
            throws IOException, JsonSyntaxException {
        Set<FieldDescriptor> seen = new HashSet<>();
        in.beginObject();
        while (in.hasNext()) {
            String name = in.nextName();
            FieldDescriptor field = findField(message, name);
            if (field != null && !seen.add(field)) {
                throw new JsonSyntaxException("proto: duplicate field \"" + name + "\"");
            }
            if (field != null && field.getJavaType() == FieldDescriptor.JavaType.MESSAGE) {
                checkValue(in, field.getMessageType());
            } else if (field != null) {
                checkScalars(in, field);
            } else {
                in.skipValue();
            }
        }
        in.endObject();
    }

    private static void checkScalars(JsonReader in, FieldDescriptor field)
            throws IOException, JsonSyntaxException {
        if (!field.isRepeated() || in.peek() != JsonToken.BEGIN_ARRAY) {
            checkScalar(in, field);
            return;
        }
        in.beginArray();
        while (in.hasNext()) {
            checkScalar(in, field);
        }
        in.endArray();
    }

    private static void checkScalar(JsonReader in, FieldDescriptor field)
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
    static @Nullable FieldDescriptor findField(Descriptor message, String name) {
        for (FieldDescriptor field : message.getFields()) {
            if (field.getName().equals(name) || field.getJsonName().equals(name)) {
                return field;
            }
        }
        return null;
    }
}
