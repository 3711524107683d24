package dev.plinth.server.clients.json;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.OneofDescriptor;
import java.util.Base64;

/**
 * Rewrites a JSON request into the usual form, because the gateway of etcd 3.5 accepts more than
 * that. If a field appears twice under one name, the last value counts. If it appears under both
 * its schema name and its lowerCamelCase name, the latter wins. If several alternatives of a {@code
 * oneof} appear, the last one in the schema wins. Bytes may be an array of numbers, and {@code
 * null} stands for an empty request or an empty element.
 */
final class LenientRequests {
    private LenientRequests() {}

    /**
     * Returns the document in the usual form. What etcd 3.5 refuses stays invalid, so that
     * protobuf's parser refuses it too.
     *
     * @param document valid JSON
     */
    static String rewritten(String document, Descriptor message) throws JsonSyntaxException {
        try {
            return rewriteMessage(JsonParser.parseString(document), message).toString();
        } catch (JsonParseException e) {
            throw new JsonSyntaxException(String.valueOf(e.getMessage()));
        }
    }

    private static JsonElement rewriteMessage(JsonElement element, Descriptor message) {
        JsonObject result = new JsonObject();
        if (!(element instanceof JsonObject given)) {
            return element.isJsonNull() ? result : element;
        }
        for (FieldDescriptor field : message.getFields()) {
            JsonElement value =
                    given.get(
                            given.has(field.getJsonName()) ? field.getJsonName() : field.getName());
            if (value == null || value.isJsonNull()) {
                continue;
            }
            OneofDescriptor alternatives = field.getContainingOneof();
            if (alternatives != null) {
                alternatives.getFields().forEach(other -> result.remove(other.getName()));
            }
            result.add(
                    field.getName(),
                    field.isRepeated() ? rewriteList(value, field) : rewriteValue(value, field));
        }
        return result;
    }

    private static JsonElement rewriteList(JsonElement value, FieldDescriptor field) {
        if (value instanceof JsonArray elements) {
            elements.asList().replaceAll(element -> rewriteValue(element, field));
        }
        return value;
    }

    private static JsonElement rewriteValue(JsonElement value, FieldDescriptor field) {
        return switch (field.getJavaType()) {
            case MESSAGE -> rewriteMessage(value, field.getMessageType());
            case BYTE_STRING -> value instanceof JsonArray numbers ? base64(numbers) : value;
            case STRING -> value.isJsonNull() ? new JsonPrimitive("") : value;
            case ENUM -> value.isJsonNull() ? new JsonPrimitive(0) : value;
            default -> value;
        };
    }

    /** Converts an array of byte values to a base64 string. Returns any other array unchanged. */
    private static JsonElement base64(JsonArray numbers) {
        byte[] bytes = new byte[numbers.size()];
        for (int i = 0; i < bytes.length; i++) {
            int number = smallNumber(numbers.get(i));
            if (number < 0 || number > 255) {
                return numbers;
            }
            bytes[i] = (byte) number;
        }
        return new JsonPrimitive(Base64.getEncoder().encodeToString(bytes));
    }

    /** The value of a number of up to three digits; -1 for anything else. */
    private static int smallNumber(JsonElement element) {
        if (!(element instanceof JsonPrimitive number) || !number.isNumber()) {
            return -1;
        }
        String text = number.getAsString();
        return text.length() <= 3 && text.chars().allMatch(Character::isDigit)
                ? Integer.parseInt(text)
                : -1;
    }
}
