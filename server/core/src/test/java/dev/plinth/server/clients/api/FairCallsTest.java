package dev.plinth.server.clients.api;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.SnapshotRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.mvcc.WriteView;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.fair.Fairness;
import dev.plinth.server.clients.gateway.HttpGateway;
import dev.plinth.server.clients.gateway.HttpOptions;
import dev.plinth.server.clients.http.CollectedResponse;
import dev.plinth.server.clients.http.Exchange;
import dev.plinth.server.clients.local.LocalServices;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.clients.status.StatusEndpoints;
import dev.plinth.server.fair.RateLimitSyntax;
import dev.plinth.server.observability.ExpositionFormat;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.ResponseBody;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import io.grpc.MethodDescriptor;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http.DefaultHttpRequest;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The services with a scheduler, on one thread and with a clock that only a test moves. */
@SuppressWarnings("NullAway.Init") // each test begins with start
final class FairCallsTest {
    private static final int LARGE = 200_000;
    private static final int FLOOD = 8;

    private final MemoryBudget memory = new MemoryBudget(64 << 20);
    private final Client hog = client(1, "hog");
    private final Client polite = client(2, "polite");
    private final List<Runnable> pool = new ArrayList<>();
    private final List<Runnable> delays = new ArrayList<>();
    private final ScheduledThreadPoolExecutor timer =
            new ScheduledThreadPoolExecutor(0) {
                @Override
                public ScheduledFuture<?> schedule(Runnable task, long delay, TimeUnit unit) {
                    delays.add(task);
                    return super.schedule(() -> {}, 1, TimeUnit.DAYS);
                }

                @Override
                public ScheduledFuture<?> scheduleWithFixedDelay(
                        Runnable task, long first, long delay, TimeUnit unit) {
                    eachSecond = task;
                    return super.schedule(() -> {}, 1, TimeUnit.DAYS);
                }
            };

    @TempDir private Path folder;
    private ServiceSurroundings around;
    private Fairness fairness;
    private ServiceContext context;
    private MethodTable methods;
    private Runnable eachSecond;
    private long nowNanos;

    private static Client client(int port, String certificate) {
        return Client.local(new Origin("10.0.0.1", port, certificate), null);
    }

    private void start(boolean isOn, String limits) {
        around = new ServiceSurroundings(folder, memory, pool::add);
        Fairness.Settings settings =
                new Fairness.Settings(
                        isOn, RateLimitSyntax.parse(limits), 2, Long.MAX_VALUE, () -> 1);
        fairness = new Fairness(settings, timer, TestClock.ofNanos(() -> nowNanos), around.metrics);
        context = around.context.withScheduler(fairness, "shop");
        methods =
                new MethodTable(
                        new Services(context, false).methods(_ -> Meter.NONE),
                        _ -> Meter.NONE,
                        Integer.MAX_VALUE);
    }

    @AfterEach
    void stop() {
        timer.shutdownNow();
        around.close();
    }

    private Call.Handler handler(MethodDescriptor<?, ?> method) {
        return Objects.requireNonNull(methods.find(method)).handler();
    }

    private FakeCall call(Client client, MethodDescriptor<?, ?> method, MessageLite request) {
        FakeCall call = new FakeCall(method, Headers.NONE, client);
        call.start(handler(method), request.toByteArray());
        return call;
    }

    private FakeCall put(Client client, String key, int bytes) {
        PutRequest.Builder put = PutRequest.newBuilder().setKey(ByteString.copyFromUtf8(key));
        put.setValue(ByteString.copyFrom(new byte[bytes]));
        return call(client, KVGrpc.getPutMethod(), put.build());
    }

