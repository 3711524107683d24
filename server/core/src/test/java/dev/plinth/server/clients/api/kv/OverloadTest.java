package dev.plinth.server.clients.api.kv;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseRevokeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.fair.LoadShedder;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.MethodDescriptor;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Which calls the services refuse once the {@link LoadShedder} is armed. */
final class OverloadTest {
    private static final ByteString KEY = ByteString.copyFromUtf8("key");
    private static final PutRequest PUT = PutRequest.newBuilder().setKey(KEY).build();
    private static final RangeRequest GET = RangeRequest.newBuilder().setKey(KEY).build();
    private static final String REFUSAL = "etcdserver: too many requests";

    private final Client heavy = Client.local(FakeCall.ORIGIN, null);
    private ServiceSurroundings around;
    private long nowNanos;

    private ServiceSurroundings newStore(Path folder) {
        var store = new ServiceSurroundings(folder, MemoryBudget.unbounded(), Runnable::run);
        store.clock = () -> nowNanos;
        store.callClock = () -> nowNanos;
        return store;
    }

    @BeforeEach
    void start(@TempDir Path folder) {
        around = newStore(folder);
    }

    @AfterEach
    void stop() {
        around.close();
    }

    private FakeCall send(MethodDescriptor<?, ?> method, MessageLite request) {
        return around.start(new FakeCall(method, Headers.NONE, heavy), request.toByteArray());
    }

    private List<FakeCall> sendPuts(int count) {
        List<FakeCall> calls = new ArrayList<>();
        while (calls.size() < count) {
            calls.add(send(KVGrpc.getPutMethod(), PUT));
        }
        return calls;
    }

    /** Lets callers give up while entries are applied, and leaves a queue of writes. */
    private void overload() {
        for (long end = LoadShedder.ARMING_NANOS + SECONDS.toNanos(1); nowNanos < end; ) {
            List<FakeCall> calls = sendPuts(20);
            nowNanos += MILLISECONDS.toNanos(500);
            around.member.appliedIndex = nowNanos;
            calls.forEach(FakeCall::cancel);
        }
        assertThat(sendPuts(LoadShedder.WAITING_MIN)).noneMatch(FakeCall::hasEnded);
    }

    private static TxnRequest txnThatPuts(String key) {
        PutRequest.Builder put = PutRequest.newBuilder().setKey(ByteString.copyFromUtf8(key));
        return TxnRequest.newBuilder()
                .addSuccess(RequestOp.newBuilder().setRequestPut(put))
                .build();
    }

    @Test
    void writesAreRefusedBeforeTheLog() {
        overload();
        around.member.proposals.clear();
        for (var method : List.of(KVGrpc.getPutMethod(), KVGrpc.getDeleteRangeMethod())) {
            FakeCall call = new FakeCall(method, Headers.NONE, heavy);
            assertThat(around.handler(method).start(call)).isSameAs(Call.Listener.NONE);
            assertThat(call.end().getDescription()).isEqualTo(REFUSAL);
        }
        assertThat(send(KVGrpc.getTxnMethod(), txnThatPuts("key")).end().getDescription())
                .isEqualTo(REFUSAL);
        assertThat(around.member.proposals).isEmpty();
        assertThat(around.metrics.counter("plinth_overload_refusals_total", "").value())
                .isEqualTo(3);
    }

    @Test
    void readsRenewalsRevocationsAndCompactionsGetThrough() {
        overload();
        around.member.proposals.clear();
        TxnRequest read =
                TxnRequest.newBuilder()
                        .addSuccess(RequestOp.newBuilder().setRequestRange(GET))
                        .build();
        assertThat(send(KVGrpc.getRangeMethod(), GET).end().isOk()).isTrue();
        assertThat(send(KVGrpc.getTxnMethod(), read).end().isOk()).isTrue();
        var renewal = LeaseKeepAliveRequest.newBuilder().setID(1).build();
        assertThat(send(LeaseGrpc.getLeaseKeepAliveMethod(), renewal).sent).isOne();
        send(LeaseGrpc.getLeaseRevokeMethod(), LeaseRevokeRequest.newBuilder().setID(1).build());
        send(KVGrpc.getTxnMethod(), txnThatPuts("compact_rev_key"));
        send(KVGrpc.getCompactMethod(), CompactionRequest.newBuilder().setRevision(1).build());
        assertThat(around.member.proposals).hasSize(3);
    }

    @Test
    void otherConnectionsAndOtherKeyspacesAreNotRefused(@TempDir Path folder) {
        overload();
        assertThat(around.call(KVGrpc.getPutMethod(), Headers.NONE, PUT).hasEnded()).isFalse();
        try (ServiceSurroundings other = newStore(folder)) {
            for (int i = 0; i < 100; i++) {
                other.start(
                        new FakeCall(KVGrpc.getPutMethod(), Headers.NONE, heavy),
                        PUT.toByteArray());
            }
            assertThat(other.member.proposals).hasSize(100);
        }
    }

    @Test
    void writeStopsCountingOnceHoweverItEnds() {
        List<FakeCall> calls = sendPuts(3);
        FakeCall deletion =
                send(
                        KVGrpc.getDeleteRangeMethod(),
                        DeleteRangeRequest.newBuilder().setKey(KEY).build());
        assertThat(heavy.waitingWrites()).hasValue(4);
        around.applyEntry(around.member.proposals.get(0));
        around.member.proposals.get(1).failed(RefusedException.of(EtcdError.TIMEOUT));
        calls.get(2).cancel();
        assertThat(heavy.waitingWrites()).hasValue(1);
        around.member.proposals.get(2).failed(RefusedException.of(EtcdError.TIMEOUT));
        calls.forEach(call -> call.listener.onEnded());
        deletion.cancel();
        assertThat(heavy.waitingWrites()).hasValue(0);
    }
}
