package dev.plinth.server.clients.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.mvcc.WriteView;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.key.KeyBytes;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.state.result.ApplyResult;
import io.grpc.Status;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A fault that nobody expects, such as a damaged page, must not leave the client waiting. */
final class UnexpectedFaultTest {
    private final MemoryBudget memory = new MemoryBudget(1 << 20);
    @TempDir private Path folder;
    private ServiceSurroundings around;

    @BeforeEach
    void start() {
        around = new ServiceSurroundings(folder, memory, Runnable::run);
    }

    @AfterEach
    void stop() {
        around.close();
    }

    @Test
    void endsAWatchStreamWithAnError() {
        FakeCall call =
                around.call(
                        WatchGrpc.getWatchMethod(),
                        Headers.NONE,
                        WatchRequest.newBuilder()
                                .setCreateRequest(
                                        WatchCreateRequest.newBuilder()
                                                .setKey(ByteString.copyFromUtf8("k")))
                                .build());
        assertThat(call.sent).isEqualTo(1);

        call.fault = new IllegalStateException("damaged page");
        try (WriteView view = around.store.write()) {
            view.put(new byte[] {'k'}, new byte[] {'v'}, 0);
            view.end();
        }
        assertThat(call.end().getCode()).isEqualTo(Status.Code.UNKNOWN);
        assertThat(call.end().getDescription()).isEqualTo("damaged page");
        assertThat(memory.chargedBytes(Use.WATCHES)).isZero();
        assertThat(around.metrics.gauge("etcd_debugging_mvcc_watch_stream_total", "").value())
                .isZero();
    }

    @Test
    void endsARangeOnTheThreadPoolWithAnError() throws Exception {
        // Creates the services, which read the clock too.
        var _ = around.handler(KVGrpc.getRangeMethod());
        around.clock =
                () -> {
                    throw new IllegalStateException("damaged page");
                };
        FakeCall call =
                around.call(
                        KVGrpc.getRangeMethod(),
                        Headers.NONE,
                        RangeRequest.newBuilder()
                                .setKey(KeyBytes.ZERO)
                                .setRangeEnd(KeyBytes.ZERO)
                                .setSerializable(true)
                                .build());
        assertThat(call.end().getCode()).isEqualTo(Status.Code.UNKNOWN);
        assertThat(call.end().getDescription()).isEqualTo("damaged page");
    }

    @Test
    void endsACompactionThatCannotBeCommittedWithAnError() {
        FakeCall call =
                around.call(
                        KVGrpc.getCompactMethod(),
                        Headers.NONE,
                        CompactionRequest.newBuilder().setRevision(1).setPhysical(true).build());
        // Without this bucket, the store cannot be written.
        byte[] alarms = SchemaBucket.ALARM.nameBytes();
        assertThatThrownBy(() ->
                        around.backend.rewriteRevisions(change -> change.deleteBucket(alarms)))
                .isInstanceOf(StoreCorruptedException.class);
        around.backend.beginMaintenance();
        around.backend.put(SchemaBucket.ALARM, new byte[1], new byte[1]);
        around.backend.endMaintenance();
        around.member
                .proposals
                .getFirst()
                .applied(new ApplyResult.Compacted(1, CompletableFuture.completedStage(null)));
        assertThat(call.end().getCode()).isEqualTo(Status.Code.UNKNOWN);
        around.backend.rewriteRevisions(change -> change.createBucket(alarms));
    }

    @Test
    void answerAboveTheLargestMessageIsRefusedLikeInEtcd() {
        int headerBytes = 10;
        FakeCall call = new FakeCall(KVGrpc.getRangeMethod());
        assertThat(call.unary().refuseIfTooLarge(1, Integer.MAX_VALUE - headerBytes)).isFalse();
        assertThat(call.hasEnded()).isFalse();
        assertThat(call.unary().refuseIfTooLarge(1, 3_000_000_000L)).isTrue();
        assertThat(call.end().getCode()).isEqualTo(Status.Code.RESOURCE_EXHAUSTED);
        assertThat(call.end().getDescription())
                .isEqualTo(
                        "grpc: trying to send message larger than max (3000000010 vs. 2147483647)");
    }
}
