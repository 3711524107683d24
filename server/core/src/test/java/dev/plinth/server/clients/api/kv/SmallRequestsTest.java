package dev.plinth.server.clients.api.kv;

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
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.state.apply.CancellationCheck;
import io.grpc.Status;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collections;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Small writes that need much memory when they are applied. */
final class SmallRequestsTest {
    private static final int VALUE_BYTES = 512 << 10;
    private static final int LARGE_BYTES = 1400 << 10;
    private static final String TOO_MUCH = "a call gets at most";

    private final MemoryBudget memory = new MemoryBudget(12 << 20);
    private ServiceSurroundings around;

    @BeforeEach
    void open(@TempDir Path folder) {
        around = new ServiceSurroundings(folder, memory, Runnable::run);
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

    private static TxnRequest.Builder repeated(int times, RangeRequest.Builder range) {
        RequestOp op = RequestOp.newBuilder().setRequestRange(range).build();
        return TxnRequest.newBuilder().addAllSuccess(Collections.nCopies(times, op));
    }

    private static RequestOp nested(TxnRequest.Builder txn) {
        return RequestOp.newBuilder().setRequestTxn(txn).build();
    }

    private FakeCall call(TxnRequest.Builder txn) {
        return around.call(KVGrpc.getTxnMethod(), Headers.NONE, txn.build());
    }

    private long afterPut(RangeRequest.Builder range) {
        TxnRequest txn = repeated(1, range).addSuccess(0, put("k0", VALUE_BYTES)).build();
        try (ReadView view = around.store.read()) {
            return new ResponseSizes(_ -> false, Long.MAX_VALUE)
                    .responseBytes(txn, view, CancellationCheck.NONE);
        }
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
    void keptValuesThatExceedTheBudgetAreNotProposed() {
        store(30, VALUE_BYTES);
        FakeCall call = call(TxnRequest.newBuilder().addSuccess(nested(keepAll(30))));

        assertThat(around.member.proposals).isEmpty();
        assertThat(call.end().getDescription()).contains(TOO_MUCH);
    }

    @Test
    void memberThatIsBehindCatchesUpBeforeItMeasuresManyKeptValues() {
        store(30, 1);
        around.member.catchUp = () -> store(30, VALUE_BYTES);
        FakeCall call = call(keepAll(30));

        assertThat(around.member.proposals).isEmpty();
        assertThat(call.end().getDescription()).contains(TOO_MUCH);
    }

    @Test
    void manySmallValuesCanBeKept() {
        store(128, 1000);
        FakeCall call = call(keepAll(128));
        applyProposal();

        assertThat(call.end().isOk()).isTrue();
    }

    @Test
    void singlePutIsChargedForItsKeptValue() {
        store(1, VALUE_BYTES);
        around.call(KVGrpc.getPutMethod(), Headers.NONE, keep(0));

        assertThat(memory.chargedBytes(Use.READS)).isGreaterThan(VALUE_BYTES);
    }

    @Test
    void getsOfTheOwnPutThatExceedTheBudgetAreNotProposed() {
        FakeCall call =
                call(
                        TxnRequest.newBuilder()
                                .addSuccess(put("k0", VALUE_BYTES))
                                .addSuccess(nested(repeated(64, range("k0", "")))));

        assertThat(around.member.proposals).isEmpty();
        assertThat(call.end().getDescription()).contains(TOO_MUCH);
    }

    @Test
    void ownPutCountsOnlyForRangesThatReturnItsValue() {
        assertThat(afterPut(range("k0", ""))).isGreaterThan(VALUE_BYTES);
        assertThat(afterPut(range("k0", "k1"))).isGreaterThan(VALUE_BYTES);
        assertThat(afterPut(range("a", "\0"))).isGreaterThan(VALUE_BYTES);
        assertThat(afterPut(range("k", ""))).isZero();
        assertThat(afterPut(range("a", "k0"))).isZero();
        assertThat(afterPut(range("z", "a"))).isZero();
        assertThat(afterPut(range("k0", "").setRevision(1))).isZero();
        assertThat(afterPut(range("k0", "").setCountOnly(true))).isZero();
        assertThat(afterPut(range("k0", "").setKeysOnly(true))).isBetween(1L, 1000L);
    }

    @Test
    void futureRevisionIsEstimatedLikeTheCurrentOne() {
        store(2, VALUE_BYTES);

        assertThat(afterPut(range("k1", "").setRevision(3))).isGreaterThan(VALUE_BYTES);
    }

    @Test
    void responseThatOutgrowsTheBudgetIsDroppedButTheWriteIsApplied() {
        FakeCall call = call(repeated(64, range("k0", "")).addSuccess(put("last", 1)));
        store(1, VALUE_BYTES);
        applyProposal();

        assertThat(call.end().getDescription()).contains("the request was applied at revision 3");
        assertThat(call.end().getCode()).isEqualTo(Status.Code.INTERNAL);
        assertThat(count("last", "m")).isEqualTo(1);
    }

    @Test
    void deleteWhosePairsOutgrowTheBudgetIsApplied() {
        var delete =
                DeleteRangeRequest.newBuilder()
                        .setKey(key(0))
                        .setRangeEnd(ByteString.copyFromUtf8("l"))
                        .setPrevKv(true);
        FakeCall call = around.call(KVGrpc.getDeleteRangeMethod(), Headers.NONE, delete.build());
        store(30, VALUE_BYTES);
        applyProposal();

        assertThat(call.end().getDescription()).contains("the request was applied at revision 3");
        assertThat(count("k", "l")).isZero();
    }

    @ParameterizedTest
    @CsvSource({"6, true", "40, false"})
    void keysThatAreAddedMeanwhileAreReturnedOnlyIfTheyFit(int keys, boolean isReturned) {
        FakeCall call =
                call(repeated(1, range("k", "l").setKeysOnly(true)).addSuccess(put("z", 1)));
        try (WriteView write = around.store.write()) {
            for (int i = 0; i < keys; i++) {
                write.put(Arrays.copyOf(key(i).toByteArray(), VALUE_BYTES), new byte[1], 0);
            }
            write.end();
        }
        applyProposal();

        assertThat(call.end().isOk()).isEqualTo(isReturned);
        assertThat(count("z", "zz")).isEqualTo(1);
    }

    @Test
    void readOfAFutureRevisionIsNotRefusedForItsSize() {
        store(30, VALUE_BYTES);
        RangeRequest.Builder sorted = range("k", "l").setSortOrder(RangeRequest.SortOrder.DESCEND);
        FakeCall call = call(repeated(1, sorted.setRevision(9)));

        assertThat(call.end().getDescription()).isEqualTo(EtcdError.FUTURE_REVISION.text());
    }

    @Test
    void responseThatOutgrowsItsEstimatePassesWaitingCalls() {
        store(1, VALUE_BYTES / 8);
        FakeCall call = call(repeated(12, range("k0", "")).addSuccess(put("last", 1)));
        try (Reservation other = new Reservation(memory, Use.READS);
                Reservation waiting = new Reservation(memory, Use.READS)) {
            other.await(1 << 20, () -> {}, _ -> {});
            waiting.await(memory.callBytesMax(), () -> {}, _ -> {});
            store(1, VALUE_BYTES);
            applyProposal();

            assertThat(memory.waitingCalls()).isEqualTo(1);
            assertThat(call.end().isOk()).isTrue();
        }
    }

    @Test
    void responseThatOutgrowsItsEstimateTakesFreeMemory() {
        FakeCall call = call(repeated(12, range("k0", "")).addSuccess(put("last", 1)));
        store(1, VALUE_BYTES);
        applyProposal();

        assertThat(call.end().isOk()).isTrue();
    }

    @Test
    void rangeDeleteWaitsForNoBarrier() {
        store(1, 1);
        around.member.catchUp = () -> fail("no barrier is needed");
        var delete =
                DeleteRangeRequest.newBuilder()
                        .setKey(key(0))
                        .setRangeEnd(ByteString.copyFromUtf8("l"));
        FakeCall call =
                call(
                        TxnRequest.newBuilder()
                                .addSuccess(RequestOp.newBuilder().setRequestDeleteRange(delete)));
        applyProposal();

        assertThat(call.end().isOk()).isTrue();
        assertThat(count("k", "l")).isZero();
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
