package dev.plinth.server.clients.concurrency;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.DeleteRangeResponse;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.ResponseOp;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.api.v3lockpb.LockGrpc;
import dev.plinth.api.v3lockpb.LockRequest;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.call.SimpleHandler;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.encoding.RequestDecoder;
import dev.plinth.server.clients.local.LocalServices;
import dev.plinth.server.clients.policy.CallQuota;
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

final class LockServiceTest {
    private final FakeCall caller = new FakeCall(LockGrpc.getLockMethod());
    private final List<String> deleted = new ArrayList<>();

    private static <Q extends Message> ServedMethod served(
            MethodDescriptor<Q, ?> method, Function<Q, Message> responses) {
        return new ServedMethod(
                method,
                new SimpleHandler<>(
                        MemoryBudget.unbounded(),
                        QuietLog.create(),
                        null,
                        RequestDecoder.of(method),
                        (request, call) ->
                                call.call().respond(EncodedResponse.of(responses.apply(request)))));
    }

    /** Nobody else wants the lock, but the caller leaves before it gets the response. */
    private Message enter() {
        caller.cancel();
        return TxnResponse.newBuilder()
                .setSucceeded(true)
                .addResponses(ResponseOp.getDefaultInstance())
                .addResponses(
                        ResponseOp.newBuilder()
                                .setResponseRange(RangeResponse.getDefaultInstance()))
                .build();
    }

    private Message delete(DeleteRangeRequest request) {
        deleted.add(request.getKey().toStringUtf8());
        return DeleteRangeResponse.getDefaultInstance();
    }

    /** Otherwise, all others would wait until the caller's lease ends. */
    @Test
    @SuppressWarnings("NullAway") // no deadline needs a timer
    void lockOfACallerThatHasLeftIsReleasedAtOnce() {
        MethodTable keys =
                new MethodTable(
                        List.of(
                                served(KVGrpc.getTxnMethod(), _ -> enter()),
                                served(KVGrpc.getDeleteRangeMethod(), this::delete)),
                        _ -> Meter.NONE,
                        1 << 20);
        MethodTable locks =
                new MethodTable(
                        new ConcurrencyServices(
                                        new LocalServices(keys, null),
                                        Runnable::run,
                                        MemoryBudget.unbounded(),
                                        CallQuota.UNLIMITED,
                                        QuietLog.create())
                                .methods(),
                        _ -> Meter.NONE,
                        1 << 20);
        caller.start(
                locks.find(caller.method()).handler(),
                LockRequest.newBuilder()
                        .setName(ByteString.copyFromUtf8("door"))
                        .setLease(7)
                        .build()
                        .toByteArray());
        assertThat(deleted).containsExactly("door/7");
        assertThat(caller.end().getCode()).isEqualTo(Status.Code.CANCELLED);
    }
}
