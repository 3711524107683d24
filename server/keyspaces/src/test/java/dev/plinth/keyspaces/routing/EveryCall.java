package dev.plinth.keyspaces.routing;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Empty;
import com.google.protobuf.Message;
import com.google.protobuf.StringValue;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.v3electionpb.ElectionGrpc;
import dev.plinth.api.v3lockpb.LockGrpc;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.protobuf.ProtoFileDescriptorSupplier;
import io.grpc.protobuf.ProtoUtils;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** All methods, each with a request that aims at what every store of a test has. */
final class EveryCall {
    static final String USER = "alice";
    static final String ROLE = "staff";
    static final String KEY = "shared";
    static final long LEASE = 7001;

    private static final Pattern SERVED =
            Pattern.compile(
                    "grpc_server_started_total\\{grpc_method=\"(\\w+)\",grpc_service=\"([\\w.]+)\"");

    /** A method, by its full name. */
    record Rpc(String name, Message request, boolean isEndless) {
        long millis() {
            return isEndless ? 300 : 20_000;
        }
    }

    /**
     * @param text the bytes of all responses, and the status
     */
    record Outcome(Status.Code code, String text) {}

    private final Map<String, Rpc> all = new LinkedHashMap<>();
    private final long memberId;

    /**
     * @param metrics those of the main store, which name every method that it serves
     * @param document the request of Plinth's own methods, which have no descriptors
     */
    EveryCall(String metrics, long memberId, String document) {
        this.memberId = memberId;
        Stream.of(
                        KVGrpc.getServiceDescriptor(),
                        LockGrpc.getServiceDescriptor(),
                        ElectionGrpc.getServiceDescriptor(),
                        HealthGrpc.getServiceDescriptor())
                .map(service ->
                        (ProtoFileDescriptorSupplier)
                                Objects.requireNonNull(service.getSchemaDescriptor()))
                .flatMap(file -> file.getFileDescriptor().getServices().stream())
                .flatMap(service -> service.getMethods().stream())
                .forEach(method -> {
                    String name = method.getService().getFullName() + "/" + method.getName();
                    boolean isEndless =
                            method.isServerStreaming()
                                    && !name.matches(".*/(Snapshot|RangeStream)");
                    all.put(name, new Rpc(name, request(method.getInputType(), 0), isEndless));
                });
        SERVED.matcher(metrics)
                .results()
                .forEach(served -> {
                    String name = served.group(2) + "/" + served.group(1);
                    Message request =
                            name.startsWith("plinth.")
                                    ? StringValue.of(document)
                                    : Empty.getDefaultInstance();
                    all.putIfAbsent(name, new Rpc(name, request, false));
                });
    }

    Map<String, Rpc> all() {
        return all;
    }

    /** Fills the fields by their names, so that a new method gets a meaningful request too. */
    private Message request(Descriptor type, int depth) {
        DynamicMessage.Builder request = DynamicMessage.newBuilder(type);
        for (FieldDescriptor field : type.getFields()) {
            Object value =
                    switch (field.getJavaType()) {
                        case MESSAGE -> depth < 2 ? request(field.getMessageType(), depth + 1) : "";
                        case BYTE_STRING ->
                                ByteString.copyFromUtf8(
                                        field.getName().equals("range_end") ? "\0" : KEY);
                        case STRING ->
                                switch (field.getName()) {
                                    case "name", "user" -> USER;
                                    case "role" -> ROLE;
                                    case "password" -> "changed";
                                    case "peerURLs" -> "http://127.0.0.1:1";
                                    case "version" -> "3.6";
                                    default -> "";
                                };
                        case LONG ->
                                switch (field.getName()) {
                                    case "ID" ->
                                            type.getName().startsWith("Member") ? memberId : LEASE;
                                    case "memberID", "targetID" -> memberId;
                                    case "TTL" -> 1000L;
                                    case "lease" -> type.getName().startsWith("Put") ? 0L : LEASE;
                                    case "start_revision" -> 1L;
                                    case "revision" ->
                                            type.getName().startsWith("Compaction") ? 2L : 0L;
                                    default -> 0L;
                                };
                        // The second value raises an alarm, and starts a downgrade.
                        case ENUM ->
                                field.getEnumType()
                                        .getValues()
                                        .get(field.getName().matches("action|alarm") ? 1 : 0);
                        case BOOLEAN -> field.getName().matches("prev_kv|keys");
                        default -> "";
                    };
            boolean isTaken =
                    field.getContainingOneof() != null
                            && request.hasOneof(field.getContainingOneof());
            if (isTaken || value.equals("")) {
                continue;
            }
            if (field.isRepeated()) {
                request.addRepeatedField(field, value);
            } else {
                request.setField(field, value);
            }
        }
        return request.build();
    }

    static Outcome call(Channel channel, Rpc rpc, String token) throws Exception {
        MethodDescriptor<Message, Empty> method =
                MethodDescriptor.newBuilder(
                                ProtoUtils.marshaller(rpc.request()),
                                ProtoUtils.marshaller(Empty.getDefaultInstance()))
                        .setType(MethodDescriptor.MethodType.UNKNOWN)
                        .setFullMethodName(rpc.name())
                        .build();
        ClientCall<Message, Empty> call =
                channel.newCall(
                        method,
                        CallOptions.DEFAULT.withDeadlineAfter(rpc.millis(), TimeUnit.MILLISECONDS));
        Metadata headers = new Metadata();
        headers.put(Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER), token);
        CompletableFuture<Outcome> outcome = new CompletableFuture<>();
        StringBuilder text = new StringBuilder();
        call.start(
                new ClientCall.Listener<>() {
                    @Override
                    public void onMessage(Empty unknownFields) {
                        text.append(unknownFields.toByteString().toString(ISO_8859_1));
                    }

                    @Override
                    public void onClose(Status status, Metadata trailers) {
                        outcome.complete(
                                new Outcome(
                                        status.getCode(), text + " " + status.getDescription()));
                    }
                },
                headers);
        call.request(Integer.MAX_VALUE);
        call.sendMessage(rpc.request());
        call.halfClose();
        return outcome.get();
    }
}
