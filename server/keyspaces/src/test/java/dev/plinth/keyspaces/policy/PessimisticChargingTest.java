package dev.plinth.keyspaces.policy;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.ReadView;
import dev.plinth.mvcc.WriteView;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.budget.Reservation;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.memory.StoreQuotas;
import dev.plinth.server.rpc.Headers;
import io.grpc.Status;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Small writes of a keyspace that need much memory when they are applied. */
final class PessimisticChargingTest {

    private static final int LARGE_BYTES = 1400 << 10;
    private static final String TOO_MUCH = "a call gets at most";

    private final MemoryBudget memory = new MemoryBudget(12 << 20);
    private ServiceSurroundings around;

    @BeforeEach
    void open(@TempDir Path folder) {
        around = new ServiceSurroundings(folder, memory, Runnable::run);
        Tenants.limit(around);
    }

    @AfterEach
    void close() {
        around.close();
    }

    private static ByteString key(int i) {
        return ByteString.copyFromUtf8("k" + i);
    }

    private void store(int keys, int valueBytes) {
        try (WriteView write = around.store.write()) {
            for (int i = 0; i < keys; i++) {
                write.put(key(i).toByteArray(), new byte[valueBytes], 0);
            }
            write.end();
        }
    }

    private static PutRequest keep(int i) {
        return PutRequest.newBuilder().setKey(key(i)).setIgnoreValue(true).build();
    }

    private static TxnRequest.Builder keepAll(int keys) {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (int i = 0; i < keys; i++) {
            txn.addSuccess(RequestOp.newBuilder().setRequestPut(keep(i)));
        }
        return txn;
    }

    private static RequestOp put(String key, int valueBytes) {
        return RequestOp.newBuilder()
                .setRequestPut(
                        PutRequest.newBuilder()
                                .setKey(ByteString.copyFromUtf8(key))
                                .setValue(ByteString.copyFrom(new byte[valueBytes])))
                .build();
    }

    private static RangeRequest.Builder range(String key, String end) {
        return RangeRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .setRangeEnd(ByteString.copyFromUtf8(end));
    }

    private static RequestOp nested(TxnRequest.Builder txn) {
        return RequestOp.newBuilder().setRequestTxn(txn).build();
    }

    private FakeCall call(TxnRequest.Builder txn) {
        return around.call(KVGrpc.getTxnMethod(), Headers.NONE, txn.build());
    }

    /** Kubernetes' update of an object, with a compare that fails. */
    private static TxnRequest.Builder outdatedUpdate() {
        return TxnRequest.newBuilder()
                .addCompare(
                        Compare.newBuilder()
                                .setKey(key(0))
                                .setTarget(Compare.CompareTarget.MOD)
                                .setModRevision(1))
                .addSuccess(put("k0", 1))
                .addFailure(RequestOp.newBuilder().setRequestRange(range("k0", "")));
    }

    private void applyProposal() {
        around.applyEntry(around.member.proposals.getFirst());
    }

    private long count(String key, String end) {
        try (ReadView view = around.store.read()) {
            return view.range(RangeQuery.count(key.getBytes(UTF_8), end.getBytes(UTF_8), 0))
                    .count();
        }
    }

    @Test
    void keyspaceRefusesKeptValuesThatCouldGrowBeyondTheBudget() {
        store(30, 1);
        FakeCall call = call(TxnRequest.newBuilder().addSuccess(nested(keepAll(30))));

        assertThat(around.member.proposals).isEmpty();
        assertThat(call.end().getCode()).isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
        assertThat(call.end().getDescription()).contains("30 puts with ignore_value", "at most 4 ");
    }

    @Test
    void keyspaceKeepsAsManyValuesAsItsRefusalSaysWithoutABarrier() {
        store(4, LARGE_BYTES);
        around.member.catchUp = () -> fail("no barrier is needed");
        FakeCall call = call(keepAll(4));
        applyProposal();

        assertThat(call.end().isOk()).isTrue();
    }

