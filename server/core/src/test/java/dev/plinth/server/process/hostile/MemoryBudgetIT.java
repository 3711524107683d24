package dev.plinth.server.process.hostile;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.PutResponse;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.ServerProcess;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.netty.NettyChannelBuilder;
import java.io.ByteArrayInputStream;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * A server whose heap is smaller than its data gets requests for many times its heap at once. It
 * must let them wait, refuse early what cannot fit, survive, and release all memory.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 4, unit = TimeUnit.MINUTES)
class MemoryBudgetIT {
    private static final int HEAP_MEBIBYTES = 128;
    private static final int BUDGET_BYTES = 16 << 20;
    private static final int VALUE_BYTES = 1 << 20;
    private static final int KEYS = 160;
    private static final ByteString END = ByteString.copyFromUtf8("k0");

    private ServerProcess plinth;
    private ManagedChannel channel;
    private KVGrpc.KVFutureStub keys;

    @BeforeAll
    void load(@TempDir Path dir) throws Exception {
        plinth =
                ServerProcess.plinthIn(
                        Map.of("PLINTH_JAVA_OPTS", "-Xmx" + HEAP_MEBIBYTES + "m"),
                        dir,
                        "--warm-up=false",
                        "--memory-budget-bytes=" + BUDGET_BYTES);
        channel =
                NettyChannelBuilder.forTarget(plinth.endpoint())
                        .usePlaintext()
                        .maxInboundMessageSize(Integer.MAX_VALUE)
                        .build();
        keys = KVGrpc.newFutureStub(channel);
        for (int i = 0; i < KEYS; i++) {
            var _ = keys.put(put(i)).get();
        }
    }

    @AfterAll
    void stop() {
        if (channel != null) {
            channel.shutdownNow();
        }
        if (plinth != null) {
            plinth.close();
        }
    }

    private static ByteString key(int i) {
        return ByteString.copyFromUtf8("k/%03d".formatted(i));
    }

    private static ByteString value(int i) {
        byte[] value = new byte[VALUE_BYTES];
        Arrays.fill(value, (byte) i);
        return ByteString.copyFrom(value);
    }

    private static PutRequest put(int i) {
        return PutRequest.newBuilder().setKey(key(i)).setValue(value(i)).build();
    }

    private static RangeRequest.Builder all() {
        return RangeRequest.newBuilder().setKey(key(0)).setRangeEnd(END);
    }

    /** Number of calls that succeeded. The others must have failed for lack of memory. */
    private <T> int answered(List<ListenableFuture<T>> calls, Function<T, Boolean> isRight)
            throws InterruptedException {
        int answered = 0;
        for (ListenableFuture<T> call : calls) {
            try {
                assertThat(isRight.apply(call.get())).isTrue();
                answered++;
            } catch (ExecutionException e) {
                Status status = Status.fromThrowable(e);
                assertThat(status.getCode())
                        .as(() ->
                                status
                                        + "; the server's last lines: "
                                        + plinth.log().reversed().stream()
                                                .limit(3)
                                                .toList()
                                                .reversed())
                        .isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
                assertThat(status.getDescription())
                        .startsWith("etcdserver: plinth: memory budget exceeded: ");
            }
        }
        return answered;
    }

    @Test
    void sortedListsLargerThanMemoryAreStreamed() throws Exception {
        RangeRequest sorted = all().setSortTarget(RangeRequest.SortTarget.VALUE).build();
        assertThat(isWhole(keys.range(sorted).get())).isTrue();
        assertAliveAndEmpty();
    }

