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
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.StoreOptions;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.lease.LessorOptions;
import dev.plinth.pagestore.Database;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.TenantMemory;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.call.SimpleHandler;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.encoding.RequestDecoder;
import dev.plinth.server.clients.local.LocalServices;
import dev.plinth.server.memory.Allowance;
import dev.plinth.server.memory.MemoryShare;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.rpc.ServedMethod;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.Passwords;
import dev.plinth.server.state.auth.SimpleTokens;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import dev.plinth.walio.io.LinuxDisk;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Locks and elections in a keyspace, which pays for what they keep. */
final class ChargedContendersTest {
    private static final ByteString NAME = ByteString.copyFromUtf8("door");
    private static final int VALUE_BYTES = 100 << 10;
    private static final int ROOM_BYTES = 1 << 20;

    private final MemoryBudget memory = MemoryBudget.unbounded();
    private final MemoryShare share = new MemoryShare();
    private final Allowance calls = share.of(MemoryShare.Kind.CALLS).outOf(() -> ROOM_BYTES);
    private final List<Long> charges = new ArrayList<>();
    private Backend backend;
    private KeyValueStore store;
    private TenantMemory tenant;
    private boolean isKeyNew = true;
    private boolean isWithdrawn;

    @BeforeEach
    void open(@TempDir Path folder) {
        var options = Backend.databaseOptions().withInitialMapBytes(1 << 20).withPopulate(false);
        Database file = Database.openWithChecksums(new LinuxDisk(), folder.resolve("db"), options);
        backend = Backend.open(file, BackendOptions.DEFAULT);
        Lessor lessor = Lessor.recover(backend, LessorOptions.DEFAULT);
        store = KeyValueStore.open(backend, lessor, StoreOptions.DEFAULT);
        SecureRandom random = new SecureRandom();
        AuthStore auth =
                new AuthStore(
                        backend,
                        new SimpleTokens(Long.MAX_VALUE, TestClock.STOPPED, random),
                        new Passwords(4, random, Runnable::run));
        tenant = new TenantMemory(auth, new AlarmStore(backend), store.quotas(), share);
    }

    @AfterEach
    void close() {
        store.close();
        backend.close();
    }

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
                new ConcurrencyServices(own, Runnable::run, memory, tenant, QuietLog.create());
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
