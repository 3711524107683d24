package dev.plinth.server.diagnostics;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;
import static org.assertj.core.api.Assertions.withinPercentage;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.StatusRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.usage.PrefixLevels;
import dev.plinth.server.clients.activity.ActiveWatcher;
import dev.plinth.server.clients.activity.CallObservers;
import dev.plinth.server.clients.activity.EndedCall;
import dev.plinth.server.clients.activity.LazilyDecodedRequest;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import io.grpc.Status;
import java.util.Random;
import org.junit.jupiter.api.Test;

class TrafficRecorderTest {
    private static final Origin SHOP = new Origin("10.0.0.1", 1, "shop");
    private static final Origin BANK = new Origin("10.0.0.2", 2, "bank");

    private final CallObservers observers = new CallObservers(_ -> "", QuietLog.create());
    private final Random random = new Random(1);
    private long now;

    private TrafficRecorder recorder(String prefix, int depth) {
        return new TrafficRecorder(
                observers,
                new PrefixLevels(prefix.getBytes(UTF_8), depth),
                "",
                TestClock.ofNanos(() -> now),
                random::nextInt);
    }

    private static PutRequest put(String key) {
        return PutRequest.newBuilder().setKey(ByteString.copyFromUtf8(key)).build();
    }

    /** A call that took 5 ns. */
    private EndedCall call(
            Origin origin, String user, MessageLite request, Status status, long sentBytes) {
        return new EndedCall(
                new FakeCall(KVGrpc.getPutMethod()),
                origin,
                user,
                request,
                now - 5,
                new EndedCall.Result(status, 0, sentBytes, null));
    }

    @Test
    void countsByUserOrCertificateAddressAndPrefix() {
        TrafficRecorder recorder = recorder("", 1);
        ActiveWatcher watcher = new ActiveWatcher(BANK, "", "/b/".getBytes(UTF_8));
        observers.addWatchStream(visitor -> visitor.accept(watcher));
        recorder.onCallEnded(call(SHOP, "eve\033", put("/a/1"), Status.OK, 10));
        recorder.onCallEnded(call(SHOP, "", put("/a/2"), Status.PERMISSION_DENIED, 0));
        recorder.onCallEnded(call(SHOP, "", StatusRequest.getDefaultInstance(), Status.OK, 20));
        recorder.onEventsSent(watcher, 1000);
        now += 2_000_000_000L;

        TrafficReport report = recorder.finish("m", 10);
        assertThat(report.seconds()).isEqualTo(2);
        assertThat(report.sampled()).isFalse();
        assertThat(report.total()).isEqualTo(new TrafficRow("", 3, 1, 12, 1030, 15, 1));
        assertThat(report.users())
                .containsExactly(
                        new TrafficRow("bank", 0, 0, 0, 1000, 0, 1),
                        new TrafficRow("shop", 2, 1, 6, 20, 10, 0),
                        new TrafficRow("eve\\x1b", 1, 0, 6, 10, 5, 0));
        assertThat(report.addresses())
                .extracting(TrafficRow::name)
                .containsExactly("10.0.0.1", "10.0.0.2");
        assertThat(report.prefixes())
                .extracting(TrafficRow::name, TrafficRow::calls)
                .containsExactly(tuple("/a/", 2L), tuple("/b/", 0L), tuple("", 1L));
        assertThat(report.plus(report).users().getFirst())
                .isEqualTo(new TrafficRow("bank", 0, 0, 0, 2000, 0, 2));
    }

    @Test
    void withAPrefixOnlyCallsForItsKeysCount() {
        TrafficRecorder recorder = recorder("/a/", 1);
        TxnRequest nested =
                TxnRequest.newBuilder()
                        .addFailure(RequestOp.newBuilder().setRequestPut(put("/a/x/1")))
                        .build();
        TxnRequest txn =
                TxnRequest.newBuilder()
                        .addCompare(Compare.newBuilder().setKey(ByteString.copyFromUtf8("/a/y/1")))
                        .addSuccess(RequestOp.newBuilder().setRequestPut(put("/b/1")))
                        .addSuccess(RequestOp.newBuilder().setRequestTxn(nested))
                        .build();
        recorder.onCallEnded(call(SHOP, "", txn, Status.OK, 0));
        recorder.onCallEnded(call(BANK, "", put("/b/1"), Status.OK, 0));
        recorder.onCallEnded(call(BANK, "", StatusRequest.getDefaultInstance(), Status.OK, 0));

        TrafficReport report = recorder.finish("m", 10);
        assertThat(report.users()).extracting(TrafficRow::name).containsExactly("shop");
        assertThat(report.prefixes()).extracting(TrafficRow::name).containsExactly("/a/x/");
    }

    @Test
    void aHighRateIsEstimatedFromFewCallsAndLargeCallsAreAllCounted() {
        TrafficRecorder recorder = recorder("", 1);
        int[] decoded = {0};
        PutRequest small = put("/small/1");
        LazilyDecodedRequest kept =
                new LazilyDecodedRequest() {
                    @Override
                    public MessageLite message() {
                        decoded[0]++;
                        return small;
                    }

                    @Override
                    public int bytes() {
                        return 100;
                    }
                };
        FakeCall call = new FakeCall(KVGrpc.getPutMethod());
        // 100,000 calls a second, for two seconds.
        for (int i = 0; i < 200_000; i++, now += 10_000) {
            recorder.onCallEnded(
                    new EndedCall(call, SHOP, "", kept, now - 5, EndedCall.Result.of(Status.OK)));
            if (i % 20_000 == 0) {
                recorder.onCallEnded(call(BANK, "", put("/large/1"), Status.OK, 1 << 20));
            }
        }
        TrafficReport report = recorder.finish("m", 10);
        assertThat(report.sampled()).isTrue();
        assertThat(decoded[0]).isLessThan(12_000);
        assertThat(report.prefixes().getLast().calls()).isCloseTo(200_000, withinPercentage(5));
        assertThat(report.prefixes().getFirst().calls()).isEqualTo(10);
    }

    @Test
    void aTableStaysSmallAndKeepsTheHogOfEachKind() {
        TrafficTable table = new TrafficTable();
        for (int i = 0; i < 10 * TrafficTable.ROWS_MAX; i++) {
            table.add("one of many " + i, new TrafficRow("", 1, 0, 0, 100, 100, 0));
            if (i % 100 == 0) {
                table.add("calls", new TrafficRow("", 1, 0, 0, 0, 0, 0));
                table.add("bytes", new TrafficRow("", 0, 0, 0, 100, 0, 0));
                table.add("time", new TrafficRow("", 0, 0, 0, 0, 100, 0));
                table.add("watchers", new TrafficRow("", 0, 0, 0, 0, 0, 1));
            }
            assertThat(table.size()).isLessThanOrEqualTo(TrafficTable.ROWS_MAX);
        }
        assertThat(table.largest(1, TrafficRow.NONE, name -> name))
                .containsExactlyInAnyOrder(
                        new TrafficRow("calls", 205, 0, 0, 0, 0, 0),
                        new TrafficRow("bytes", 0, 0, 0, 20_500, 0, 0),
                        new TrafficRow("time", 0, 0, 0, 0, 20_500, 0),
                        new TrafficRow("watchers", 0, 0, 0, 0, 0, 205));
    }
}
