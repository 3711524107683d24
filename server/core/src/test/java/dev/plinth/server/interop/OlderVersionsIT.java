package dev.plinth.server.interop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.MainStoreOnly;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.walio.peers.Sizes;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Checks that a member that runs as 3.5 shows its clients all that the real etcd 3.5 shows, and
 * that later versions drop what etcd has dropped. For other calls, set {@code
 * -Dplinth.older.seed=N}.
 */
@Timeout(600)
class OlderVersionsIT {
    private static final long SEED = Long.getLong("plinth.older.seed", 1);
    private static final Set<String> VARYING = Set.of("TTL", "result.TTL", "members");
    private static final Set<String> UNORDERED = Set.of("keys", "leases");

    @TempDir Path dir;

    @AutoClose
    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    private final List<String> differences = new ArrayList<>();

    static Stream<String> versions() {
        return Sizes.of(List.of("3.5"), List.of("3.5", "3.6", "3.7")).stream();
    }

    @ParameterizedTest
    @MethodSource("versions")
    @MainStoreOnly("the peer port leads to the main store")
    void clientsSeeWhatThatVersionShows(String version) throws Exception {
        boolean is35 = version.equals("3.5");
        int etcdPeer = LoopbackPorts.free();
        int peer = LoopbackPorts.free();
        try (ServerProcess etcd = ServerProcess.etcd(dir.resolve("etcd"), flags(etcdPeer));
                ServerProcess plinth =
                        ServerProcess.plinth(
                                dir.resolve("plinth"),
                                flags(peer, "--compat-version=" + version))) {
            assumeTrue(Http.get(etcd, "/version").contains("\"etcdserver\":\"3.5."));
            plinth.awaitLine("enabled capabilities for version");
            etcd.awaitLine("enabled capabilities for version");

            if (is35) {
                compareCalls(etcd, plinth);
                assertThat(metricNames(plinth)).containsAll(metricNames(etcd));
                assertThat(keysOf(etcdPeer)).isNotNull();
                assertThat(keysOf(peer)).isNotNull();
            } else {
                assertThat(Http.post(plinth, "/v3/kv/put", "{}")).startsWith("{\"code\":3,");
                assertThat(metricNames(plinth)).doesNotContain("etcd_debugging_mvcc_range_total");
                assertThatThrownBy(() -> keysOf(peer)).isInstanceOf(StatusRuntimeException.class);
            }
            assertThat(send(plinth, "GET", "/v3/kv/range", "").statusCode())
                    .isEqualTo(is35 ? 405 : 501);
            assertThat(leasesInLongLists(plinth)).containsOnly(version.equals("3.7") ? 0L : 77L);
        }
        assertThat(differences).as("seed %d", SEED).isEmpty();
    }

    private static String[] flags(int peerPort, String... more) {
        return Stream.concat(
                        Stream.of(
                                "--bcrypt-cost=4",
                                "--unsafe-no-fsync",
                                "--listen-peer-urls=http://127.0.0.1:" + peerPort),
                        Stream.of(more))
                .toArray(String[]::new);
    }

    private void compareCalls(ServerProcess etcd, ServerProcess plinth) throws Exception {
        RandomJsonCalls calls = new RandomJsonCalls(new SplittableRandom(SEED));
        boolean isHashFrozen = false;
        for (int i = 0; i < Sizes.of(300, 5000) && differences.size() < 20; i++) {
            RandomJsonCalls.Call call = calls.next();
            boolean hasRevision = call.body().contains("revision");
            // After a compaction to 0, etcd takes the hash of that revision for the current one.
            // Plinth does not copy this bug, so etcd is asked for the current revision by number.
            String body =
                    isHashFrozen && call.path().endsWith("/hashkv") && !hasRevision
                            ? "{\"revision\":%s}".formatted(revisionOf(etcd))
                            : call.body();
            HttpResponse<String> wanted = send(etcd, "POST", call.path(), body);
            HttpResponse<String> got = send(plinth, "POST", call.path(), call.body());
            isHashFrozen |=
                    call.path().endsWith("/compaction")
                            && !hasRevision
                            && wanted.statusCode() == 200;
            if (hasTwoFaults(call, wanted, got)) {
                continue;
            }
            JsonElement expected =
                    asReleased(JsonParser.parseString(wanted.body()).getAsJsonObject());
            if (wanted.statusCode() != got.statusCode()
                    || !JsonComparison.differences(
                                    expected,
                                    JsonParser.parseString(got.body()),
                                    VARYING,
                                    UNORDERED)
                            .isEmpty()) {
                differences.add(
                        "%n%s%n  etcd:   %d %s%n  Plinth: %d %s"
                                .formatted(
                                        call,
                                        wanted.statusCode(),
                                        expected,
                                        got.statusCode(),
                                        got.body()));
            }
        }
    }