    @Test
    void writesThatReturnMoreThanMemoryAreRefused() throws Exception {
        TxnRequest both =
                TxnRequest.newBuilder()
                        .addSuccess(RequestOp.newBuilder().setRequestRange(all()))
                        .addSuccess(RequestOp.newBuilder().setRequestPut(put(0)))
                        .build();
        List<ListenableFuture<TxnResponse>> calls = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            calls.add(keys.txn(both));
        }
        assertThat(answered(calls, _ -> true)).isZero();
        assertThat(metric("plinth_memory_refusals{use=\"read\"}")).isGreaterThanOrEqualTo(20);
        assertAliveAndEmpty();
    }

    @Test
    void transactionsThatOnlyReadAreStreamed() throws Exception {
        List<RangeRequest.Builder> ranges =
                List.of(
                        all().setLimit(30),
                        RangeRequest.newBuilder().setKey(key(3)),
                        RangeRequest.newBuilder().setKey(END),
                        all().setKeysOnly(true),
                        all().setCountOnly(true),
                        all().setRevision(4),
                        all().setMinCreateRevision(KEYS),
                        all().setMinCreateRevision(2 * KEYS),
                        all().setSortOrder(RangeRequest.SortOrder.DESCEND).setLimit(2));
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        ranges.forEach(range -> txn.addFailureBuilder().setRequestRange(range));
        txn.addCompareBuilder().setKey(END).setVersion(1);

        TxnResponse response = keys.txn(txn.build()).get();
        assertThat(response.getSucceeded()).isFalse();
        assertThat(response.getResponsesCount()).isEqualTo(ranges.size());
        for (int i = 0; i < ranges.size(); i++) {
            RangeResponse part = response.getResponses(i).getResponseRange();
            RangeResponse alone = keys.range(ranges.get(i).build()).get();
            assertThat(part.getHeader().getRevision()).isEqualTo(alone.getHeader().getRevision());
            // A failure must not print the values.
            assertThat(part.toBuilder().setHeader(alone.getHeader()).build().equals(alone))
                    .as("range %d", i)
                    .isTrue();
        }
        assertAliveAndEmpty();
    }

    @Test
    void longTransactionsAreStreamedThroughTheGateway() throws Exception {
        String range = "{\"requestRange\":{\"key\":\"ay8=\",\"range_end\":\"azA=\",\"limit\":10}}";
        HttpRequest post =
                HttpRequest.newBuilder(URI.create("http://" + plinth.endpoint() + "/v3/kv/txn"))
                        .POST(
                                BodyPublishers.ofString(
                                        "{\"success\":[%s,%s]}".formatted(range, range)))
                        .build();
        try (HttpClient http =
                HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build()) {
            String body = http.send(post, HttpResponse.BodyHandlers.ofString()).body();
            assertThat(body.replaceAll("\"value\":\"[^\"]*\"", "#"))
                    .contains("\"succeeded\":true")
                    .matches("([^#]*#){20}[^#]*")
                    .endsWith("\"more\":true,\"count\":\"160\"}}]}");
        }
        assertAliveAndEmpty();
    }

    @Test
    void listsOfAnySizeAreStreamedInChunks() throws Exception {
        for (int i = 0; i < 2; i++) {
            assertThat(answered(List.of(keys.range(all().build())), MemoryBudgetIT::isWhole))
                    .isEqualTo(1);
        }
        assertAliveAndEmpty();
    }

    private static boolean isWhole(RangeResponse response) {
        for (int i = 0; i < KEYS; i++) {
            if (!response.getKvs(i).getValue().equals(value(i))) {
                return false;
            }
        }
        return response.getKvsCount() == KEYS;
    }

    @Test
    void manyLargeConcurrentReadsAndWritesWaitAndSucceed() throws Exception {
        for (int round = 0; round < 3; round++) {
            List<ListenableFuture<RangeResponse>> reads = new ArrayList<>();
            List<ListenableFuture<PutResponse>> writes = new ArrayList<>();
            for (int i = 0; i < KEYS; i++) {
                reads.add(keys.range(RangeRequest.newBuilder().setKey(key(i)).build()));
                writes.add(keys.put(put(i)));
            }
            assertThat(answered(reads, response -> response.getKvsCount() == 1)).isEqualTo(KEYS);
            assertThat(answered(writes, _ -> true)).isEqualTo(KEYS);
        }
        assertAliveAndEmpty();
    }

    private static byte[] json(PutRequest put) {
        Base64.Encoder base64 = Base64.getEncoder();
        return "{\"key\":\"%s\",\"value\":\"%s\"}"
                .formatted(
                        base64.encodeToString(put.getKey().toByteArray()),
                        base64.encodeToString(put.getValue().toByteArray()))
                .getBytes(UTF_8);
    }

    @Test
    void burstThroughTheGatewayWaitsAndSucceeds() throws Exception {
        byte[] body = json(put(7));
        HttpRequest.Builder post =
                HttpRequest.newBuilder(URI.create("http://" + plinth.endpoint() + "/v3/kv/put"));
        List<CompletableFuture<HttpResponse<String>>> calls = new ArrayList<>();
        try (HttpClient http =
                HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build()) {
            for (int i = 0; i < 100; i++) {
                // A body from a stream has no length.
                post.POST(
                        i % 2 == 0
                                ? BodyPublishers.ofByteArray(body)
                                : BodyPublishers.ofInputStream(
                                        () -> new ByteArrayInputStream(body)));
                calls.add(http.sendAsync(post.build(), HttpResponse.BodyHandlers.ofString()));
            }
            for (CompletableFuture<HttpResponse<String>> call : calls) {
                assertThat(call.get().body()).contains("\"revision\"");
            }
        }
        assertAliveAndEmpty();
    }

    @Test
    void clientsThatFreezeWithinTheirRequestsStopNoOthers() throws Exception {
        String start = "POST /v3/kv/put HTTP/1.1\r\nHost: m\r\nContent-Length: 1200000\r\n\r\n{";
        URI address = URI.create("http://" + plinth.endpoint());
        List<Socket> frozen = new ArrayList<>();
        try {
            for (int i = 0; i < 4; i++) {
                frozen.add(new Socket(address.getHost(), address.getPort()));
                frozen.getLast().getOutputStream().write(start.getBytes(UTF_8));
            }
            while (metric("plinth_memory_charged_bytes{use=\"request\"}") == 0) {
                // Each poll is a call, until the server has seen a request.
            }
            assertThat(answered(List.of(keys.put(put(7))), _ -> true)).isOne();
        } finally {
            for (Socket socket : frozen) {
                socket.close();
            }
        }
        assertAliveAndEmpty();
    }

    @Test
    void stalledWatchersStayWithinTheMemoryBudget() throws Exception {
        int streams = 40;
        List<Slow> slow = new ArrayList<>();
        for (int i = 0; i < streams; i++) {
            slow.add(new Slow(channel));
        }
        for (Slow each : slow) {
            each.created.await();
        }
        int written = 0;
        for (int i = 0; i < 60; i++) {
            written += answered(List.of(keys.put(put(i % KEYS))), _ -> true);
        }
        assertThat(written).isPositive();
        assertThat(metric("plinth_memory_charged_bytes{use=\"watch\"}"))
                .isBetween(1L, BUDGET_BYTES + (long) streams * (VALUE_BYTES + 1024));
        slow.forEach(Slow::cancel);
        assertAliveAndEmpty();
    }

    /** A watcher of all keys that reads nothing after the watch was created. */
    private static final class Slow extends ClientCall.Listener<WatchResponse> {
        final CountDownLatch created = new CountDownLatch(1);
        private final ClientCall<WatchRequest, WatchResponse> call;

        Slow(ManagedChannel channel) {
            call = channel.newCall(WatchGrpc.getWatchMethod(), CallOptions.DEFAULT);
            call.start(this, new Metadata());
            call.request(1);
            call.sendMessage(
                    WatchRequest.newBuilder()
                            .setCreateRequest(
                                    WatchCreateRequest.newBuilder().setKey(key(0)).setRangeEnd(END))
                            .build());
        }

        @Override
        public void onMessage(WatchResponse response) {
            created.countDown();
        }

        void cancel() {
            call.cancel("seen enough", null);
        }
    }

    /**
     * Asserts that the server still answers and that its memory use drops to zero. Each poll is a
     * call that it must answer.
     */
    private void assertAliveAndEmpty() throws Exception {
        assertThat(plinth.handle().isAlive()).isTrue();
        long held = 1;
        for (int looks = 0; looks < 2000 && held != 0; looks++) {
            held = 0;
            for (String use : List.of("request", "read", "write", "watch")) {
                held += metric("plinth_memory_charged_bytes{use=\"" + use + "\"}");
            }
        }
        assertThat(held).isZero();
        RangeResponse one = keys.range(RangeRequest.newBuilder().setKey(key(7)).build()).get();
        assertThat(one.getKvs(0).getValue()).isEqualTo(value(7));
    }

    private long metric(String name) {
        Matcher line =
                Pattern.compile("^" + Pattern.quote(name) + " (\\S+)$", Pattern.MULTILINE)
                        .matcher(Http.get(plinth, "/metrics"));
        assertThat(line.find()).as(name).isTrue();
        return (long) Double.parseDouble(line.group(1));
    }
}
