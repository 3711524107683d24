package dev.plinth.server.clients.api.kv;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.sun.management.ThreadMXBean;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.ReadView;
import dev.plinth.mvcc.WriteView;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.fair.Costs;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.state.apply.CancellationCheck;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Status;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.HexFormat;
import java.util.Queue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Transactions that are short to send, and long to carry out. */
final class LongTransactionTest {
    private static final ByteString FROM = ByteString.copyFromUtf8("k");
    private static final ByteString END = ByteString.copyFromUtf8("l");

    private final Queue<Runnable> pool = new ArrayDeque<>();
    @TempDir private Path folder;
    private ServiceSurroundings around;

    @BeforeEach
    void open() {
        around = new ServiceSurroundings(folder, new MemoryBudget(64 << 20), pool::add);
    }

    @AfterEach
    void close() {
        var _ = Thread.interrupted();
        around.close();
    }

    private void store(int keys, byte[] value) {
        try (WriteView write = around.store.write()) {
            for (int i = 0; i < keys; i++) {
                write.put(("k" + i).getBytes(UTF_8), value, 0);
            }
            write.end();
        }
    }

    private static TxnRequest txn(String kind, int times, ByteString end) {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (int i = 0; i < times; i++) {
            switch (kind) {
                case "compare" -> txn.mergeFrom(ServiceSurroundings.allOlderThan(FROM, end, 9));
                case "range" ->
                        txn.addSuccessBuilder()
                                .setRequestRange(
                                        RangeRequest.newBuilder()
                                                .setKey(FROM)
                                                .setRangeEnd(end)
                                                .setMinModRevision(9));
                default ->
                        txn.addFailureBuilder()
                                .setRequestDeleteRange(
                                        DeleteRangeRequest.newBuilder()
                                                .setKey(FROM)
                                                .setRangeEnd(end));
            }
        }
        return txn.build();
    }

    private static TxnRequest.Builder nested(int times, TxnRequest inner) {
        RequestOp op = RequestOp.newBuilder().setRequestTxn(inner).build();
        return TxnRequest.newBuilder().addAllSuccess(Collections.nCopies(times, op));
    }

    private FakeCall call(TxnRequest txn) {
        return around.call(KVGrpc.getTxnMethod(), Headers.NONE, txn);
    }

    private void runPool() {
        while (!pool.isEmpty()) {
            pool.remove().run();
        }
    }

    /** A compare of an interval visits all its keys, and the check of quotas evaluates compares. */
    @ParameterizedTest
    @CsvSource({
        "z,  false, true,  true",
        "z,  true,  true,  true",
        "z,  false, false, true",
        "'', false, true,  false",
        "'', true,  true,  false",
    })
    void onlyComparesOfIntervalsLeaveTheEventLoopAndCostMore(
            String end, boolean isNested, boolean hasBudget, boolean isLong) {
        TxnRequest txn =
                TxnRequest.newBuilder()
                        .addCompare(
                                Compare.newBuilder()
                                        .setKey(FROM)
                                        .setRangeEnd(ByteString.copyFromUtf8(end)))
                        .addSuccess(
                                RequestOp.newBuilder()
                                        .setRequestPut(PutRequest.newBuilder().setKey(FROM)))
                        .build();
        if (isNested) {
            txn =
                    TxnRequest.newBuilder()
                            .addFailure(RequestOp.newBuilder().setRequestTxn(txn))
                            .build();
        }
        around.close();
        MemoryBudget memory = hasBudget ? new MemoryBudget(8 << 20) : MemoryBudget.unbounded();
        around = new ServiceSurroundings(folder, memory, pool::add);
        KvCall call = KvCallTest.kvCall(call(txn));

        assertThat(pool).hasSize(isLong ? 1 : 0);
        assertThat(call.writeCost() >= Costs.UNKNOWN).isEqualTo(isLong);
        runPool();
        assertThat(around.member.proposals).hasSize(1);
    }

    /** A read looks at the clock when it has passed all checks. */
    private void runPoolAndOnceReading(Runnable event) {
        around.clock =
                () -> {
                    around.clock = () -> 1;
                    event.run();
                    return 1;
                };
        runPool();
    }

