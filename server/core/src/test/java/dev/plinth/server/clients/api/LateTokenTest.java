package dev.plinth.server.clients.api;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.clients.api.shared.LeaderMonitor;
import dev.plinth.server.clients.api.watch.WatchHandler;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.clients.policy.LimitedCalls;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.QuietLog;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.lang.ref.WeakReference;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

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
    private WeakReference<byte[]> lastRequest = new WeakReference<>(null);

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
        member.late.forEach(BarrierCallback::passed);
    }

    @Test
    void callThatFindsTheStoreClosedIsToldThatItHasStopped() {
        List<EtcdError> errors = new ArrayList<>();
        around.callers.identify(
                new FakeCall(KVGrpc.getRangeMethod(), headers).unary().permit(),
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
                new FakeCall(KVGrpc.getRangeMethod(), headers).unary().permit(),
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
                        around.context,
                        new LeaderMonitor(member, QuietLog.create()),
                        around.callers),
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

    /** After "invalid auth token", a client would log in again, or give up. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void blockedMemberSendsTheCallAwayAndDoesNotBlameItsToken(boolean isWatch) {
        FakeCall call = sendLongKey(isWatch);
        member.late.getFirst().failed(RefusedException.of(EtcdError.SENT_AWAY));
        assertThat(call.sent).isZero();
        assertThat(call.end().getCode()).isEqualTo(Status.Code.UNAVAILABLE);
        assertThat(call.end().getDescription()).isEqualTo("there is no connection available");
    }

    @Test
    void watchOfAClientThatHasLeftIsNotCreated() {
        watch().cancel();
        applyTheRest();
        assertThat(memory.chargedBytes(Use.WATCHES)).isZero();
        assertThat(around.timer.shutdownNow()).as("progress notifications").isEmpty();
    }

    private FakeCall open(MethodDescriptor<?, ?> method) {
        FakeCall call = new FakeCall(method, headers);
        call.listener = around.handler(method).start(call);
        return call;
    }

    /** The request announces only 200 bytes, like one that is compressed. */
    private FakeCall sendLongKey(boolean isWatch) {
        ByteString key = ByteString.copyFrom(new byte[100_000]);
        WatchCreateRequest.Builder create = WatchCreateRequest.newBuilder().setKey(key);
        MessageLite request =
                isWatch
                        ? WatchRequest.newBuilder().setCreateRequest(create).build()
                        : RangeRequest.newBuilder().setKey(key).build();
        FakeCall call = open(isWatch ? WatchGrpc.getWatchMethod() : KVGrpc.getRangeMethod());
        var _ = call.listener.onLengthAnnounced(200, null);
        call.listener.onBytesArrived(200);
        byte[] bytes = request.toByteArray();
        lastRequest = new WeakReference<>(bytes);
        call.listener.onMessage(bytes, 0, bytes.length);
        if (!call.hasEnded()) {
            call.listener.onHalfClose();
        }
        return call;
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void longRequestsThatWaitStayWithinTheBudgetOfAKeyspace(boolean isWatch) {
        around.usePolicy(new LimitedCalls(Integer.MAX_VALUE));
        List<FakeCall> calls = new ArrayList<>();
        for (int i = 0; i < 30; i++) {
            calls.add(sendLongKey(isWatch));
        }
        assertThat(member.late.size()).isBetween(3, 10);
        assertThat(calls.getLast().end().getCode()).isEqualTo(Status.Code.RESOURCE_EXHAUSTED);

        calls.forEach(FakeCall::cancel);
        assertThat(memory.chargedBytes(Use.REQUESTS)).isZero();
    }

    @Test
    void longWatchRequestIsChargedOnlyUntilItIsAnswered() {
        around.usePolicy(new LimitedCalls(Integer.MAX_VALUE));
        FakeCall call = sendLongKey(true);
        assertThat(memory.chargedBytes(Use.REQUESTS)).isGreaterThan(100_000);
        applyTheRest();
        assertThat(call.sent).isEqualTo(1);
        assertThat(memory.chargedBytes(Use.REQUESTS)).isZero();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void waitKeepsNothingOfACallThatHasEnded(boolean isWatch) {
        sendLongKey(isWatch).cancel();
        System.gc();
        assertThat(member.late).hasSize(1);
        assertThat(lastRequest.refersTo(null)).isTrue();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void unfinishedLongMessagesOnStreamsAreLimited(boolean isKeyspace) {
        if (isKeyspace) {
            around.usePolicy(new LimitedCalls(Integer.MAX_VALUE));
        }
        for (var method :
                List.of(
                        WatchGrpc.getWatchMethod(),
                        LeaseGrpc.getLeaseKeepAliveMethod(),
                        KVGrpc.getRangeStreamMethod())) {
            FakeCall first = begin(method, 400_000);
            FakeCall second = begin(method, 400_000);
            FakeCall usual = begin(method, 2000);
            assertThat(first.hasEnded()).isFalse();
            assertThat(second.hasEnded()).isTrue();
            assertThat(usual.hasEnded()).isFalse();
            List.of(first, second, usual).forEach(FakeCall::cancel);
            assertThat(memory.chargedBytes(Use.REQUESTS)).isZero();
        }
    }

    /** Sends all of a message but its last byte. */
    private FakeCall begin(MethodDescriptor<?, ?> method, int length) {
        FakeCall call = open(method);
        var _ = call.listener.onLengthAnnounced(length, () -> 0);
        call.listener.onBytesArrived(length - 2);
        call.listener.onBytesArrived(1);
        return call;
    }

    @Test
    void longRequestIsNotReadUntilItsTokenIsKnown() {
        FakeCall call = open(KVGrpc.getPutMethod());

        assertThat(call.listener.onLengthAnnounced(100_000, () -> 0))
                .isEqualTo(Call.MemoryState.AWAITED);
        assertThat(memory.chargedBytes(Use.REQUESTS)).isZero();

        member.late.getFirst().failed(RefusedException.of(EtcdError.TIMEOUT));
        assertThat(call.end().getDescription()).isEqualTo(EtcdError.INVALID_AUTH_TOKEN.text());
    }
}
