package dev.plinth.server.clients.api;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.fair.Fairness;
import dev.plinth.server.fair.LimitSyntax;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.shared.observe.TextForm;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.ResponseBody;
import dev.plinth.server.testing.TestClock;
import io.grpc.MethodDescriptor;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The services with a scheduler, on one thread and with a clock that stands still. */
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
            };

    @TempDir private Path folder;
    private ServiceSurroundings around;
    private Fairness fairness;
    private ServiceContext context;
    private MethodTable methods;

    private static Client client(int port, String certificate) {
        return Client.local(new Origin("10.0.0.1", port, certificate), null);
    }

    private void start(boolean isOn, String limits) {
        around = new ServiceSurroundings(folder, memory, pool::add);
        Fairness.Settings settings =
                new Fairness.Settings(isOn, LimitSyntax.parse(limits), 2, Long.MAX_VALUE);
        fairness = new Fairness(settings, timer, TestClock.STOPPED, around.metrics);
        context = around.context.sharing(fairness, "shop");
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

    private void flood() {
        for (int i = 0; i < FLOOD; i++) {
            var _ = put(hog, "k", LARGE);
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
        assertThat(TextForm.PROMETHEUS.write(around.metrics))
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
        assertThat(call.listener.announced(LARGE, () -> 0)).isEqualTo(Call.Memory.AWAITED);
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
        context.share().close();
        assertThat(waiting.end().getDescription()).isEqualTo("etcdserver: server stopped");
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
}
