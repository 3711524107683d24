package dev.plinth.server.wire;

import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.server.clients.gateway.GatewayRoutes;
import dev.plinth.server.harness.KeyspaceSwitch;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.interop.RandomOperations;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.MethodDescriptor.PrototypeMarshaller;
import io.grpc.StatusException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ClientCalls;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;
import java.util.regex.Pattern;

/**
 * Makes the same calls on both members, once over gRPC and once over JSON, and compares how far
 * each series of the metrics has moved. Series are compared as text, so the order of labels counts.
 */
final class MetricComparison {
    /** These measure time, the machine or the engine's own files, and not what clients did. */
    private static final Pattern OWN =
            Pattern.compile(
                    "(go|jvm|plinth|process|os|promhttp|etcd_(debugging_)?(disk|snap))_.*"
                            + "|.*seconds_(sum|bucket).*|etcd_mvcc_db_.*|etcd_server_slow_.*"
                            + "|.*_compaction_(last|pause).*|etcd_mvcc_hash_rev_.*");

    /**
     * Accidents of etcd 3.7, which Plinth does not copy: it counts an error and the end of a stream
     * as messages, has no name for AuthStatus, and still uses its v2 store.
     */
    private static final Pattern ACCIDENTS =
            Pattern.compile(
                    "grpc_server_msg_sent.*unary.*|grpc_server_msg_received.*bidi.*"
                            + "|.*op=\"(unknown|AuthStatus)\".*|etcd_debugging_store_.*");

    /** 3.5 lacks these, or counts in another way. OperationMetricsTest has the figures of 3.7. */
    private static final Pattern SINCE_3_6 =
            Pattern.compile(
                    "etcd_server_(request|range)_duration.*|etcd_mvcc_(range|txn)_total.*"
                            + "|.*(watch_send_loop|debugging_mvcc_range_total).*|grpc_server_handled.*(Canceled|Unavailable).*LeaseKeepAlive.*");

    /** Series of versions, and of a member's own proposals at its start. */
    private static final Pattern NOT_EXPECTED =
            Pattern.compile(
                    ".*_version\\{.*|.*=\"(Cluster\\w+Set|unknown)\".*|.*etcd_debugging_store_.*"
                            + "|.*(version=\"v2\"|debugging_mvcc_range_total).*");

    /** A keyspace tells its tenant nothing about the process. */
    private static final Pattern OF_PROCESS =
            Pattern.compile("(# TYPE )?(process_|os_|etcd_grpc_proxy_|etcd_server_go_version).*");

    /** Each response has the cluster ID, and a keyspace's may be longer or shorter than etcd's. */
    private static final String SENT_BYTES = "etcd_network_client_grpc_sent_bytes_total";

    private static final List<String> OTHER_CALLS =
            List.of(
                    "lease/grant {\"ID\":50,\"TTL\":1000}",
                    "lease/keepalive {\"ID\":50}",
                    "lease/keepalive {\"ID\":51}",
                    "lease/leases {}",
                    "lease/timetolive {\"ID\":50}",
                    "kv/put {\"key\":\"bQ==\",\"value\":\"bQ==\",\"lease\":50}",
                    // No call changes this key. An event would race with the end of the stream.
                    "watch {\"create_request\":{\"key\":\"dW50b3VjaGVk\"}}",
                    "lease/revoke {\"ID\":50}",
                    "lease/revoke {\"ID\":50}",
                    "kv/put {}",
                    "cluster/member/list {}",
                    "cluster/member/list {\"linearizable\":true}",
                    "maintenance/alarm {}",
                    "maintenance/hashkv {}",
                    "auth/status {}",
                    "auth/role/add {\"name\":\"m\"}",
                    "auth/role/list {}",
                    "auth/role/delete {\"role\":\"m\"}",
                    "auth/user/get {\"name\":\"nobody\"}",
                    "auth/authenticate {\"name\":\"nobody\"}",
                    "election/leader {\"name\":\"bQ==\"}");