    @ParameterizedTest
    @ValueSource(strings = {"compare", "range"})
    void readStopsWhenItsCallIsCancelled(String kind) {
        FakeCall call = call(txn(kind, 128, END));
        runPoolAndOnceReading(call::cancel);

        assertThat(call.end().getCode()).isEqualTo(Status.Code.CANCELLED);
    }

    @ParameterizedTest
    @ValueSource(strings = {"compare", "range"})
    void readStopsAtItsDeadline(String kind) {
        FakeCall call = call(txn(kind, 128, END));
        runPoolAndOnceReading(() -> call.nanosLeft = 0);

        assertThat(call.end().getCode()).isEqualTo(Status.Code.DEADLINE_EXCEEDED);
    }

    @ParameterizedTest
    @ValueSource(strings = {"compare", "range"})
    void readStopsWhenItsStoreInterruptsIt(String kind) {
        FakeCall call = call(txn(kind, 128, END));
        runPoolAndOnceReading(Thread.currentThread()::interrupt);

        assertThat(call.end().getDescription())
                .isEqualTo(EtcdError.STOPPED.status().getDescription());
    }

    @ParameterizedTest
    @CsvSource({"compare, 1", "range, 3"})
    void readCanStopBetweenRangesAndWithinACompare(String kind, int times) throws Exception {
        store(2500, new byte[1]);
        AtomicInteger chances = new AtomicInteger();
        try (ReadView view = around.store.read()) {
            TxnRequest txn = txn(kind, times, END);
            var _ = around.newTxnExecutor().readAsMessage(txn, view, chances::incrementAndGet);
        }

        assertThat(chances).hasValue(3);
    }

    @Test
    void estimateOfAWriteStopsAtItsDeadline() {
        FakeCall call = call(nested(8, txn("range", 64, END)).build());
        call.nanosLeft = 0;
        runPool();

        assertThat(around.member.proposals).isEmpty();
        assertThat(call.end().getCode()).isEqualTo(Status.Code.DEADLINE_EXCEEDED);
    }

    @Test
    void nestingAllowsAnyNumberOfIntervals() {
        var _ = call(nested(64, txn("compare", 64, END)).build());
        runPool();

        assertThat(around.member.proposals).hasSize(1);
    }

    private boolean allValuesAre(Compare.CompareResult result, byte[] operand)
            throws RefusedException {
        Compare.Builder compare =
                Compare.newBuilder()
                        .setKey(FROM)
                        .setRangeEnd(END)
                        .setTarget(Compare.CompareTarget.VALUE)
                        .setResult(result)
                        .setValue(ByteString.copyFrom(operand));
        try (ReadView view = around.store.read()) {
            TxnRequest txn = TxnRequest.newBuilder().addCompare(compare).build();
            return around.newTxnExecutor()
                    .readAsMessage(txn, view, CancellationCheck.NONE)
                    .getSucceeded();
        }
    }

    @ParameterizedTest
    @CsvSource({"1, 20000", "20000, 1"})
    void compareCopiesNoValueForEachKey(int storedBytes, int operandBytes) throws Exception {
        store(1100, new byte[storedBytes]);
        byte[] operand = new byte[operandBytes];
        // The first run loads classes.
        assertThat(allValuesAre(Compare.CompareResult.NOT_EQUAL, operand)).isTrue();
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        long before = threads.getCurrentThreadAllocatedBytes();
        var _ = allValuesAre(Compare.CompareResult.NOT_EQUAL, operand);

        assertThat(threads.getCurrentThreadAllocatedBytes() - before).isLessThan(2 << 20);
    }

    @ParameterizedTest
    @CsvSource({
        "'', '', EQUAL",
        "'', 00, LESS",
        "00, '', GREATER",
        "0180, 0180, EQUAL",
        "0180, 017f, GREATER",
        "017fff, 0180, LESS",
        "01, 0100, LESS",
        "0100, 01, GREATER",
    })
    void valuesAreOrderedAsUnsignedBytes(
            String stored, String operand, Compare.CompareResult result) throws Exception {
        store(2, HexFormat.of().parseHex(stored));

        assertThat(allValuesAre(result, HexFormat.of().parseHex(operand))).isTrue();
    }
}
