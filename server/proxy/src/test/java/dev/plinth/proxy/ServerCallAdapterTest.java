package dev.plinth.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.DeleteRangeResponse;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.PutResponse;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.ResponseOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.FakeCall;
import io.grpc.MethodDescriptor;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.stub.ServerCalls;
import java.util.List;
import org.junit.jupiter.api.Test;

class ServerCallAdapterTest {
    private static final int BUDGET_BYTES = 64 << 10;
    private static final KeyValue TOO_LARGE =
            KeyValue.newBuilder().setValue(ByteString.copyFrom(new byte[2 * BUDGET_BYTES])).build();
    private static final RangeResponse RANGE = RangeResponse.newBuilder().addKvs(TOO_LARGE).build();
    private static final TxnResponse TXN =
            TxnResponse.newBuilder()
                    .addResponses(ResponseOp.newBuilder().setResponseRange(RANGE))
                    .build();

    private static <Q extends Message, A> Status endOf(
            MethodDescriptor<Q, A> method, Q request, A response) {
        ServerServiceDefinition service =
                ServerServiceDefinition.builder(KVGrpc.SERVICE_NAME)
                        .addMethod(
                                method,
                                ServerCalls.asyncUnaryCall((_, client) -> client.onNext(response)))
                        .build();
        FakeCall call = new FakeCall(method);
        call.start(
                ServerCallAdapter.methods(List.of(service), new MemoryBudget(BUDGET_BYTES))
                        .getFirst()
                        .handler(),
                request.toByteArray());
        return call.end();
    }

    private static Status endOfTxn(RequestOp.Builder operation) {
        return endOf(
                KVGrpc.getTxnMethod(), TxnRequest.newBuilder().addSuccess(operation).build(), TXN);
    }

    @Test
    void aReadWhoseResponseDoesNotFitMayBeRepeated() {
        RangeRequest range = RangeRequest.getDefaultInstance();
        assertThat(
                        List.of(
                                endOf(KVGrpc.getRangeMethod(), range, RANGE),
                                endOfTxn(RequestOp.newBuilder().setRequestRange(range))))
                .extracting(Status::getCode)
                .containsOnly(Status.Code.RESOURCE_EXHAUSTED);
    }

    @Test
    void aWriteWhoseResponseDoesNotFitSaysThatItWasApplied() {
        PutRequest put = PutRequest.getDefaultInstance();
        List<Status> ends =
                List.of(
                        endOf(
                                KVGrpc.getPutMethod(),
                                put,
                                PutResponse.newBuilder().setPrevKv(TOO_LARGE).build()),
                        endOf(
                                KVGrpc.getDeleteRangeMethod(),
                                DeleteRangeRequest.getDefaultInstance(),
                                DeleteRangeResponse.newBuilder().addPrevKvs(TOO_LARGE).build()),
                        endOfTxn(RequestOp.newBuilder().setRequestPut(put)));
        assertThat(ends).extracting(Status::getCode).containsOnly(Status.Code.INTERNAL);
        assertThat(ends)
                .extracting(Status::getDescription)
                .allSatisfy(text -> assertThat(text).contains("the request was applied"));
    }
}
