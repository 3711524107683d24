package dev.plinth.server.clients.api;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.Barrier;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.QuietLog;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Calls with a token that this member learns of only later. The apply loop then continues them, and
 * an exception there would end the process.
 */
final class LateTokenTest {
    private final MemoryBudget memory = new MemoryBudget(1 << 20);
    @TempDir private Path folder;
    private ServiceSurroundings around;
    private FakeMember member;
    private Headers headers;

    @BeforeEach
    void start() {
        around = new ServiceSurroundings(folder, memory, Runnable::run);
        around.enableAuth();
        headers = around.headersOf("root");
        member = around.member;
        member.isBehind = true;
    }

    @AfterEach
    void stop() {
        around.close();
    }

    private void applyTheRest() {
        assertThat(member.late).hasSize(1);
        member.late.forEach(Barrier::passed);
    }

    @Test
    void callThatFindsTheStoreClosedIsToldThatItHasStopped() {
        List<EtcdError> errors = new ArrayList<>();
        around.callers.identify(
                new FakeCall(KVGrpc.getRangeMethod(), headers),
                _ -> {
                    throw new DatabaseException.NotOpen();
                },
                reason -> errors.add(reason.error()));
        applyTheRest();
        assertThat(errors).containsExactly(EtcdError.STOPPED);
    }

    @Test
    void readOfAFutureRevisionIsRefused() throws Exception {
        FakeCall call =
                around.call(
                        KVGrpc.getRangeMethod(),
                        headers,
                        RangeRequest.newBuilder()
                                .setKey(ByteString.copyFromUtf8("k"))
                                .setSerializable(true)
                                .setRevision(100)
                                .build());
        assertThat(call.hasEnded()).isFalse();
        applyTheRest();
        assertThat(call.end().getDescription())
                .isEqualTo("etcdserver: mvcc: required revision is a future revision");
    }

    @Test
    void unexpectedFaultIsReported() {
        List<String> refusals = new ArrayList<>();
        around.callers.identify(
                new FakeCall(KVGrpc.getRangeMethod(), headers),
                _ -> {
                    throw new IllegalStateException("damaged page");
                },
                reason -> refusals.add(ErrorMapping.text(reason)));
        applyTheRest();
        assertThat(refusals).containsExactly("damaged page");
    }

    /** Opens a stream and requests a watch on it. */
    private FakeCall watch() {
        FakeCall call = new FakeCall(WatchGrpc.getWatchMethod(), headers);
        call.start(
                new WatchHandler(
                        around.context, new LeaderWatch(member, QuietLog.create()), around.callers),
                WatchRequest.newBuilder()
                        .setCreateRequest(
                                WatchCreateRequest.newBuilder()
                                        .setKey(ByteString.copyFromUtf8("k"))
                                        .setProgressNotify(true))
                        .build()
                        .toByteArray());
        return call;
    }

    @Test
    void refusedWatchIsAnsweredBeforeTheNextRequestIsRead() {
        FakeCall call = watch();
        assertThat(call.requests).isEqualTo(1);
        assertThat(member.late).hasSize(1);
        member.late.forEach(late -> late.failed(RefusedException.of(EtcdError.TIMEOUT)));
        assertThat(call.sent).isEqualTo(1);
        assertThat(call.requests).isEqualTo(2);
    }

    @Test
    void watchOfAClientThatHasLeftIsNotCreated() {
        watch().cancel();
        applyTheRest();
        assertThat(memory.chargedBytes(Use.WATCHES)).isZero();
        assertThat(around.timer.shutdownNow()).as("progress notifications").isEmpty();
    }
}
