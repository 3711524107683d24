package dev.plinth.server.clients.call;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.clients.activity.LazilyDecodedRequest;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.testing.CapturedLog;
import dev.plinth.server.testing.TestClock;
import dev.plinth.server.threads.CpuLimit;
import io.grpc.Status;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class SlowCallsTest {
    private static final long MILLI = 1_000_000L;

    private final CapturedLog log = new CapturedLog();
    private long now;
    private final SlowCalls calls =
            new SlowCalls(TestClock.ofNanos(() -> now), 300 * MILLI, new Metrics(), log.log());

    @Test
    void readHasSeparateSteps() {
        calls.trace(
                "etcdserverpb.KV/Range",
                RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8("k")).build(),
                Instant.EPOCH,
                new CallTimes(7, 7 + 20 * MILLI, 7 + 110 * MILLI),
                7 + 150 * MILLI,
                "the disk");
        assertThat(log.text())
                .contains("\"level\":\"info\"")
                .contains("\"msg\":\"trace[7] range\"")
                .contains("\"detail\":\"{key:\\\"k\\\"}\"")
                .contains("\"duration\":\"150ms\"")
                .contains("\"start\":\"1970-01-01T00:00:00Z\"")
                .contains("\"end\":\"1970-01-01T00:00:00.150Z\"")
                .contains(
                        "trace[7] 'agreement among raft nodes before linearized reading'  (duration:"
                                + " 20ms)")
                .contains("trace[7] 'range keys from index and store'  (duration: 90ms)")
                .contains("trace[7] 'send answer'  (duration: 40ms)")
                .contains("\"step_count\":3,\"breakdown\":\"the disk\"");
    }

    @Test
    void writeIsOneStepWithoutItsValue() {
        calls.trace(
                "etcdserverpb.KV/Put",
                PutRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8("k"))
                        .setValue(ByteString.copyFromUtf8("secret"))
                        .build(),
                Instant.EPOCH,
                new CallTimes(7, 0, 0),
                7 + 150 * MILLI,
                "the disk");
        assertThat(log.text())
                .contains("trace[7] put")
                .contains("'process raft request'  (duration: 150ms)")
                .contains("\"step_count\":1")
                .doesNotContain("secret");
    }

    @Test
    void proposedTransactionIsDecodedForItsTrace() {
        PutRequest.Builder put = PutRequest.newBuilder().setKey(ByteString.copyFromUtf8("k"));
        TxnRequest txn =
                TxnRequest.newBuilder()
                        .addSuccess(RequestOp.newBuilder().setRequestPut(put))
                        .build();
        now = 150 * MILLI;
        calls.record(
                new FakeCall(KVGrpc.getTxnMethod()),
                new LazilyDecodedRequest() {
                    @Override
                    public MessageLite message() {
                        return txn;
                    }

                    @Override
                    public int bytes() {
                        return txn.getSerializedSize();
                    }
                },
                null,
                Status.OK,
                0,
                0,
                0,
                0);
        assertThat(log.text()).contains("trace[0] transaction").contains("key:\\\"k\\\"");
    }

    @Test
    void overloadCausesOnlySomeTracesPerSecond() {
        FakeCall call = new FakeCall(KVGrpc.getPutMethod());
        for (int second = 1; second <= 2; second++) {
            for (int i = 0; i < 3 * SlowCalls.LINES_PER_SECOND_MAX; i++) {
                now = second * 1000L * MILLI + i * MILLI * 10 / 3;
                calls.record(call, null, null, Status.OK, 0, now - 150 * MILLI, 0, 0);
            }
            assertThat(log.text().lines()).hasSize(second * SlowCalls.LINES_PER_SECOND_MAX);
        }
    }

    @Test
    void batchOfSlowCallsCausesOnlyAFewLines() {
        FakeCall call = new FakeCall(KVGrpc.getPutMethod());
        now = 400 * MILLI;
        for (int i = 0; i < SlowCalls.LINES_PER_SECOND_MAX; i++) {
            calls.record(call, null, null, Status.OK, 0, 0, 0, 0);
        }
        assertThat(log.text().lines().filter(line -> line.contains("trace[0] put")).count())
                .isEqualTo(SlowCalls.BURST_LINES_MAX);
        assertThat(log.text().lines().filter(line -> line.contains("request stats")).count())
                .isEqualTo(SlowCalls.BURST_LINES_MAX);
    }

    @Test
    void manyStoresLogOnlyAFewCallsTogether() {
        SlowCalls.SharedLimit limit = new SlowCalls.SharedLimit();
        FakeCall call = new FakeCall(KVGrpc.getPutMethod());
        for (now = 1000 * MILLI; now < 2000 * MILLI; now += 10 * MILLI) {
            storeUnder(limit).record(call, null, null, Status.OK, 0, now - 150 * MILLI, 0, 0);
        }
        assertThat(log.text().lines()).hasSize(SlowCalls.SHARED_CALLS_PER_SECOND_MAX);
    }

    @Test
    void storeWithAFloodLeavesSharedLinesToOthers() {
        SlowCalls.SharedLimit limit = new SlowCalls.SharedLimit();
        SlowCalls flooded = storeUnder(limit);
        FakeCall put = new FakeCall(KVGrpc.getPutMethod());
        for (now = 1000 * MILLI; now < 1990 * MILLI; now += MILLI) {
            flooded.record(put, null, null, Status.OK, 0, now - 150 * MILLI, 0, 0);
        }
        assertThat(log.text().lines()).hasSize(SlowCalls.STORE_CALLS_PER_SECOND_MAX);

        FakeCall txn = new FakeCall(KVGrpc.getTxnMethod());
        storeUnder(limit).record(txn, null, null, Status.OK, 0, now - 150 * MILLI, 0, 0);
        assertThat(log.text()).contains("] transaction");
    }

    @Test
    void lessThanOneCoreLogsOnlyAFewCalls() {
        assertThat(tracesInOneSecond(new CpuLimit(1000), 300 * MILLI)).isEqualTo(50);
        assertThat(tracesInOneSecond(new CpuLimit(999), 300 * MILLI))
                .isEqualTo(SlowCalls.LOW_CPU_CALLS_PER_SECOND_MAX);
        assertThat(tracesInOneSecond(new CpuLimit(999), 10 * MILLI)).isEqualTo(50);
    }

    private long tracesInOneSecond(CpuLimit cpu, long thresholdNanos) {
        CapturedLog own = new CapturedLog();
        SlowCalls store =
                new SlowCalls(
                        TestClock.ofNanos(() -> now), thresholdNanos, new Metrics(), own.log());
        store.adaptTo(cpu);
        FakeCall put = new FakeCall(KVGrpc.getPutMethod());
        for (now = 1000 * MILLI; now < 2000 * MILLI; now += 20 * MILLI) {
            store.record(put, null, null, Status.OK, 0, now - 150 * MILLI, 0, 0);
        }
        return own.text().lines().filter(line -> line.contains("] put")).count();
    }

    private SlowCalls storeUnder(SlowCalls.SharedLimit limit) {
        SlowCalls store =
                new SlowCalls(TestClock.ofNanos(() -> now), 300 * MILLI, new Metrics(), log.log());
        limit.add(store);
        return store;
    }

    @Test
    void lowThresholdShowsAWholeBurst() {
        SlowCalls all = new SlowCalls(TestClock.ofNanos(() -> now), 1, new Metrics(), log.log());
        FakeCall call = new FakeCall(KVGrpc.getPutMethod());
        now = MILLI;
        for (int i = 0; i < 2 * SlowCalls.LINES_PER_SECOND_MAX; i++) {
            all.record(call, null, null, Status.OK, 0, 0, 0, 0);
        }
        assertThat(log.text().lines()).hasSize(SlowCalls.LINES_PER_SECOND_MAX);
    }

    @Test
    void callsThatWereHeldBackLeaveTheLinesToOthers() {
        FakeCall greedy = new FakeCall(KVGrpc.getPutMethod());
        for (now = 1000 * MILLI; now < 1999 * MILLI; now += MILLI) {
            calls.record(greedy, null, null, Status.OK, 140 * MILLI, now - 150 * MILLI, 0, 0);
        }
        assertThat(log.text().lines()).hasSize(SlowCalls.HELD_BACK_PER_SECOND_MAX);

        FakeCall polite = new FakeCall(KVGrpc.getTxnMethod());
        calls.record(polite, null, null, Status.OK, MILLI, now - 150 * MILLI, 0, 0);
        assertThat(log.text()).contains("] transaction");
    }

    @Test
    void linesHaveNoBreakdownWithoutARecord() {
        now = 400 * MILLI;
        calls.record(new FakeCall(KVGrpc.getPutMethod()), null, null, Status.OK, 0, 0, 0, 0);
        assertThat(log.text())
                .contains("trace[0] put", "request stats")
                .doesNotContain("breakdown");
    }

    @Test
    void callsWithoutKeysAreNotTraced() {
        calls.trace(
                "etcdserverpb.Auth/AuthStatus",
                null,
                Instant.EPOCH,
                new CallTimes(7, 0, 0),
                7 + 150 * MILLI,
                "the disk");
        assertThat(log.text()).isEmpty();
    }
}
