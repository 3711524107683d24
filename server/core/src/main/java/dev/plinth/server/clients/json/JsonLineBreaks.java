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
    /** Matches the JSON escape sequences for a carriage return and a line feed. */
    private static final Pattern BREAK = Pattern.compile("\\\\(?:[rn]|u000[aAdD])");

    /**
     * The length of padded base64 text must be a multiple of this. Go counts line breaks as part of
     * that length.
     */
    static final int BASE64_GROUP_CHARS = 4;

    private JsonLineBreaks() {}

    /**
     * Returns the document without the line breaks in the values of its bytes fields.
     *
     * @param document valid JSON
     */
    static String removeFrom(String document, Descriptor message) {
        if (document.indexOf('\\') < 0 || !BREAK.matcher(document).find()) {
            return document;
        }
        JsonElement root = JsonParser.parseString(document);
        removeFromMessage(root, message);
        return root.toString();
    }

    private static void removeFromMessage(JsonElement element, Descriptor message) {
        if (!element.isJsonObject()) {
            return;
        }
        for (Map.Entry<String, JsonElement> entry : element.getAsJsonObject().entrySet()) {
            FieldDescriptor field = StrictJsonCheck.findField(message, entry.getKey());
            if (field != null) {
                entry.setValue(removeFromValue(entry.getValue(), field));
            }
        }
    }

    private static JsonElement removeFromValue(JsonElement element, FieldDescriptor field) {
        if (element instanceof JsonArray array) {
            for (int i = 0; i < array.size(); i++) {
                array.set(i, removeFromValue(array.get(i), field));
            }
        } else if (element instanceof JsonObject
                && field.getJavaType() == FieldDescriptor.JavaType.MESSAGE) {
            removeFromMessage(element, field.getMessageType());
        } else if (element instanceof JsonPrimitive primitive
                && primitive.isString()
                && field.getType() == FieldDescriptor.Type.BYTES) {
            return new JsonPrimitive(withoutLineBreaks(primitive.getAsString()));
        }
        return element;
    }

    /**
     * Removes the line breaks from base64 text. If Go would reject the text, it is returned
     * unchanged, so that protobuf's parser rejects it too.
     */
    private static String withoutLineBreaks(String base64) {
        boolean isRefusedByGo =
                base64.length() % BASE64_GROUP_CHARS != 0 && base64.indexOf('=') >= 0;
        return isRefusedByGo ? base64 : base64.replace("\r", "").replace("\n", "");
    }
}
