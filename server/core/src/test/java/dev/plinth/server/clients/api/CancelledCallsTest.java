package dev.plinth.server.clients.api;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthenticateRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.v3electionpb.ElectionGrpc;
import dev.plinth.api.v3electionpb.LeaderRequest;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.policy.LimitedCalls;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.memory.StoreQuotas.Kind;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Calls that are cancelled while a barrier, a pool or the log keeps them on the heap. */
final class CancelledCallsTest {
    private static final int BUDGET_BYTES = 1 << 20;
    private static final ByteString LONG_KEY = ByteString.copyFrom(new byte[100_000]);
    private static final ByteString NO_END = ByteString.copyFrom(new byte[1]);
    private static final RangeRequest LONG_READ =
            RangeRequest.newBuilder().setKey(LONG_KEY).build();
    private static final RangeRequest SHORT_READ =
            RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8("k")).build();

    private final RefusedException timeout = RefusedException.of(EtcdError.TIMEOUT);
    private final MemoryBudget memory = new MemoryBudget(BUDGET_BYTES);
    private final LimitedCalls calls = new LimitedCalls(100 << 10);
    private final Queue<Runnable> pool = new ArrayDeque<>();
    private boolean isPoolStopped;
    private Headers headers = Headers.NONE;
    @TempDir private Path folder;
    private ServiceSurroundings around;

    @BeforeEach
    void start() {
        around =
                new ServiceSurroundings(
                        folder,
                        memory,
                        task -> {
                            if (isPoolStopped) {
                                throw new RejectedExecutionException();
                            }
                            pool.add(task);
                        });
        around.member.confirmsReadsLate = true;
    }

    @AfterEach
    void stop() {
        around.close();
    }

    private void becomeKeyspace() {
        shareTheProcess();
        around.usePolicy(calls);
    }

    private void shareTheProcess() {
        memory.quotas()
                .of(Kind.SHARED)
                .setAllocation(
                        new MemoryQuota.Allocation() {
                            @Override
                            public long limitBytes() {
                                return BUDGET_BYTES;
                            }

                            @Override
                            public long limitBytesIfAlone() {
                                return BUDGET_BYTES;
                            }

                            @Override
                            public void refresh() {}

                            @Override
                            public void reportShortage() {}
                        });
    }

    /** The request announces only 200 bytes, like one that is compressed. */
    private FakeCall send(MethodDescriptor<?, ?> method, MessageLite request) {
        FakeCall call = new FakeCall(method, headers);
        call.listener = around.handler(method).start(call);
        var _ = call.listener.onLengthAnnounced(200, null);
        int length = request.getSerializedSize();
        byte[] array = call.listener.allocateArray(length);
        int offset = call.listener.offsetFor(length);
        request.toByteString().copyTo(array, offset);
        call.listener.onMessage(array, offset, length);
        if (!call.hasEnded() && method.getType().clientSendsOneMessage()) {
            call.listener.onHalfClose();
        }
        return call;
    }

    private void runPool() {
        while (!pool.isEmpty()) {
            pool.remove().run();
        }
    }

    private void endBarriers(boolean hasLeader) {
        List<BarrierCallback> waiting = List.copyOf(around.member.late);
        around.member.late.clear();
        waiting.forEach(hasLeader ? BarrierCallback::passed : barrier -> barrier.failed(timeout));
    }

    private void assertNothingIsCharged() {
        for (Use use : Use.values()) {
            assertThat(memory.chargedBytes(use)).as(use.label()).isZero();
        }
        assertThat(calls.usedBytes()).isZero();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void longReadsInABarrierStayWithinTheBudget(boolean isKeyspace) {
        if (isKeyspace) {
            becomeKeyspace();
        }
        for (int i = 0; i < 30; i++) {
            send(KVGrpc.getRangeMethod(), LONG_READ).cancel();
        }
        assertThat(around.member.late.size()).isBetween(3, 10);
        endBarriers(/* hasLeader= */ false);
        assertNothingIsCharged();
    }

    @Test
    void readsCountAsOpenUntilThereIsALeaderAndThenARetryGetsThrough() {
        becomeKeyspace();
        for (int i = 0; i < 30; i++) {
            send(KVGrpc.getRangeMethod(), SHORT_READ).cancel();
        }
        assertThat(around.member.late.size()).isBetween(10, 20);
        endBarriers(/* hasLeader= */ true);
        assertNothingIsCharged();

        FakeCall retry = send(KVGrpc.getRangeMethod(), SHORT_READ);
        endBarriers(/* hasLeader= */ true);
        assertThat(retry.end().isOk()).isTrue();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void chargeFollowsAReadFromTheBarrierToThePool(boolean isOfGateway) {
        becomeKeyspace();
        RangeRequest range = LONG_READ.toBuilder().setRangeEnd(NO_END).build();
        (isOfGateway
                        ? around.call(KVGrpc.getRangeMethod(), headers, range)
                        : send(KVGrpc.getRangeMethod(), range))
                .cancel();
        endBarriers(/* hasLeader= */ true);
        assertThat(pool).hasSize(1);
        assertThat(memory.chargedBytes(Use.REQUESTS)).isGreaterThan(LONG_KEY.size());
        runPool();
        assertNothingIsCharged();
    }

    @Test
    void poolThatRefusesATaskKeepsNoCharge() {
        becomeKeyspace();
        send(KVGrpc.getRangeMethod(), LONG_READ.toBuilder().setRangeEnd(NO_END).build()).cancel();
        isPoolStopped = true;
        endBarriers(/* hasLeader= */ true);
        assertNothingIsCharged();
    }

    @Test
    void loginIsChargedWhileItWaits() {
        becomeKeyspace();
        FakeCall call =
                send(
                        AuthGrpc.getAuthenticateMethod(),
                        AuthenticateRequest.newBuilder().setPasswordBytes(LONG_KEY).build());
        runPool();
        call.cancel();
        assertThat(memory.chargedBytes(Use.REQUESTS)).isGreaterThan(LONG_KEY.size());
        endBarriers(/* hasLeader= */ true);
        assertThat(call.end().getCode()).isEqualTo(Status.Code.CANCELLED);
        assertNothingIsCharged();
    }

    @Test
    void electionCallCountsAsOpenWhileItsOwnReadWaits() {
        becomeKeyspace();
        FakeCall call =
                send(
                        ElectionGrpc.getLeaderMethod(),
                        LeaderRequest.newBuilder().setName(SHORT_READ.getKey()).build());
        around.member.catchUp = call::cancel;
        runPool();
        assertThat(around.member.late).hasSize(1);
        assertThat(calls.usedBytes()).isPositive();
        endBarriers(/* hasLeader= */ true);
        runPool();
        assertNothingIsCharged();
    }

    @Test
    void watchRequestIsChargedWhileItWaitsForThePool() {
        becomeKeyspace();
        WatchCreateRequest.Builder create = WatchCreateRequest.newBuilder().setKey(LONG_KEY);
        send(WatchGrpc.getWatchMethod(), WatchRequest.newBuilder().setCreateRequest(create).build())
                .cancel();
        assertThat(memory.chargedBytes(Use.REQUESTS)).isGreaterThan(LONG_KEY.size());
        runPool();
        assertNothingIsCharged();
    }

    /** A proposal that the old leader has lost stays until its timeout, beyond the election. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void proposalPaysForItsHeadersButIsNoOpenCall(boolean isPut) {
        becomeKeyspace();
        headers = Headers.of(List.of("padding", "x".repeat(20_000)));
        FakeCall call =
                isPut
                        ? send(
                                KVGrpc.getPutMethod(),
                                PutRequest.newBuilder().setKey(SHORT_READ.getKey()).build())
                        : send(
                                LeaseGrpc.getLeaseGrantMethod(),
                                LeaseGrantRequest.newBuilder().setID(1).setTTL(5).build());
        runPool();
        call.cancel();
        assertThat(calls.usedBytes()).isZero();
        assertThat(memory.chargedBytes(Use.WRITES)).isGreaterThan(20_000);
        around.member.proposals.forEach(proposal -> proposal.failed(timeout));
        assertNothingIsCharged();
    }

    @Test
    void mainStoreBesideKeyspacesRefusesUnfinishedMessagesBeyondItsBudget() {
        shareTheProcess();
        assertThat(beginWatchRequest().hasEnded()).isFalse();
        assertThat(beginWatchRequest().end().getCode()).isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
    }

    private FakeCall beginWatchRequest() {
        FakeCall call = new FakeCall(WatchGrpc.getWatchMethod());
        call.listener = around.handler(call.method()).start(call);
        var _ = call.listener.onLengthAnnounced(400_000, () -> 0);
        call.listener.onBytesArrived(399_999);
        return call;
    }
}
