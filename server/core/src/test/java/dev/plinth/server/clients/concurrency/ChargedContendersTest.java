package dev.plinth.server.clients.concurrency;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.DeleteRangeResponse;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.v3electionpb.CampaignRequest;
import dev.plinth.api.v3electionpb.ElectionGrpc;
import dev.plinth.api.v3electionpb.LeaderRequest;
import dev.plinth.api.v3lockpb.LockGrpc;
import dev.plinth.api.v3lockpb.LockRequest;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.call.SimpleHandler;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.encoding.RequestDecoder;
import dev.plinth.server.clients.local.LocalServices;
import dev.plinth.server.clients.policy.LimitedCalls;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.rpc.ServedMethod;
import dev.plinth.server.testing.QuietLog;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Locks and elections in a keyspace, which pays for what they keep. */
final class ChargedContendersTest {
    private static final ByteString NAME = ByteString.copyFromUtf8("door");
    private static final int VALUE_BYTES = 100 << 10;
    private static final int ROOM_BYTES = 1 << 20;

    private final MemoryBudget memory = MemoryBudget.unbounded();
    private final LimitedCalls calls = new LimitedCalls(ROOM_BYTES);
    private final List<Long> charges = new ArrayList<>();
    private boolean isKeyNew = true;
    private boolean isWithdrawn;

    private static RangeResponse leader() {
        RangeResponse.Builder response = RangeResponse.newBuilder();
        response.addKvsBuilder().setKey(NAME).setValue(ByteString.copyFrom(new byte[VALUE_BYTES]));
        return response.build();
    }

    /** There is always a contender ahead, whose key is too long for the keyspace's room. */
    private TxnResponse txn(TxnRequest request) {
        isWithdrawn |= request.getSuccess(0).hasRequestDeleteRange();
        boolean enters = request.getSuccess(0).hasRequestPut();
        TxnResponse.Builder response = TxnResponse.newBuilder().setSucceeded(isKeyNew || !enters);
        response.getHeaderBuilder().setRevision(9);
        response.addResponsesBuilder()
                .getResponseRangeBuilder()
                .addKvsBuilder()
                .setKey(ByteString.copyFrom(new byte[ROOM_BYTES]));
        response.addResponsesBuilder().setResponseRange(leader());
        return response.build();
    }

    private DeleteRangeResponse delete() {
        isWithdrawn = true;
        return DeleteRangeResponse.getDefaultInstance();
    }

    private Call.Listener watch(Call call) {
        charges.add(calls.usedBytes());
        call.close(Status.UNAVAILABLE);
        return Call.Listener.NONE;
    }

    private <Q extends Message> ServedMethod served(
            MethodDescriptor<Q, ?> method, Function<Q, Message> response) {
        return new ServedMethod(
                method,
                new SimpleHandler<>(
                        memory,
                        QuietLog.create(),
                        null,
                        RequestDecoder.of(method),
                        (request, call) ->
                                call.call().respond(EncodedResponse.of(response.apply(request)))));
    }

    private static MethodTable table(List<ServedMethod> methods) {
        return new MethodTable(methods, _ -> Meter.NONE, 4 * ROOM_BYTES);
    }

    @SuppressWarnings("NullAway") // no deadline needs a timer
    private FakeCall call(MethodDescriptor<?, ?> method, Message request) {
        List<ServedMethod> methods =
                List.of(
                        served(KVGrpc.getRangeMethod(), _ -> leader()),
                        served(KVGrpc.getTxnMethod(), this::txn),
                        served(KVGrpc.getDeleteRangeMethod(), _ -> delete()),
                        new ServedMethod(WatchGrpc.getWatchMethod(), this::watch));
        LocalServices own = new LocalServices(table(methods), null);
        var services =
                new ConcurrencyServices(own, Runnable::run, memory, calls, QuietLog.create());
        FakeCall call = new FakeCall(method);
        call.receiver = _ -> charges.add(calls.usedBytes());
        call.start(table(services.methods()).find(method).handler(), request.toByteArray());
        return call;
    }

    @Test
    void observerPaysForAValueOnlyUntilItIsSent() {
        call(ElectionGrpc.getObserveMethod(), LeaderRequest.newBuilder().setName(NAME).build());

        assertThat(charges).hasSize(2);
        assertThat(charges.getFirst()).isGreaterThan(VALUE_BYTES);
        assertThat(charges.getLast()).isZero();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void refusedCampaignWithdrawsOnlyAKeyThatItHasCreated(boolean isNew) {
        isKeyNew = isNew;
        CampaignRequest request = CampaignRequest.newBuilder().setName(NAME).setLease(7).build();

        assertThat(call(ElectionGrpc.getCampaignMethod(), request).end().getDescription())
                .contains("memory budget exceeded");
        assertThat(isWithdrawn).isEqualTo(isNew);
    }

    @Test
    void refusedLockWithdrawsItsKey() {
        LockRequest request = LockRequest.newBuilder().setName(NAME).setLease(7).build();

        assertThat(call(LockGrpc.getLockMethod(), request).end().getDescription())
                .contains("memory budget exceeded");
        assertThat(isWithdrawn).isTrue();
    }
}