    private FakeCall get(Client client, String key, String end) {
        RangeRequest.Builder range = RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8(key));
        range.setRangeEnd(ByteString.copyFromUtf8(end));
        return call(client, KVGrpc.getRangeMethod(), range.build());
    }

    private FakeCall watch(Client client, String key, long startRevision) {
        WatchCreateRequest.Builder create =
                WatchCreateRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8(key))
                        .setStartRevision(startRevision);
        WatchRequest request = WatchRequest.newBuilder().setCreateRequest(create).build();
        return call(client, WatchGrpc.getWatchMethod(), request);
    }

    /** Changes the store, and returns its revision. */
    private long store(String key, int bytes) {
        try (WriteView view = around.store.write()) {
            view.put(key.getBytes(UTF_8), new byte[bytes], 0);
            view.end();
        }
        return around.store.currentRevision();
    }

    private void flood() {
        for (int i = 0; i < FLOOD; i++) {
            // Larger ones would wait even without a victim.
            var _ = put(hog, "k", LARGE / 2);
        }
        var _ = put(polite, "k", 1);
        assertThat(around.member.proposals).hasSize(FLOOD + 1);
    }

    private void finishAll() {
        while (!pool.isEmpty() || !around.member.proposals.isEmpty()) {
            if (pool.isEmpty()) {
                around.member
                        .proposals
                        .removeFirst()
                        .applied(new ApplyResult.Done(1, ResponseBody.EMPTY));
            } else {
                pool.removeFirst().run();
            }
        }
    }

    @Test
    void allConnectionsOfAHogWaitWhileOthersPass() {
        start(true, "");
        flood();
        FakeCall second = put(client(3, "hog"), "k", LARGE);
        FakeCall grant =
                call(hog, LeaseGrpc.getLeaseGrantMethod(), LeaseGrantRequest.getDefaultInstance());
        var _ = put(polite, "k", 1);
        assertThat(around.member.proposals).hasSize(FLOOD + 2);
        assertThat(pool).isEmpty();
        assertThat(ExpositionFormat.PROMETHEUS.write(around.metrics))
                .contains("plinth_fairness_waiting_calls{keyspace=\"shop\",user=\"hog\"} 2");
        finishAll();
        assertThat(List.of(second, grant)).allMatch(call -> call.end().isOk());
        assertThat(fairness.load()).isZero();
    }

    @Test
    void withoutFairnessNothingWaits() {
        start(false, "");
        flood();
        var _ = put(hog, "k", LARGE);
        assertThat(around.member.proposals).hasSize(FLOOD + 2);
    }

    @Test
    void waitingRequestGetsNoMemory() {
        start(true, "");
        flood();
        FakeCall call = new FakeCall(KVGrpc.getPutMethod(), Headers.NONE, hog);
        call.listener = handler(call.method()).start(call);
        assertThat(call.listener.onLengthAnnounced(LARGE, () -> 0))
                .isEqualTo(Call.MemoryState.AWAITED);
        assertThat(memory.chargedBytes(Use.REQUESTS)).isZero();
        finishAll();
        assertThat(memory.chargedBytes(Use.REQUESTS)).isEqualTo(LARGE);
        call.cancel();
        assertThat(memory.chargedBytes(Use.REQUESTS)).isZero();
        assertThat(fairness.load()).isZero();
    }

    @Test
    void cancellingEndsAWaitButFreesNoRoomThatTheLogStillNeeds() {
        start(true, "");
        FakeCall proposed = put(hog, "k", LARGE);
        proposed.cancel();
        assertThat(fairness.load()).isGreaterThan(LARGE);
        finishAll();
        flood();
        long load = fairness.load();
        put(hog, "k", LARGE).cancel();
        assertThat(fairness.load()).isEqualTo(load);
    }

    @Test
    void closingTheShareEndsItsWaitingCalls() {
        start(true, "");
        flood();
        FakeCall waiting = put(hog, "k", LARGE);
        context.scheduler().close();
        assertThat(waiting.end().getDescription()).isEqualTo("etcdserver: server stopped");
        assertThat(fairness.load()).as("a stopped log may never respond").isZero();
    }

    @Test
    void listsWaitInFrontOfThePool() {
        start(true, "");
        flood();
        List<FakeCall> lists = new ArrayList<>();
        for (int i = 0; i < 30; i++) {
            lists.add(get(hog, "a", "z"));
        }
        int started = pool.size();
        assertThat(started).isBetween(2, 10);
        lists.add(get(polite, "a", "z"));
        assertThat(pool).hasSize(started + 1);
        finishAll();
        assertThat(lists).allMatch(call -> call.end().isOk());
        assertThat(fairness.load()).isZero();
    }

    @Test
    void renewalsHealthChecksAndCompactionsPassAFloodAndALimit() {
        start(true, "user=hog,bytes=10GB; user=hog,prefix=h,calls=0.001");
        flood();
        var _ = put(hog, "h", LARGE);
        assertThat(get(hog, "hello", "").end().isOk()).isFalse();
        for (int i = 0; i < 200; i++) {
            assertThat(get(hog, "health", "").end().isOk()).isTrue();
            LeaseKeepAliveRequest renewal = LeaseKeepAliveRequest.getDefaultInstance();
            assertThat(call(hog, LeaseGrpc.getLeaseKeepAliveMethod(), renewal).sent).isOne();
        }
        var _ = call(hog, KVGrpc.getCompactMethod(), CompactionRequest.getDefaultInstance());
        pool.removeFirst().run();
        assertThat(around.member.proposals).hasSize(FLOOD + 2);
    }

    @Test
    void objectNamedHealthIsLimitedButTheHealthCheckOfAnyPrefixIsNot() {
        start(true, "user=hog,calls=0.001");
        String object = "/registry/namespaces/health";
        long revision = store(object, 1);
        assertThat(get(hog, "a", "").end().isOk()).isTrue();
        assertThat(get(hog, object, "").end().getDescription()).contains("too many requests");
        assertThat(get(hog, "/registry/health", "").end().isOk()).isTrue();
        assertThat(get(hog, "/clusters/shop/registry/health", "").end().isOk()).isTrue();

        // The key may have existed at an earlier revision.
        RangeRequest past =
                RangeRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8("/registry/health"))
                        .setRevision(revision)
                        .build();
        assertThat(call(hog, KVGrpc.getRangeMethod(), past).end().getDescription())
                .contains("too many requests");
    }

    @Test
    void limitDoesNotTellACallerWithoutPermissionWhetherAKeyExists() {
        start(true, "keyspace=shop,calls=0.001");
        var _ = store("/stored/health", 1);
        around.enableAuth();
        var _ = get(hog, "a", "");
        assertThat(get(hog, "a", "").end().getDescription()).contains("too many requests");
        assertThat(get(hog, "/stored/health", "").end().getDescription())
                .isEqualTo(get(hog, "/missing/health", "").end().getDescription());
    }

    @Test
    void callsOverALimitAreDelayedAndThenRefused() {
        start(true, "prefix=/events/,calls=1");
        for (int i = 0; i < 3; i++) {
            assertThat(put(hog, "/events/a", 1).hasEnded()).isFalse();
        }
        assertThat(around.member.proposals).hasSize(2);
        assertThat(put(polite, "/events/b", 1).end().getDescription())
                .isEqualTo("etcdserver: too many requests");
        var _ = put(hog, "/pods/a", 1);
        assertThat(around.member.proposals).hasSize(3);
        delays.removeFirst().run();
        assertThat(around.member.proposals).hasSize(4);
    }

    @Test
    void callerWithoutPermissionUsesUpNoLimit() {
        start(true, "prefix=/events/,calls=1");
        around.enableAuth();
        for (int i = 0; i < 10; i++) {
            assertThat(get(hog, "/events/a", "").end().getDescription()).doesNotContain("too many");
        }
    }

    @Test
    void watcherOverALimitIsCreatedLater() {
        start(true, "user=hog,calls=1");
        WatchRequest watch =
                WatchRequest.newBuilder()
                        .setCreateRequest(WatchCreateRequest.getDefaultInstance())
                        .build();
        for (int i = 0; i < 3; i++) {
            var _ = call(hog, WatchGrpc.getWatchMethod(), watch);
        }
        long two = memory.chargedBytes(Use.WATCHES);
        delays.removeFirst().run();
        assertThat(memory.chargedBytes(Use.WATCHES)).isGreaterThan(two);
    }

    @Test
    void keyOfCompactionsIsNoWayAroundALimit() {
        start(true, "user=hog,calls=0.001");
        var _ = put(hog, "k", 1);
        RangeRequest.Builder all =
                RangeRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8("compact_rev_key"))
                        .setRangeEnd(ByteString.copyFromUtf8("z"));
        TxnRequest list =
                TxnRequest.newBuilder()
                        .addSuccess(RequestOp.newBuilder().setRequestRange(all))
                        .build();
        FakeCall call = call(hog, KVGrpc.getTxnMethod(), list);
        finishAll();
        assertThat(call.end().getDescription()).isEqualTo("etcdserver: too many requests");
    }

    @Test
    void requestThatStopsArrivingLosesItsTurn() {
        start(true, "");
        flood();
        finishAll();
        FakeCall frozen = new FakeCall(KVGrpc.getPutMethod(), Headers.NONE, hog);
        frozen.listener = handler(frozen.method()).start(frozen);
        assertThat(frozen.listener.onLengthAnnounced(LARGE, () -> 0))
                .isEqualTo(Call.MemoryState.RESERVED);
        assertThat(fairness.load()).isGreaterThan(LARGE);
        nowNanos += TimeUnit.SECONDS.toNanos(1);
        eachSecond.run();
        assertThat(fairness.load()).isZero();
    }

    @Test
    void eventsOfAHogWaitInFrontOfThePool() {
        start(true, "");
        List<FakeCall> streams = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            streams.add(watch(hog, "large", 0));
        }
        FakeCall other = watch(polite, "other", 0);
        // The first round shows that somebody suffers.
        for (int round = 0; round < 2; round++) {
            finishAll();
            var _ = store("large", LARGE);
            var _ = store("other", LARGE);
        }
        for (int i = 0; i < 20; i++) {
            pool.removeFirst().run();
        }
        assertThat(other.sent).isEqualTo(3);
        streams.removeLast().cancel();
        streams.removeFirst().cancel();
        finishAll();
        assertThat(streams).allMatch(stream -> stream.sent == 3);
        assertThat(fairness.load()).isZero();
    }

    @Test
    void streamThatIsNotReadHoldsNoTurn() {
        start(true, "");
        FakeCall stalled = watch(hog, "k", 0);
        stalled.receiver = _ -> stalled.isReady = false;
        var _ = store("k", LARGE);
        var _ = store("k", LARGE);
        finishAll();
        assertThat(stalled.sent).isEqualTo(2);
        assertThat(fairness.load()).isZero();
        stalled.isReady = true;
        stalled.listener.onReady();
        finishAll();
        assertThat(stalled.sent).isEqualTo(3);
    }

    @Test
    void usersTakeTurnsAtTheHistory() {
        start(true, "");
        for (int i = 0; i < 20; i++) {
            var _ = watch(client(100 + i, "hog"), "large", store("large", 2 * LARGE));
        }
        FakeCall other = watch(polite, "other", store("other", 1));
        for (int round = 0; round < 4; round++) {
            var _ = around.store.watchHub().doWork(0);
        }
        finishAll();
        assertThat(other.sent).isEqualTo(2);
    }

    @Test
    void snapshotIsSentInTurns() {
        start(true, "");
        var _ = store("k", 3 * LARGE);
        around.backend.forceCommit();
        FakeCall snapshot =
                call(
                        hog,
                        MaintenanceGrpc.getSnapshotMethod(),
                        SnapshotRequest.getDefaultInstance());
        List<Long> loads = new ArrayList<>();
        snapshot.receiver = _ -> loads.add(fairness.load());
        finishAll();
        assertThat(snapshot.end().isOk()).isTrue();
        assertThat(loads).hasSizeGreaterThan(16).allMatch(load -> load > 0);
        assertThat(fairness.load()).isZero();
    }

    /** Begins a put as JSON. Its event loop is the pool. */
    private Exchange post(int bodyBytes, CollectedResponse response) {
        HttpGateway gateway =
                new HttpGateway(
                        new LocalServices(methods, timer),
                        new StatusEndpoints(
                                context.state(), new Metrics(), () -> null, QuietLog.create()),
                        new HttpOptions(
                                true,
                                Set.of(),
                                Set.of(),
                                false,
                                1 << 20,
                                ClientPolicy.UNLIMITED,
                                memory),
                        () -> false,
                        List.of(),
                        pool::add,
                        Runnable::run);
        HttpRequest request =
                new DefaultHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.POST, "/v3/kv/put");
        HttpUtil.setContentLength(request, bodyBytes);
        return gateway.dispatch(request, response, pool::add, null);
    }

    @ParameterizedTest
    @ValueSource(strings = {"sent", "malformed", "aborted", "dropped"})
    void gatewayReadsALongBodyOnlyInItsTurn(String fate) {
        start(true, "");
        flood();
        String first = "{\"key\":\"aw==\",\"value\":\"";
        String rest = "A".repeat(2 * LARGE) + (fate.equals("malformed") ? "\"]" : "\"}");
        CollectedResponse response = new CollectedResponse();
        Exchange exchange = post(first.length() + rest.length(), response);
        exchange.content(Unpooled.copiedBuffer(first, UTF_8));
        assertThat(exchange.hasRoom()).isFalse();
        assertThat(memory.chargedBytes(Use.REQUESTS)).isEqualTo(first.length());
        switch (fate) {
            case "aborted" -> exchange.aborted();
            case "dropped" -> context.scheduler().close();
            default -> {
                finishAll();
                assertThat(exchange.hasRoom()).isTrue();
                long load = fairness.load();
                exchange.content(Unpooled.copiedBuffer(rest, UTF_8));
                exchange.end();
                assertThat(fairness.load())
                        .as("its only turn")
                        .isEqualTo(fate.equals("sent") ? load : 0);
            }
        }
        finishAll();
        assertThat(response.text())
                .contains(
                        switch (fate) {
                            case "sent" -> "revision";
                            case "malformed" -> "invalid character";
                            case "dropped" -> "server stopped";
                            default -> "";
                        });
        assertThat(fairness.load()).isZero();
        assertThat(memory.chargedBytes(Use.REQUESTS)).isZero();
    }
}