    private static String revisionOf(ServerProcess server) {
        String response = Http.post(server, "/v3/kv/range", "{\"key\":\"YQ==\"}");
        return JsonComparison.at(JsonParser.parseString(response), "header.revision").getAsString();
    }

    /**
     * If a transaction's put lacks both its key and its lease, 3.5 names the key and 3.7 the lease.
     */
    private static boolean hasTwoFaults(
            RandomJsonCalls.Call call, HttpResponse<String> wanted, HttpResponse<String> got) {
        return call.path().endsWith("/txn")
                && wanted.body().contains("etcdserver: key not found")
                && got.body().contains("etcdserver: requested lease not found");
    }

    /** Debian builds 3.5 with a later gateway, whose errors lack a field of etcd's own releases. */
    private static JsonElement asReleased(JsonObject response) {
        if (response.has("message")) {
            response.add("error", response.get("message"));
        }
        return response;
    }

    private HttpResponse<String> send(ServerProcess server, String method, String path, String body)
            throws Exception {
        return http.send(
                HttpRequest.newBuilder(URI.create("http://" + server.endpoint() + path))
                        .timeout(Duration.ofSeconds(30))
                        .method(method, HttpRequest.BodyPublishers.ofString(body))
                        .build(),
                HttpResponse.BodyHandlers.ofString());
    }

    private static Set<String> metricNames(ServerProcess server) {
        Set<String> names = new TreeSet<>();
        Http.get(server, "/metrics")
                .lines()
                .filter(line -> line.matches("# TYPE (etcd|grpc|os)_.*"))
                .forEach(line -> names.add(line.split(" ", -1)[2]));
        return names;
    }

    private static RangeResponse keysOf(int port) {
        ManagedChannel channel =
                NettyChannelBuilder.forAddress("127.0.0.1", port).usePlaintext().build();
        try {
            return KVGrpc.newBlockingStub(channel)
                    .range(RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8("a")).build());
        } finally {
            channel.shutdownNow();
        }
    }

    /** Reads keys without values in each way. The list is so long that it is sent in parts. */
    private static List<Long> leasesInLongLists(ServerProcess server) {
        var _ = Http.post(server, "/v3/lease/grant", "{\"ID\":77,\"TTL\":100000}");
        ManagedChannel channel =
                NettyChannelBuilder.forTarget(server.endpoint())
                        .usePlaintext()
                        .maxInboundMessageSize(64 << 20)
                        .build();
        try {
            KVGrpc.KVBlockingStub keys = KVGrpc.newBlockingStub(channel);
            PutRequest.Builder put = PutRequest.newBuilder().setLease(77);
            for (int i = 0; i < 40; i++) {
                var _ =
                        keys.put(
                                put.setKey(ByteString.copyFromUtf8("x" + i + "-".repeat(100_000)))
                                        .build());
            }
            RangeRequest range =
                    RangeRequest.newBuilder()
                            .setKey(ByteString.copyFromUtf8("x"))
                            .setRangeEnd(ByteString.copyFromUtf8("y"))
                            .setKeysOnly(true)
                            .build();
            TxnRequest.Builder txn =
                    TxnRequest.newBuilder()
                            .addSuccess(RequestOp.newBuilder().setRequestRange(range));
            List<RangeResponse> lists = new ArrayList<>();
            lists.add(keys.range(range));
            lists.add(
                    keys.range(
                            range.toBuilder()
                                    .setSortOrder(RangeRequest.SortOrder.DESCEND)
                                    .build()));
            lists.add(keys.txn(txn.build()).getResponses(0).getResponseRange());
            txn.addSuccess(RequestOp.newBuilder().setRequestPut(put));
            lists.add(keys.txn(txn.build()).getResponses(0).getResponseRange());
            assertThat(lists).allMatch(list -> list.getKvsCount() == 40);
            return lists.stream()
                    .flatMap(list -> list.getKvsList().stream())
                    .map(pair -> pair.getLease())
                    .toList();
        } finally {
            channel.shutdownNow();
        }
    }
}