    private final Pair pair;
    private final RandomOperations operations;
    private final Map<String, MethodDescriptor<?, ?>> byPath = new HashMap<>();
    private final Map<MethodDescriptor<?, ?>, String> paths = new HashMap<>();
    private final List<String> differences = new ArrayList<>();

    private record Call(MethodDescriptor<Message, Message> method, Message request) {}

    MetricComparison(Pair pair, RandomGenerator random) throws IOException {
        this.pair = pair;
        this.operations = new RandomOperations(random);
        try (InputStream in = getClass().getResourceAsStream("/surface/calls.tsv")) {
            for (String row :
                    new String(Objects.requireNonNull(in).readAllBytes(), StandardCharsets.UTF_8)
                            .split("\n", -1)) {
                String[] cells = row.split("[\t ]", -1);
                GatewayRoutes.methods()
                        .filter(method -> cells[0].endsWith(method.getFullMethodName()))
                        .forEach(method -> {
                            byPath.put(cells[1], method);
                            paths.put(method, cells[1]);
                        });
            }
        }
    }

    List<String> differences() {
        return differences;
    }

    void traffic(int count) throws Exception {
        for (boolean isJson : List.of(false, true)) {
            List<Call> calls = new ArrayList<>();
            operations.revisionIs(
                    Long.parseLong(
                            MemberLife.field(
                                    MemberLife.run(pair.etcd(), "kv/put {\"key\":\"bQ==\"}", ""),
                                    "revision")));
            var _ = MemberLife.run(pair.plinth(), "kv/put {\"key\":\"bQ==\"}", "");
            for (String call : OTHER_CALLS) {
                String[] words = call.split(" ", 2);
                MethodDescriptor<Message, Message> method =
                        ofMessages(Objects.requireNonNull(byPath.get("/v3/" + words[0]), call));
                Message.Builder request = prototype(method).toBuilder();
                JsonFormat.parser().merge(words[1], request);
                calls.add(new Call(method, request.build()));
            }
            for (int i = 0; i < count; i++) {
                Message request = operations.next();
                if (request instanceof CompactionRequest compaction
                        && compaction.getRevision() == 0) {
                    // etcd would return its hash for each later HashKV of the current revision.
                    continue;
                }
                paths.keySet().stream()
                        .filter(method -> prototype(method).getClass() == request.getClass())
                        .forEach(method -> calls.add(new Call(ofMessages(method), request)));
            }
            compare(calls, isJson);
        }
    }

    @SuppressWarnings("unchecked")
    private static MethodDescriptor<Message, Message> ofMessages(MethodDescriptor<?, ?> method) {
        return (MethodDescriptor<Message, Message>) method;
    }

    private static Message prototype(MethodDescriptor<?, ?> method) {
        return (Message)
                Objects.requireNonNull(
                        ((PrototypeMarshaller<?>) method.getRequestMarshaller())
                                .getMessagePrototype());
    }

    private void compare(List<Call> calls, boolean isJson) throws Exception {
        Map<String, Double> etcdBefore = values(pair.etcd());
        Map<String, Double> plinthBefore = values(pair.plinth());
        for (ServerProcess server : pair.both()) {
            ManagedChannel channel =
                    NettyChannelBuilder.forTarget(server.endpoint())
                            .usePlaintext()
                            .directExecutor()
                            .build();
            try {
                for (Call call : calls) {
                    if (isJson) {
                        overJson(server, call);
                    } else {
                        overGrpc(channel, call);
                    }
                }
            } finally {
                channel.shutdown().awaitTermination(30, TimeUnit.SECONDS);
            }
        }
        // A member counts the end of a stream, and a compaction's work, after its client has left.
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(10);
        List<String> found = moved(etcdBefore, plinthBefore);
        while (!found.isEmpty() && System.nanoTime() < deadline) {
            LockSupport.parkNanos(100_000_000);
            found = moved(etcdBefore, plinthBefore);
        }
        found.forEach(difference -> differences.add((isJson ? "\nJSON " : "\ngRPC ") + difference));
    }