    private static RequestOp delete(String end) {
        return RequestOp.newBuilder()
                .setRequestDeleteRange(
                        DeleteRangeRequest.newBuilder()
                                .setKey(key(0))
                                .setRangeEnd(ByteString.copyFromUtf8(end)))
                .build();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void keyspaceThatIsBehindCatchesUpBeforeItMeasuresARangeDelete(boolean isNested) {
        around.member.catchUp = () -> store(60_000, 1);
        RequestOp delete = delete("l");
        RequestOp inner = nested(TxnRequest.newBuilder().addSuccess(delete));
        FakeCall call =
                isNested
                        ? call(TxnRequest.newBuilder().addFailure(inner))
                        : around.call(
                                KVGrpc.getDeleteRangeMethod(),
                                Headers.NONE,
                                delete.getRequestDeleteRange());

        assertThat(around.member.proposals).isEmpty();
        assertThat(call.end().getDescription()).contains(TOO_MUCH);
    }

    @ParameterizedTest
    @CsvSource({"l, 1", "'', 0"})
    void onlyRangeDeletesWaitForABarrier(String end, int waits) {
        store(1, 1);
        AtomicInteger barriers = new AtomicInteger();
        around.member.catchUp = barriers::incrementAndGet;
        FakeCall call = call(TxnRequest.newBuilder().addSuccess(delete(end)));
        applyProposal();

        assertThat(barriers).hasValue(waits);
        assertThat(call.end().isOk()).isTrue();
        assertThat(count("k", "l")).isZero();
    }

    @Test
    void keyspaceKeepsOneValueWhileOtherStoresLeaveItLittle() {
        store(1, 1);
        memory.quotas().of(StoreQuotas.Kind.REQUESTS).setTotalSource(() -> 1 << 20);
        memory.quotas().of(StoreQuotas.Kind.UNRESERVED).setTotalSource(() -> 16 << 20);
        FakeCall call = around.call(KVGrpc.getPutMethod(), Headers.NONE, keep(0));
        applyProposal();

        assertThat(call.end().isOk()).isTrue();
    }

    @Test
    void responseInAKeyspaceDoesNotUseTheMemoryOfKeptValues() {
        store(1, 1);
        FakeCall call =
                call(
                        keepAll(1)
                                .addSuccess(
                                        0,
                                        RequestOp.newBuilder().setRequestRange(range("k0", ""))));
        long before = memory.chargedBytes(Use.READS);
        AtomicLong whileSending = new AtomicLong();
        call.receiver = _ -> whileSending.set(memory.chargedBytes(Use.READS));
        store(1, LARGE_BYTES);
        applyProposal();

        assertThat(whileSending.get() - before).isGreaterThan(LARGE_BYTES - 8192);
        assertThat(memory.chargedBytes(Use.READS))
                .as("until the client reads")
                .isBetween((long) LARGE_BYTES, LARGE_BYTES + 8192L);
    }

    @ParameterizedTest
    @ValueSource(ints = {200 << 10, LARGE_BYTES})
    void unreadResponsesThatHaveGrownStayNearTheBudgetOfAKeyspace(int valueBytes) {
        store(1, 1);
        List<FakeCall> calls = Stream.generate(() -> call(outdatedUpdate())).limit(100).toList();
        store(1, valueBytes);
        around.member.proposals.forEach(around::applyEntry);

        long unreadBytes = calls.stream().filter(call -> call.end().isOk()).count() * valueBytes;
        assertThat(unreadBytes).isBetween(memory.limitBytes() / 2, memory.limitBytes() * 5 / 4);

        calls.forEach(call -> call.listener.onEnded());
        assertThat(memory.chargedBytes(Use.READS)).isZero();
        assertThat(memory.quotas().of(StoreQuotas.Kind.UNRESERVED).usedBytes()).isZero();
    }

    @Test
    void failedUpdateReturnsAGrownValueWhileListsHoldAllMemory() {
        store(1, 1);
        FakeCall call = call(outdatedUpdate());
        try (Reservation lists = new Reservation(memory, Use.READS)) {
            assertThat(lists.tryAcquire(memory.callBytesMax())).isTrue();
            store(1, LARGE_BYTES);
            applyProposal();

            assertThat(call.end().isOk()).isTrue();
        }
    }
}
