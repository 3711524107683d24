package dev.plinth.tools.decode;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import dev.plinth.text.GoDuration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/**
 * Writes a Kubernetes object as the API server writes it in JSON. That differs from protobuf's own
 * JSON: some types are a single value, and some fields are merged into their parents.
 *
 * <p>Kubernetes stores most fields even if nobody has set them, and the schema does not say which
 * ones the API server omits from JSON. This class omits empty strings and times, and a generation
 * of 0. Any other 0 or false may have a meaning, so it stays. Fields that are newer than the schema
 * appear under their numbers.
 */
final class KubernetesJson {
    /**
     * The message fields that JSON does not nest: their own fields appear directly in the parent.
     */
    private static final Set<String> INLINED_FIELDS =
            Set.of(
                    "deviceConfiguration",
                    "ephemeralContainerCommon",
                    "handler",
                    "ingressRuleValue",
                    "localObjectReference",
                    "persistentVolumeSource",
                    "rule",
                    "ruleWithOperations",
                    "volumeSource");

    /** The names that differ between protobuf and JSON. */
    private static final Map<String, String> JSON_NAMES =
            Map.of("Webhooks", "webhooks", "Expression", "expression", "Name", "name");

    /**
     * The only field that is shown even if it is empty. A PersistentVolumeClaim with an empty
     * storage class gets no default class, unlike one without the field.
     */
    private static final String KEPT_IF_EMPTY = "storageClassName";

    /**
     * The limit for times, in seconds from 1970. Larger ones come from damaged values, and {@link
     * Instant} does not accept all of them.
     */
    private static final long SECONDS_MAX = 1L << 40;

    private static final DateTimeFormatter MICRO_TIME_FORMAT =
            DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSSSSSX", Locale.ROOT)
                    .withZone(ZoneOffset.UTC);

    private KubernetesJson() {}

    /** Adds the fields of a Kubernetes object, or of a part of it, to a JSON object. */
    static void addFields(Message message, JsonObject json) {
        message.getAllFields()
                .forEach((field, stored) -> {
                    String name = JSON_NAMES.getOrDefault(field.getName(), field.getName());
                    if (stored instanceof Message part && INLINED_FIELDS.contains(name)) {
                        addFields(part, json);
                        return;
                    }
                    JsonElement value =
                            field.isMapField() ? mapToJson((List<?>) stored) : toJson(stored);
                    if (!isUnset(name, stored) && !value.isJsonNull()) {
                        json.add(name, value);
                    }
                });
        ProtoTree unknown = ProtoTree.parse(message.getUnknownFields().toByteString());
        if (unknown != null) {
            unknown.json().asMap().forEach(json::add);
        }
    }

    private static boolean isUnset(String name, Object stored) {
        return (stored.equals("") && !name.equals(KEPT_IF_EMPTY))
                || (stored.equals(0L) && name.equals("generation"));
    }

    /** Converts a protobuf map. Each entry has its key in field 1, and its value in field 2. */
    private static JsonObject mapToJson(List<?> entries) {
        JsonObject json = new JsonObject();
        for (Object each : entries) {
            Message entry = (Message) each;
            json.add(String.valueOf(field(entry, 1)), toJson(field(entry, 2)));
        }
        return json;
    }

    private static JsonElement toJson(Object stored) {
        return switch (stored) {
            case Message message -> messageToJson(message);
            case List<?> list -> {
                JsonArray json = new JsonArray();
                list.forEach(each -> json.add(toJson(each)));
                yield json;
            }
            case ByteString bytes ->
                    new JsonPrimitive(Base64.getEncoder().encodeToString(bytes.toByteArray()));
            case Boolean flag -> new JsonPrimitive(flag);
            case Integer number -> new JsonPrimitive(number);
            case Long number -> new JsonPrimitive(number);
            // JSON has no NaN and no infinity.
            case Double number when Double.isFinite(number) -> new JsonPrimitive(number);
            default -> new JsonPrimitive(stored.toString());
        };
    }

    /**
     * Converts a message. The Kubernetes types in the cases below are a single value in JSON. The
     * numbers in the calls of {@code field} are protobuf field numbers.
     */
    private static JsonElement messageToJson(Message message) {
        return switch (message.getDescriptorForType().getName()) {
            case "Quantity", "ExtraValue", "Verbs" -> toJson(field(message, 1));
            // Field 1 is the type: 0 for the number in field 2, otherwise the string in field 3.
            case "IntOrString" -> toJson(field(message, field(message, 1).equals(0L) ? 2 : 3));
            case "Duration" -> new JsonPrimitive(GoDuration.format((Long) field(message, 1)));
            case "Time" -> timeToJson(message, DateTimeFormatter.ISO_INSTANT, /* nanos= */ 0);
            case "MicroTime" -> timeToJson(message, MICRO_TIME_FORMAT, (Integer) field(message, 2));
            case "FieldsV1", "RawExtension", "JSON" ->
                    parseEmbeddedJson((ByteString) field(message, 1));
            default -> {
                JsonObject json = new JsonObject();
                addFields(message, json);
                yield json;
            }
        };
    }

    private static JsonElement timeToJson(Message time, DateTimeFormatter format, int nanos) {
        if (time.getAllFields().isEmpty()) {
            return JsonNull.INSTANCE;
        }
        return new JsonPrimitive(formatTime((Long) field(time, 1), nanos, format));
    }

    /** Formats a time. If it is out of range, this returns the number of seconds. */
    static String formatTime(long seconds, int nanos, DateTimeFormatter format) {
        return seconds > -SECONDS_MAX && seconds < SECONDS_MAX
                ? format.format(Instant.ofEpochSecond(seconds, nanos))
                : Long.toString(seconds);
    }

    /** Parses bytes that usually contain JSON. Returns them in base64 if they do not. */
    private static JsonElement parseEmbeddedJson(ByteString bytes) {
        try {
            return bytes.isValidUtf8()
                    ? JsonParser.parseString(bytes.toStringUtf8())
                    : toJson(bytes);
        } catch (JsonParseException _) {
            return toJson(bytes);
        }
    }

    private static Object field(Message message, int number) {
        FieldDescriptor field = message.getDescriptorForType().findFieldByNumber(number);
        return message.getField(field);
    }
}
