package dev.plinth.server.interop;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.OneofDescriptor;
import com.google.protobuf.Message;
import dev.plinth.server.clients.gateway.GatewayRoutes;
import io.grpc.MethodDescriptor;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.random.RandomGenerator;

/** Makes calls of the JSON gateway from the schema, with so few values that the calls meet. */
final class RandomJsonCalls {
    record Call(String path, String body) {}

    /** These wait for something, change the cluster, or describe the program's own files. */
    private static final String LEFT_OUT =
            ".*/(watch|lock/lock|election/(campaign|observe)|plinth/.*|auth/disable|member/add"
                    + "|maintenance/(alarm|defragment|hash|snapshot|status))";

    private static final String FREQUENT = ".*/(kv/(range|put|txn)|lease/grant)";

    /**
     * etcd leaves the order of equal pairs to its sorting algorithm, and hashes passwords slowly.
     */
    private static final Set<String> UNSET = Set.of("sort_target", "hashedPassword", "request_txn");

    private final RandomGenerator random;
    private final Map<String, MethodDescriptor<?, ?>> methods = GatewayRoutes.paths();
    private final List<String> all =
            methods.keySet().stream().filter(path -> !path.matches(LEFT_OUT)).toList();
    private final List<String> frequent =
            all.stream().filter(path -> path.matches(FREQUENT)).toList();

    RandomJsonCalls(RandomGenerator random) {
        this.random = random;
    }

    Call next() {
        String path = any(random.nextBoolean() ? all : frequent);
        var marshaller =
                (MethodDescriptor.PrototypeMarshaller<?>)
                        Objects.requireNonNull(methods.get(path)).getRequestMarshaller();
        Message prototype = (Message) Objects.requireNonNull(marshaller.getMessagePrototype());
        return new Call(path, message(prototype.getDescriptorForType()).toString());
    }

    private <T> T any(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    private JsonObject message(Descriptor type) {
        JsonObject object = new JsonObject();
        for (FieldDescriptor field : type.getFields()) {
            if (field.getContainingOneof() == null && isSet(field)) {
                add(object, field);
            }
        }
        for (OneofDescriptor alternatives : type.getOneofs()) {
            add(
                    object,
                    any(
                            alternatives.getFields().stream()
                                    .filter(field -> !UNSET.contains(field.getName()))
                                    .toList()));
        }
        return object;
    }

    private boolean isSet(FieldDescriptor field) {
        return switch (field.getName()) {
            // Without them, a lease would get a random ID, or expire. etcd crashes without the
            // others.
            case "ID", "TTL", "perm", "options" -> true;
            case "key", "name", "user", "role" -> random.nextInt(10) > 0;
            // An election without a lease would get one with a random ID, too.
            case "lease" ->
                    field.getContainingType().getName().equals("LeaderKey") || random.nextBoolean();
            case "keys_only", "range_end", "success", "failure" -> random.nextBoolean();
            default -> !UNSET.contains(field.getName()) && random.nextInt(6) == 0;
        };
    }

    private void add(JsonObject object, FieldDescriptor field) {
        JsonElement value = value(field);
        if (field.isRepeated()) {
            // Of several faults in a transaction, 3.5 finds another one first than 3.7.
            JsonArray one = new JsonArray();
            one.add(value);
            value = one;
        }
        object.add(random.nextBoolean() ? field.getName() : field.getJsonName(), value);
    }

    private JsonElement value(FieldDescriptor field) {
        return switch (field.getJavaType()) {
            case MESSAGE -> message(field.getMessageType());
            case BOOLEAN -> new JsonPrimitive(true);
            case ENUM -> new JsonPrimitive(any(field.getEnumType().getValues()).getName());
            case STRING -> new JsonPrimitive(any(List.of("a", "b")));
            case BYTE_STRING ->
                    new JsonPrimitive(
                            Base64.getEncoder()
                                    .encodeToString(
                                            any(List.of("a", "b", "c", "d")).getBytes(UTF_8)));
            default ->
                    new JsonPrimitive(
                            field.getName().equals("TTL") ? 100_000 : 1 + random.nextInt(3));
        };
    }
}
