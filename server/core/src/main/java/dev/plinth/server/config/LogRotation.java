package dev.plinth.server.config;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import java.util.Map;

/**
 * When to rotate a log file, and how long to keep the old ones.
 *
 * @param fileBytesMax file size that triggers a rotation
 * @param ageDaysMax delete old files after this many days; 0 keeps them
 * @param backupsMax how many old files to keep; 0 keeps all
 * @param isLocalTime whether the names of old files contain local time instead of UTC
 */
public record LogRotation(
        long fileBytesMax,
        long ageDaysMax,
        long backupsMax,
        boolean isLocalTime,
        boolean isCompressed) {
    private static final long MEGABYTE = 1 << 20;
    private static final long DEFAULT_MEGABYTES = 100;

    /**
     * Parses {@code --log-rotation-config-json}. As in etcd, keys may be in upper or lower case,
     * and unknown ones are ignored.
     *
     * @throws IllegalArgumentException with etcd's text
     */
    public static LogRotation parse(String json) {
        JsonElement root;
        try {
            root = JsonParser.parseString(json);
        } catch (JsonParseException e) {
            throw new IllegalArgumentException(
                    "improperly formatted log rotation config: " + e.getMessage(), e);
        }
        long megabytes = 0;
        long days = 0;
        long backups = 0;
        boolean isLocal = false;
        boolean isCompressed = false;
        try {
            // The text "null" means no settings. Gson also parses blank text as null, but that must
            // fail.
            JsonObject object =
                    root.isJsonNull() && !json.isBlank()
                            ? new JsonObject()
                            : root.getAsJsonObject();
            for (Map.Entry<String, JsonElement> entry : object.entrySet()) {
                JsonElement value = entry.getValue();
                if (value.isJsonNull()) {
                    continue;
                }
                switch (entry.getKey().toLowerCase(java.util.Locale.ROOT)) {
                    case "maxsize" -> megabytes = asLong(value);
                    case "maxage" -> days = asLong(value);
                    case "maxbackups" -> backups = asLong(value);
                    case "localtime" -> isLocal = asBoolean(value);
                    case "compress" -> isCompressed = asBoolean(value);
                    default -> {}
                }
            }
        } catch (IllegalStateException | NumberFormatException e) {
            throw new IllegalArgumentException("invalid log rotation config: " + e.getMessage(), e);
        }
        return new LogRotation(
                (megabytes <= 0 ? DEFAULT_MEGABYTES : megabytes) * MEGABYTE,
                Math.max(0, days),
                Math.max(0, backups),
                isLocal,
                isCompressed);
    }

    private static long asLong(JsonElement value) {
        if (!value.isJsonPrimitive() || !value.getAsJsonPrimitive().isNumber()) {
            throw new IllegalStateException(value + " is not a number");
        }
        return Long.parseLong(value.getAsString());
    }

    private static boolean asBoolean(JsonElement value) {
        if (!value.isJsonPrimitive() || !value.getAsJsonPrimitive().isBoolean()) {
            throw new IllegalStateException(value + " is not true or false");
        }
        return value.getAsBoolean();
    }
}
