package dev.plinth.server.clients.json;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Removes line breaks from base64 text, which many encoders add. Go's decoder ignores them, but
 * protobuf's Java library rejects them.
 */
final class JsonLineBreaks {
    private static final Pattern BREAK = Pattern.compile("\\\\(?:[rn]|u000[aAdD])");

    /** Padded base64 consists of groups of this size. Go includes the line breaks in the count. */
    static final int GROUP = 4;

    private JsonLineBreaks() {}

    /**
     * The document. It only changes if a bytes field contains line breaks.
     *
     * @param document valid JSON
     */
    static String removed(String document, Descriptor message) {
        if (document.indexOf('\\') < 0 || !BREAK.matcher(document).find()) {
            return document;
        }
        JsonElement root = JsonParser.parseString(document);
        message(root, message);
        return root.toString();
    }

    private static void message(JsonElement element, Descriptor message) {
        if (!element.isJsonObject()) {
            return;
        }
        for (Map.Entry<String, JsonElement> entry : element.getAsJsonObject().entrySet()) {
            FieldDescriptor field = JsonDuplicates.field(message, entry.getKey());
            if (field != null) {
                entry.setValue(value(entry.getValue(), field));
            }
        }
    }

    private static JsonElement value(JsonElement element, FieldDescriptor field) {
        if (element instanceof JsonArray array) {
            for (int i = 0; i < array.size(); i++) {
                array.set(i, value(array.get(i), field));
            }
        } else if (element instanceof JsonObject
                && field.getJavaType() == FieldDescriptor.JavaType.MESSAGE) {
            message(element, field.getMessageType());
        } else if (element instanceof JsonPrimitive primitive
                && primitive.isString()
                && field.getType() == FieldDescriptor.Type.BYTES) {
            return new JsonPrimitive(joined(primitive.getAsString()));
        }
        return element;
    }

    /** Text that Go rejects keeps its line breaks, so that the parser rejects it too. */
    private static String joined(String base64) {
        boolean isRefusedByGo = base64.length() % GROUP != 0 && base64.indexOf('=') >= 0;
        return isRefusedByGo ? base64 : base64.replace("\r", "").replace("\n", "");
    }
}
