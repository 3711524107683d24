package dev.plinth.server.clients.concurrency;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.v3electionpb.CampaignRequest;
import dev.plinth.api.v3electionpb.ElectionGrpc;
import dev.plinth.api.v3lockpb.LockGrpc;
import dev.plinth.api.v3lockpb.LockRequest;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.call.SimpleHandler;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.encoding.RequestDecoder;
import dev.plinth.server.clients.local.LocalServices;
import dev.plinth.server.clients.policy.CallQuota;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.rpc.ServedMethod;
import dev.plinth.server.testing.QuietLog;
import io.grpc.Status;
import java.util.Iterator;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Locks and elections at a member that sends calls away. */
final class SentAwayContenderTest {
    private static final ByteString NAME = ByteString.copyFromUtf8("door");

    private static final Call.Handler SENDS_AWAY =
            call -> {
                call.close(EtcdError.SENT_AWAY.status());
                return Call.Listener.NONE;
            };

    /** Responds to the transaction that enters the queue, or to the one that checks the turn. */
    private static Call.Handler queue(boolean isOtherAhead) {
        TxnResponse.Builder response = TxnResponse.newBuilder().setSucceeded(true);
        response.getHeaderBuilder().setRevision(9);
        var predecessor = response.addResponsesBuilder().getResponseRangeBuilder();
        if (isOtherAhead) {
            predecessor.addKvsBuilder().setKey(NAME);
        }
        response.addResponsesBuilder().getResponseRangeBuilder().addKvsBuilder().setKey(NAME);
        return new SimpleHandler<>(
                MemoryBudget.unbounded(),
                QuietLog.create(),
                null,
                RequestDecoder.of(KVGrpc.getTxnMethod()),
                (_, call) -> call.call().respond(EncodedResponse.of(response.build())));
    }

    private static MethodTable table(List<ServedMethod> methods) {
        return new MethodTable(methods, _ -> Meter.NONE, 1 << 20);
    }

    /** The handlers serve the contender's transactions in order. All else is sent away. */
    @SuppressWarnings("NullAway") // no deadline needs a timer
    private static Status contend(boolean isLock, Call.Handler... transactions) {
        Iterator<Call.Handler> next = List.of(transactions).iterator();
        MethodTable keys =
                table(
                        List.of(
                                new ServedMethod(
                                        KVGrpc.getTxnMethod(), call -> next.next().start(call)),
                                new ServedMethod(WatchGrpc.getWatchMethod(), SENDS_AWAY),
                                new ServedMethod(KVGrpc.getDeleteRangeMethod(), SENDS_AWAY)));
        MethodTable services =
                table(
                        new ConcurrencyServices(
                                        new LocalServices(keys, null),
                                        Runnable::run,
                                        MemoryBudget.unbounded(),
                                        CallQuota.UNLIMITED,
                                        QuietLog.create())
                                .methods());
        FakeCall caller =
                new FakeCall(isLock ? LockGrpc.getLockMethod() : ElectionGrpc.getCampaignMethod());
        MessageLite request =
                isLock
                        ? LockRequest.newBuilder().setName(NAME).setLease(7).build()
                        : CampaignRequest.newBuilder().setName(NAME).setLease(7).build();
        caller.start(services.find(caller.method()).handler(), request.toByteArray());
        return caller.end();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void contenderWithoutAKeyGetsTheStatusThatClientsRepeat(boolean isLock) {
        Status end = contend(isLock, SENDS_AWAY);
        assertThat(end.getCode()).isEqualTo(Status.Code.UNAVAILABLE);
        assertThat(end.getDescription()).isEqualTo("there is no connection available");
    }

    /** The member could not delete the key, which would later have the lock without its client. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void contenderWithAKeyWaitsUntilTheMemberServesAgain(boolean isLock) {
        Call.Handler behind = queue(/* isOtherAhead= */ true);
        Call.Handler first = queue(/* isOtherAhead= */ false);
        assertThat(contend(isLock, behind, behind, SENDS_AWAY, first).getCode())
                .isEqualTo(Status.Code.OK);
    }
}
