package dev.plinth.tools.decode;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.Test;

class KubernetesValueTest {
    private static final long SEED = 7;
    private static final int DAMAGED = 20_000;

    /** Writes the fields of a message. */
    private interface Fields {
        void write(CodedOutputStream out) throws IOException;
    }

    private static ByteString message(Fields fields) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        CodedOutputStream out = CodedOutputStream.newInstance(bytes);
        fields.write(out);
        out.flush();
        return ByteString.copyFrom(bytes.toByteArray());
    }

    private static byte[] pod() throws IOException {
        return podCreatedAt(1_700_000_000L);
    }

    private static byte[] podCreatedAt(long seconds) throws IOException {
        ByteString label =
                message(out -> {
                    out.writeString(1, "app");
                    out.writeString(2, "web");
                });
        ByteString time = message(out -> out.writeInt64(1, seconds));
        ByteString metadata =
                message(out -> {
                    out.writeString(1, "nginx");
                    out.writeString(3, "default");
                    out.writeInt64(7, 4);
                    out.writeBytes(8, time);
                    out.writeBytes(11, label);
                    out.writeString(14, "a/b");
                });
        ByteString object =
                message(out -> {
                    out.writeBytes(1, metadata);
                    out.writeBytes(2, ByteString.copyFrom(new byte[] {0, -1}));
                    out.writeString(3, "x");
                    out.writeString(3, "y");
                });
        return stored("v1", "Pod", object);
    }

    private static byte[] stored(String apiVersion, String kind, ByteString object)
            throws IOException {
        ByteString type =
                message(out -> {
                    out.writeString(1, apiVersion);
                    out.writeString(2, kind);
                });
        ByteString envelope =
                message(out -> {
                    out.writeBytes(1, type);
                    out.writeBytes(2, object);
                });
        return ByteString.copyFromUtf8("k8s\0").concat(envelope).toByteArray();
    }

    private static JsonObject parsed(byte[] value) throws UndecodableException {
        return JsonParser.parseString(KubernetesValue.toJson(value)).getAsJsonObject();
    }

    @Test
    void showsTimesOutsideTheCalendarAsNumbers() throws Exception {
        JsonObject metadata = parsed(podCreatedAt(Long.MIN_VALUE)).getAsJsonObject("metadata");

        assertThat(metadata.get("creationTimestamp").getAsString())
                .isEqualTo("-9223372036854775808");
    }

    /** Encodes an object that is given in protobuf's text format. */
    private static ByteString encoded(String apiVersion, String kind, String text)
            throws IOException {
        Message.Builder object =
                DynamicMessage.newBuilder(
                        Objects.requireNonNull(KubernetesTypes.find(apiVersion, kind)));
        TextFormat.merge(text, object);
        return object.build().toByteString();
    }

    private static byte[] deployment() throws IOException {
        String text =
                """
                metadata { name: "web" selfLink: "" creationTimestamp { seconds: 60 }
                  labels { key: "empty" value: "" } managedFields { fieldsV1 { Raw: '{"f:spec":{}}' } } }
                spec { replicas: 0 template { metadata { creationTimestamp {} } spec {
                  volumes { name: "v" volumeSource { configMap { localObjectReference { name: "c" } } } }
                  containers { resources { limits { key: "cpu" value { string: "500m" } } }
                    livenessProbe { handler { httpGet { port { type: 1 strVal: "http" } } } }
                    readinessProbe { handler { tcpSocket { port { type: 0 intVal: 80 } } } } } } } }
                """;
        return stored("apps/v1", "Deployment", encoded("apps/v1", "Deployment", text));
    }

    @Test
    void showsBuiltInKindsAsTheApiServerDoes() throws Exception {
        assertThat(KubernetesValue.toJson(deployment()))
                .isEqualToIgnoringWhitespace(
                        """
                        {"apiVersion": "apps/v1", "kind": "Deployment",
                         "metadata": {"name": "web", "creationTimestamp": "1970-01-01T00:01:00Z",
                           "labels": {"empty": ""}, "managedFields": [{"fieldsV1": {"f:spec": {}}}]},
                         "spec": {"replicas": 0, "template": {"metadata": {}, "spec": {
                           "volumes": [{"name": "v", "configMap": {"name": "c"}}],
                           "containers": [{"resources": {"limits": {"cpu": "500m"}},
                             "livenessProbe": {"httpGet": {"port": "http"}},
                             "readinessProbe": {"tcpSocket": {"port": 80}}}]}}}}
                        """);
    }

    @Test
    void showsFieldsThatAreNewerThanTheSchemaByNumber() throws Exception {
        String group = "coordination.k8s.io/v1";
        ByteString lease =
                encoded(group, "Lease", "spec { renewTime { seconds: 1 nanos: 5000 } }")
                        .concat(message(out -> out.writeString(99, "new")));

        JsonObject json = parsed(stored(group, "Lease", lease));

        assertThat(json.get("spec")).hasToString("{\"renewTime\":\"1970-01-01T00:00:01.000005Z\"}");
        assertThat(json.get("99").getAsString()).isEqualTo("new");
        assertThat(parsed(stored("apps.openshift.io/v1", "Deployment", lease)).keySet())
                .containsExactly("apiVersion", "kind", "fields");
    }

    @Test
    void showsAnObjectThatDoesNotFitItsSchemaByNumbers() throws Exception {
        JsonObject pod = parsed(pod());

        assertThat(pod.get("apiVersion").getAsString()).isEqualTo("v1");
        assertThat(pod.get("kind").getAsString()).isEqualTo("Pod");
        JsonObject metadata = pod.getAsJsonObject("metadata");
        assertThat(metadata.get("name").getAsString()).isEqualTo("nginx");
        assertThat(metadata.get("namespace").getAsString()).isEqualTo("default");
        assertThat(metadata.get("generation").getAsLong()).isEqualTo(4);
        assertThat(metadata.get("creationTimestamp").getAsString())
                .isEqualTo("2023-11-14T22:13:20Z");
        assertThat(metadata.getAsJsonObject("labels")).hasToString("{\"app\":\"web\"}");
        assertThat(metadata.getAsJsonArray("finalizers")).hasToString("[\"a/b\"]");
        JsonObject fields = pod.getAsJsonObject("fields");
        assertThat(fields.getAsJsonObject("2").get("base64").getAsString()).isEqualTo("AP8=");
        assertThat(fields.getAsJsonArray("3")).hasToString("[\"x\",\"y\"]");
    }

    @Test
    void returnsTheRawMessageWithoutItsEnvelope() throws Exception {
        ProtoTree object =
                ProtoTree.parseOrThrow(ByteString.copyFrom(KubernetesValue.raw(pod())), "object");

        assertThat(object.values(3)).containsExactly("x", "y");
    }

    @Test
    void returnsJsonUnchangedAndShowsOnlyTheProviderOfEncryptedValues() throws Exception {
        assertThat(KubernetesValue.toJson("{\"a\":1}".getBytes(StandardCharsets.UTF_8)))
                .isEqualTo("{\"a\":1}");
        JsonObject encrypted =
                parsed("k8s:enc:aescbc:v1:key1:secret".getBytes(StandardCharsets.UTF_8))
                        .getAsJsonObject("encrypted");
        assertThat(encrypted.get("provider").getAsString()).isEqualTo("aescbc");
        assertThat(encrypted.get("key").getAsString()).isEqualTo("key1");
        assertThat(encrypted.toString()).doesNotContain("secret");
    }

    @Test
    void convertsCborToJson() throws Exception {
        // {"a": 1, "b": [true, null, -2, 1.5], "c": h'00ff', "d": {_ "e": (_ "x", "y")}}
        byte[] value =
                HexFormat.of()
                        .parseHex(
                                "d9d9f7a461610161628"
                                        + "4f5f621f93e006163420"
                                        + "0ff6164bf61657f61786179ffff");

        assertThat(parsed(value))
                .hasToString(
                        "{\"a\":1,\"b\":[true,null,-2,1.5],\"c\":\"AP8=\",\"d\":{\"e\":\"xy\"}}");
    }

    @Test
    void convertsTheLargestAndTheSmallestCborIntegers() throws Exception {
        byte[] value = HexFormat.of().parseHex("d9d9f7821bffffffffffffffff3bffffffffffffffff");

        assertThat(KubernetesValue.toJson(value))
                .isEqualToIgnoringWhitespace("[18446744073709551615,-18446744073709551616]");
    }

    @Test
    void refusesOtherFormats() {
        assertThatThrownBy(() -> KubernetesValue.toJson(new byte[] {1, 2, 3}))
                .isInstanceOf(UndecodableException.class);
        byte[] longMap = HexFormat.of().parseHex("d9d9f7bbffffffffffffffff");
        assertThatThrownBy(() -> KubernetesValue.toJson(longMap))
                .isInstanceOf(UndecodableException.class)
                .hasMessageContaining("CBOR at byte 12");
    }

    @Test
    void damagedValuesGiveATypedErrorOrJson() throws Exception {
        Random random = new Random(SEED);
        byte[] cbor = HexFormat.of().parseHex("d9d9f7a26161016162845f41004101fff93e00f6");
        byte[][] values = {pod(), deployment(), cbor};
        for (int i = 0; i < DAMAGED; i++) {
            byte[] value = values[i % values.length].clone();
            int changes = 1 + random.nextInt(3);
            for (int change = 0; change < changes; change++) {
                value[random.nextInt(value.length)] = (byte) random.nextInt();
            }
            byte[] cut =
                    i % 20 == 0 ? value : Arrays.copyOf(value, 1 + random.nextInt(value.length));
            try {
                assertThat(KubernetesValue.toJson(cut)).isNotEmpty();
            } catch (UndecodableException e) {
                assertThat(e).hasMessageNotContaining("null");
            }
        }
    }
}