    private void overJson(ServerProcess server, Call call) throws IOException {
        try (Wire wire = new Wire(server.endpoint())) {
            String path = Objects.requireNonNull(paths.get(call.method()));
            wire.send(Wire.post(path, "", JsonFormat.printer().print(call.request())));
            Wire.Head head = wire.head();
            var _ = path.endsWith("watch") ? wire.chunk() : wire.body(head);
        }
    }

    private static void overGrpc(ManagedChannel channel, Call call) throws InterruptedException {
        try {
            if (call.method().getType() == MethodType.UNARY) {
                var _ =
                        ClientCalls.blockingV2UnaryCall(
                                channel, call.method(), CallOptions.DEFAULT, call.request());
                return;
            }
            BlockingClientCall<Message, Message> stream =
                    ClientCalls.blockingBidiStreamingCall(
                            channel, call.method(), CallOptions.DEFAULT);
            stream.write(call.request());
            stream.read();
            stream.cancel("seen", null);
        } catch (StatusException _) {
            // Failures are counted too.
        }
    }

    private List<String> moved(Map<String, Double> etcdBefore, Map<String, Double> plinthBefore)
            throws IOException {
        Map<String, Double> etcd = values(pair.etcd());
        Map<String, Double> plinth = values(pair.plinth());
        List<String> found = new ArrayList<>();
        TreeSet<String> all = new TreeSet<>(etcd.keySet());
        all.addAll(plinth.keySet());
        for (String series : all) {
            double expected = etcd.getOrDefault(series, 0.0) - etcdBefore.getOrDefault(series, 0.0);
            double actual =
                    plinth.getOrDefault(series, 0.0) - plinthBefore.getOrDefault(series, 0.0);
            if (Math.abs(expected - actual) > slack(series, expected)) {
                found.add("%s: etcd %+.0f, Plinth %+.0f".formatted(series, expected, actual));
            }
        }
        return found;
    }

    private double slack(String series, double expected) {
        // The responses of 3.5 have a few other fields.
        return pair.isOld() && series.endsWith("sent_bytes_total") ? expected / 100 : 0;
    }

    private Map<String, Double> values(ServerProcess server) throws IOException {
        Map<String, Double> values = new TreeMap<>();
        for (String line : lines(server)) {
            int blank = line.lastIndexOf(' ');
            if (!line.startsWith("#")
                    && !OWN.matcher(line).matches()
                    && !ACCIDENTS.matcher(line).matches()
                    && !(KeyspaceSwitch.IS_ON && line.startsWith(SENT_BYTES))
                    && !(pair.isOld() && SINCE_3_6.matcher(line).matches())) {
                String series = line.substring(0, blank);
                if (pair.isOld() && series.contains("\"Txn\"")) {
                    // Of several faults in a transaction, 3.5 finds another one first.
                    series = series.replaceFirst("NotFound|OutOfRange", "InvalidArgument");
                    // One of those faults, a compacted revision, counts as a success.
                    series = series.replace("success=\"false\"", "success=\"true\"");
                }
                values.merge(series, Double.valueOf(line.substring(blank + 1)), Double::sum);
            }
        }
        return values;
    }

    private static List<String> lines(ServerProcess server) throws IOException {
        return Wire.get(server.endpoint(), "/metrics").lines().toList();
    }

    /** Each series of etcd exists with the same type, labels and buckets. */
    void series() throws IOException {
        TreeSet<String> missing = new TreeSet<>(names(pair.etcd()));
        missing.removeAll(names(pair.plinth()));
        missing.removeIf(NOT_EXPECTED.asMatchPredicate());
        if (KeyspaceSwitch.IS_ON) {
            missing.removeIf(OF_PROCESS.asMatchPredicate());
        }
        missing.forEach(series -> differences.add("\nmissing: " + series));
    }

    private static Set<String> names(ServerProcess server) throws IOException {
        TreeSet<String> names = new TreeSet<>();
        for (String line : lines(server)) {
            if (!line.matches("# HELP .*|(# TYPE )?go_.*")) {
                names.add(line.startsWith("#") ? line : line.substring(0, line.lastIndexOf(' ')));
            }
        }
        return names;
    }
}
