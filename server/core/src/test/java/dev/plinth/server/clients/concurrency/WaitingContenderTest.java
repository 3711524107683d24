package dev.plinth.server.clients.concurrency;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import com.google.protobuf.UnsafeByteOperations;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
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
import dev.plinth.server.clients.call.SingleRequest;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.encoding.RequestDecoder;
import dev.plinth.server.clients.local.LocalServices;
import dev.plinth.server.clients.policy.CallQuota;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.rpc.ServedMethod;
import dev.plinth.server.testing.QuietLog;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.List;
import org.junit.jupiter.api.Test;

/** A contender that waits is charged for its request, so it must not keep values of the store. */
final class WaitingContenderTest {
    private static final ByteString NAME = ByteString.copyFromUtf8("door");

    /** So large that one copy stands out from all else on the heap. */
    private static final int VALUE_BYTES = 32 << 20;

    private long waitingBytes;

    private static long liveBytes() {
        System.gc();
        return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
    }

    /** The second range is first that of the leader, and later that of the contender itself. */
    private static void respond(TxnRequest request, SingleRequest call) {
        TxnResponse.Builder response = TxnResponse.newBuilder().setSucceeded(true);
        response.getHeaderBuilder().setRevision(9);
        response.addResponsesBuilder().getResponseRangeBuilder().addKvsBuilder().setKey(NAME);
        response.addResponsesBuilder()
                .getResponseRangeBuilder()
                .addKvsBuilder()
                .setValue(UnsafeByteOperations.unsafeWrap(new byte[VALUE_BYTES]));
        call.call().respond(EncodedResponse.of(response.build()));
    }

    private static void respondWithLeader(RangeRequest request, SingleRequest call) {
        RangeResponse.Builder response = RangeResponse.newBuilder();
        response.addKvsBuilder()
                .setKey(NAME)
                .setValue(UnsafeByteOperations.unsafeWrap(new byte[VALUE_BYTES]));
        call.call().respond(EncodedResponse.of(response.build()));
    }

    @SuppressWarnings("NullAway") // no deadline needs a timer
    private long keptBytes(MethodDescriptor<?, ?> method, MessageLite request) {
        MemoryBudget memory = MemoryBudget.unbounded();
        ServedMethod txn =
                new ServedMethod(
                        KVGrpc.getTxnMethod(),
                        new SimpleHandler<>(
                                memory,
                                QuietLog.create(),
                                null,
                                RequestDecoder.of(KVGrpc.getTxnMethod()),
                                WaitingContenderTest::respond));
        ServedMethod range =
                new ServedMethod(
                        KVGrpc.getRangeMethod(),
                        new SimpleHandler<>(
                                memory,
                                QuietLog.create(),
                                null,
                                RequestDecoder.of(KVGrpc.getRangeMethod()),
                                WaitingContenderTest::respondWithLeader));
        Call.Handler refusing =
                call -> {
                    call.close(Status.UNAVAILABLE);
                    return Call.Listener.NONE;
                };
        ServedMethod watch =
                new ServedMethod(
                        WatchGrpc.getWatchMethod(),
                        call -> {
                            waitingBytes = liveBytes();
                            return refusing.start(call);
                        });
        ServedMethod delete = new ServedMethod(KVGrpc.getDeleteRangeMethod(), refusing);
        LocalServices own = new LocalServices(table(List.of(txn, range, watch, delete)), null);
        MethodTable served =
                table(
                        new ConcurrencyServices(
                                        own,
                                        Runnable::run,
                                        memory,
                                        CallQuota.UNLIMITED,
                                        QuietLog.create())
                                .methods());
        long before = liveBytes();
        new FakeCall(method).start(served.find(method).handler(), request.toByteArray());
        assertThat(waitingBytes).isPositive();
        return waitingBytes - before;
    }

    private static MethodTable table(List<ServedMethod> methods) {
        return new MethodTable(methods, _ -> Meter.NONE, 1 << 20);
    }

    @Test
    void campaignKeepsNoValue() {
        CampaignRequest request = CampaignRequest.newBuilder().setName(NAME).setLease(7).build();
        assertThat(keptBytes(ElectionGrpc.getCampaignMethod(), request))
                .isLessThan(VALUE_BYTES / 2);
    }

    @Test
    void observerKeepsNoValue() {
        LeaderRequest request = LeaderRequest.newBuilder().setName(NAME).build();
        assertThat(keptBytes(ElectionGrpc.getObserveMethod(), request)).isLessThan(VALUE_BYTES / 2);
    }

    @Test
    void lockKeepsNoValue() {
        LockRequest request = LockRequest.newBuilder().setName(NAME).setLease(7).build();
        assertThat(keptBytes(LockGrpc.getLockMethod(), request)).isLessThan(VALUE_BYTES / 2);
    }
}
