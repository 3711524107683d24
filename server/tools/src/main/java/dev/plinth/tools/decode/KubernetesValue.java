package dev.plinth.tools.decode;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import java.nio.charset.StandardCharsets;
import java.time.format.DateTimeFormatter;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Converts a value that Kubernetes stores below {@code /registry/} to JSON. The first bytes show
 * its format:
 *
 * <pre>
 * 6b 38 73 00 message      Unknown { TypeMeta 1 { apiVersion 1, kind 2 }, raw 2, … }
 * d9 d9 f7 …               CBOR
 * k8s:enc:PROVIDER:v1:KEY: encrypted; only the provider and the key's name are shown
 * {…                       JSON, returned unchanged
 * </pre>
 *
 * <p>The numbers after the names are protobuf's field numbers; {@code raw} contains the object.
 * Built-in kinds get their field names from {@link KubernetesTypes}. For other kinds and for
 * damaged objects, only the type and the metadata get names. All fields of such an object,
 * including the metadata, then follow under their numbers.
 */
public final class KubernetesValue {
    private static final ByteString PROTOBUF_PREFIX =
            ByteString.copyFrom(new byte[] {'k', '8', 's', 0});
    private static final ByteString CBOR_PREFIX =
            ByteString.copyFrom(new byte[] {(byte) 0xD9, (byte) 0xD9, (byte) 0xF7});
    private static final String ENCRYPTED_PREFIX = "k8s:enc:";

    /** The field of the envelope, the message {@code Unknown} above, that has the object's type. */
    private static final int TYPE_FIELD = 1;

    /** The field of the envelope that has the object. */
    private static final int RAW_FIELD = 2;

    /** The field of the object that has its metadata. */
    private static final int METADATA_FIELD = 1;

    private static final Gson GSON =
            new GsonBuilder().setPrettyPrinting().disableHtmlEscaping().serializeNulls().create();

    private KubernetesValue() {}

    /** Whether the value starts like a Kubernetes object in protobuf or CBOR. */
    public static boolean isBinary(byte[] value) {
        ByteString bytes = ByteString.copyFrom(value);
        return bytes.startsWith(PROTOBUF_PREFIX) || bytes.startsWith(CBOR_PREFIX);
    }

    /**
     * Converts the value to JSON.
     *
     * @throws UndecodableException if it is not in a format that Kubernetes uses
     */
    public static String toJson(byte[] value) throws UndecodableException {
        ByteString bytes = ByteString.copyFrom(value);
        JsonElement json;
        if (bytes.startsWith(PROTOBUF_PREFIX)) {
            json = envelopeToJson(bytes.substring(PROTOBUF_PREFIX.size()));
        } else if (bytes.startsWith(CBOR_PREFIX)) {
            json = Cbor.toJson(value, CBOR_PREFIX.size());
        } else if (startsWith(value, ENCRYPTED_PREFIX)) {
            json = describeEncryption(value);
        } else if (value.length > 0 && (value[0] == '{' || value[0] == '[')) {
            return new String(value, StandardCharsets.UTF_8);
        } else {
            throw new UndecodableException(
                    "error reading input, does not appear to contain valid JSON or binary data");
        }
        return GSON.toJson(json);
    }

    /**
     * The object's message without the envelope.
     *
     * @throws UndecodableException if the value is not an object in protobuf
     */
    public static byte[] raw(byte[] value) throws UndecodableException {
        ByteString bytes = ByteString.copyFrom(value);
        if (!bytes.startsWith(PROTOBUF_PREFIX)) {
            throw new UndecodableException("the value does not contain protobuf");
        }
        return ProtoTree.bytesOf(bytes.substring(PROTOBUF_PREFIX.size()), RAW_FIELD).toByteArray();
    }

    private static boolean startsWith(byte[] value, String prefix) {
        return ByteString.copyFrom(value).startsWith(ByteString.copyFromUtf8(prefix));
    }

    private static JsonObject describeEncryption(byte[] value) throws UndecodableException {
        String[] parts = new String(value, StandardCharsets.ISO_8859_1).split(":", 6);
        if (parts.length < 6) {
            throw new UndecodableException(
                    "encrypted value: expected k8s:enc:PROVIDER:VERSION:KEY:, found "
                            + parts.length
                            + " parts");
        }
        JsonObject facts = new JsonObject();
        addText(facts, "provider", parts[2]);
        addText(facts, "version", parts[3]);
        addText(facts, "key", parts[4]);
        facts.addProperty("bytes", parts[5].length());
        JsonObject json = new JsonObject();
        json.add("encrypted", facts);
        return json;
    }

    /** Adds a property unless the text is empty. */
    private static void addText(JsonObject json, String name, String text) {
        if (!text.isEmpty()) {
            json.addProperty(name, text);
        }
    }

    // ---------------------------------------------------------------- objects in protobuf

    private static JsonObject envelopeToJson(ByteString envelope) throws UndecodableException {
        ProtoTree type =
                ProtoTree.parseOrThrow(
                        ProtoTree.bytesOf(envelope, TYPE_FIELD), "type of the object");
        ByteString raw = ProtoTree.bytesOf(envelope, RAW_FIELD);
        JsonObject json = new JsonObject();
        addText(json, "apiVersion", type.text(1));
        addText(json, "kind", type.text(2));
        Message builtIn = parseBuiltInKind(type.text(1), type.text(2), raw);
        if (builtIn != null) {
            KubernetesJson.addFields(builtIn, json);
            return json;
        }
        ProtoTree object = ProtoTree.parseOrThrow(raw, "object");
        ProtoTree metadata = object.message(METADATA_FIELD);
        // Every stored object has a name. Without one, this field is probably not the metadata.
        if (metadata != null && !metadata.text(1).isEmpty()) {
            json.add("metadata", metadata(metadata));
        }
        json.add("fields", object.json());
        return json;
    }

    /**
     * Parses an object with the schema of its kind. Returns null if the kind is unknown, or if the
     * object does not fit its schema.
     */
    private static @Nullable Message parseBuiltInKind(
            String apiVersion, String kind, ByteString raw) {
        Descriptor schema = KubernetesTypes.find(apiVersion, kind);
        try {
            return schema == null ? null : DynamicMessage.parseFrom(schema, raw);
        } catch (InvalidProtocolBufferException _) {
            return null;
        }
    }

    /**
     * Converts an object's metadata. The numbers are the field numbers of Kubernetes' {@code
     * ObjectMeta}.
     */
    private static JsonObject metadata(ProtoTree metadata) {
        JsonObject json = new JsonObject();
        addText(json, "name", metadata.text(1));
        addText(json, "generateName", metadata.text(2));
        addText(json, "namespace", metadata.text(3));
        addText(json, "uid", metadata.text(5));
        addText(json, "resourceVersion", metadata.text(6));
        if (metadata.number(7) != 0) {
            json.addProperty("generation", metadata.number(7));
        }
        addText(json, "creationTimestamp", time(metadata.message(8)));
        addText(json, "deletionTimestamp", time(metadata.message(9)));
        addMap(json, "labels", metadata.values(11));
        addMap(json, "annotations", metadata.values(12));
        addOwners(json, metadata.values(13));
        addTexts(json, "finalizers", metadata.values(14));
        return json;
    }

    private static String time(@Nullable ProtoTree time) {
        return time == null
                ? ""
                : KubernetesJson.formatTime(
                        time.number(1), /* nanos= */ 0, DateTimeFormatter.ISO_INSTANT);
    }

    private static void addMap(JsonObject json, String name, List<Object> entries) {
        if (entries.isEmpty()) {
            return;
        }
        JsonObject map = new JsonObject();
        for (Object entry : entries) {
            if (entry instanceof ProtoTree pair) {
                map.addProperty(pair.text(1), pair.text(2));
            }
        }
        json.add(name, map);
    }

    private static void addOwners(JsonObject json, List<Object> owners) {
        if (owners.isEmpty()) {
            return;
        }
        JsonArray all = new JsonArray();
        for (Object each : owners) {
            if (each instanceof ProtoTree owner) {
                JsonObject one = new JsonObject();
                addText(one, "apiVersion", owner.text(5));
                addText(one, "kind", owner.text(1));
                addText(one, "name", owner.text(3));
                addText(one, "uid", owner.text(4));
                all.add(one);
            }
        }
        json.add("ownerReferences", all);
    }

    private static void addTexts(JsonObject json, String name, List<Object> texts) {
        if (texts.isEmpty()) {
            return;
        }
        JsonArray all = new JsonArray();
        for (Object each : texts) {
            if (each instanceof String text) {
                all.add(text);
            }
        }
        json.add(name, all);
    }
}
