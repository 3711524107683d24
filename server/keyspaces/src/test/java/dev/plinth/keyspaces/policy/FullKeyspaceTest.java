package dev.plinth.keyspaces.policy;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.api.Services;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.memory.StoreQuotas;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A keyspace whose open calls have reached their limit, with the part for lease renewals. */
final class FullKeyspaceTest {
    /** An eighth of this holds five calls. */
    private static final long LIMIT_BYTES = 256 << 10;

    private static final int SPARE_CALLS = 5;

    @TempDir private Path folder;
    private ServiceSurroundings around;
    private MethodTable methods;

    @BeforeEach
    void fill() {
        around = new ServiceSurroundings(folder, new MemoryBudget(8 << 20), Runnable::run);
        Tenants.limit(around);
        around.context
                .memory()
                .quotas()
                .of(StoreQuotas.Kind.CALLS)
                .setTotalSource(() -> LIMIT_BYTES);
        methods =
                new MethodTable(
                        new Services(around.context, false).methods(_ -> Meter.NONE),
                        _ -> Meter.NONE,
                        Integer.MAX_VALUE);
        while (!open(LeaseGrpc.getLeaseKeepAliveMethod()).hasEnded()) {
            // These streams stay open.
        }
    }

    @AfterEach
    void stop() {
        around.close();
    }

    private Call.Handler handler(MethodDescriptor<?, ?> method) {
        return Objects.requireNonNull(methods.find(method)).handler();
    }

    private FakeCall open(MethodDescriptor<?, ?> method) {
        FakeCall call = new FakeCall(method);
        call.listener = handler(method).start(call);
        return call;
    }

    private FakeCall call(MethodDescriptor<?, ?> method, MessageLite request) {
        FakeCall call = new FakeCall(method, Headers.NONE);
        call.start(handler(method), request.toByteArray());
        return call;
    }

    private static RangeRequest range(String key) {
        return RangeRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .setSerializable(true)
                .build();
    }

    private FakeCall get(String key) {
        return call(KVGrpc.getRangeMethod(), range(key));
    }

    private FakeCall update(String name) {
        ByteString key = ByteString.copyFromUtf8(name);
        return call(
                KVGrpc.getTxnMethod(),
                TxnRequest.newBuilder()
                        .addCompare(Compare.newBuilder().setKey(key).setVersion(1))
                        .addSuccess(
                                RequestOp.newBuilder()
                                        .setRequestPut(PutRequest.newBuilder().setKey(key)))
                        .addFailure(RequestOp.newBuilder().setRequestRange(range(name)))
                        .build());
    }

    private FakeCall alarm(AlarmRequest.AlarmAction action) {
        return call(
                MaintenanceGrpc.getAlarmMethod(),
                AlarmRequest.newBuilder().setAction(action).build());
    }

    private static void assertRefused(FakeCall call) {
        assertThat(call.end().getCode()).isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
        assertThat(call.end().getDescription()).contains("open calls of this keyspace");
    }

    @Test
    void healthChecksAndCompactionsGetThrough() {
        assertThat(get("health").end()).isEqualTo(Status.OK);
        assertThat(get("/registry/health").end()).isEqualTo(Status.OK);
        assertThat(alarm(AlarmRequest.AlarmAction.GET).hasEnded()).isFalse();
        assertThat(update("compact_rev_key").hasEnded()).isFalse();
        var _ = call(KVGrpc.getCompactMethod(), CompactionRequest.getDefaultInstance());
        assertThat(around.member.proposals).hasSize(3);
    }

    @Test
    void otherRequestsOfTheSameMethodsAreRefused() {
        assertRefused(get("k"));
        assertRefused(get("k".repeat(300) + "/health"));
        assertRefused(update("k"));
        assertRefused(alarm(AlarmRequest.AlarmAction.ACTIVATE));
        FakeCall malformed = new FakeCall(KVGrpc.getTxnMethod());
        malformed.start(handler(KVGrpc.getTxnMethod()), new byte[] {10});
        assertRefused(malformed);
        assertThat(around.member.proposals).isEmpty();
    }

    @Test
    void longRequestIsRefusedBeforeItArrives() {
        FakeCall call = open(KVGrpc.getTxnMethod());
        assertThat(call.listener.onLengthAnnounced(1 << 20, () -> 0))
                .isEqualTo(Call.MemoryState.AWAITED);
        assertRefused(call);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void callsThatNeverCompleteTheirRequestGiveWay(boolean sendsMessage) {
        byte[] request = range("health").toByteArray();
        List<FakeCall> flood = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            flood.add(open(KVGrpc.getRangeMethod()));
            if (sendsMessage) {
                flood.getLast().listener.onMessage(request, 0, request.length);
            }
        }
        assertThat(flood).filteredOn(call -> !call.hasEnded()).hasSize(SPARE_CALLS);

        assertThat(get("health").end()).isEqualTo(Status.OK);
        assertRefused(flood.get(100 - SPARE_CALLS));
    }

    @Test
    void vitalCallsKeepTheirPlacesUntilTheyEnd() {
        List<FakeCall> running =
                Stream.generate(() -> update("compact_rev_key")).limit(SPARE_CALLS).toList();
        assertRefused(get("health"));
        assertThat(running).noneMatch(FakeCall::hasEnded);

        running.getFirst().cancel();
        assertThat(get("health").end()).isEqualTo(Status.OK);
    }
}
