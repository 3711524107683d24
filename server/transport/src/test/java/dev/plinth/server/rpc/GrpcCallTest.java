package dev.plinth.server.rpc;

import static dev.plinth.server.rpc.Methods.ascii;
import static dev.plinth.server.rpc.Methods.framed;
import static dev.plinth.server.rpc.Methods.headers;
import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.Test;

/** How calls go and end. */
final class GrpcCallTest extends OpenCalls {
    private static final String SUCCESS = "HEADERS 1 grpc-status=0 END";

    @Test
    void unaryResponseIsSentAsAWholeWhenTheCallCloses() {
        Begun call = start(UNARY);
        call.server.request(2);
        client.data(1, framed("ask"), true).exchange();
        call.send(ascii("answer"));
        assertThat(client.exchange()).isEmpty();
        call.close(Status.OK);
        assertThat(client.exchange()).containsExactly(HEAD, "DATA 1 11", SUCCESS);
        assertThat(client.body(1)).isEqualTo(framed("answer"));
        assertThat(call.events).containsExactly("message ask", "half close", "complete");
        assertThat(call.server.isCancelled()).isFalse();
        assertThat(traced).containsExactly("start", "in 3", "out 6", "end OK");
    }

    @Test
    void streamSendsAtOnceAndPacksMessagesThatWait() {
        Begun call = start(STREAM);
        call.server.sendHeaders();
        assertThat(client.exchange()).containsExactly(HEAD);
        for (int i = 0; i < 1000; i++) {
            call.send(ascii("12345"));
        }
        assertThat(client.exchange()).hasSizeLessThan(20);
        assertThat(client.body(1)).hasSize(10_000).endsWith(framed("12345"));
    }

    @Test
    void handlerIsToldWhenASlowClientTakesMore() {
        client.initialWindow(0);
        Begun call = start(STREAM);
        call.send(new byte[40_000]);
        client.exchange();
        assertThat(call.server.isReady()).isFalse();
        assertThat(call.events).containsExactly("ready");
        client.window(1, 20_000).exchange();
        assertThat(call.server.isReady()).isTrue();
        assertThat(call.events).containsExactly("ready", "ready");
    }

    @Test
    void otherStreamsCountAsProgressOnlyWhileTheOwnWindowIsOpen() {
        client.initialWindow(100);
        Begun paused = start(STREAM);
        client.headers(3, headers(STREAM), false).headers(5, headers(STREAM), false).exchange();
        paused.send(new byte[40_000]);
        calls.get(1).send(new byte[45]);
        client.exchange();
        assertThat(paused.server.sendProgressBytes()).isEqualTo(100);
        assertThat(calls.get(2).server.sendProgressBytes()).isEqualTo(150);
    }

    @Test
    void evictionEndsACallWhoseResponseIsUnread() {
        client.initialWindow(0);
        Begun call = start(UNARY);
        call.server.respond(new Methods.Plain(new byte[40_000]));
        client.exchange();
        call.server.evict(Status.RESOURCE_EXHAUSTED);
        assertThat(call.events).containsExactly("cancel");
        assertThat(client.exchange()).containsExactly("RESET 1 INTERNAL_ERROR");
        assertThat(client.socket().isOpen()).isTrue();
    }

    @Test
    void unprocessedCallIsRefusedWithoutHeaders() {
        Begun call = start(UNARY);
        call.server.refuseUnprocessed(Status.UNAVAILABLE);
        assertThat(client.exchange()).containsExactly("RESET 1 REFUSED_STREAM");
        assertThat(call.events).containsExactly("cancel");
        assertThat(client.data(1, framed("a"), true).exchange()).isEmpty();
    }

    @Test
    void unaryRequestDependsOnItsClientUntilTheStreamEnds() {
        start(UNARY).server.request(1);
        client.data(1, framed("a"), false).headers(3, headers(UNARY), false).exchange();
        calls.getLast().server.request(1);
        client.data(3, framed("a"), true).exchange();
        assertThat(calls).extracting(call -> call.dependsOnClient).containsExactly(true, false);
    }

    @Test
    void unaryCallCannotSucceedWithoutAResponse() {
        start(UNARY).close(Status.OK);
        assertThat(client.exchange())
                .startsWith(trailersOnly(Status.Code.INTERNAL, "Completed without a response"));
    }

    @Test
    void closedCallSendsAndReceivesNothingMore() {
        Begun call = start(STREAM);
        call.server.request(2);
        call.afterMessage = () -> call.close(Status.ABORTED.withDescription("first"));
        assertThat(client.data(1, framed("a"), false).data(1, framed("b"), true).exchange())
                .containsExactly(trailersOnly(Status.Code.ABORTED, "first"));
        call.send(ascii("late"));
        call.close(Status.OK);
        assertThat(client.exchange()).isEmpty();
        assertThat(call.events).containsExactly("ready", "message a", "complete");
    }

    @Test
    void clientCancelsACall() {
        Begun call = start(UNARY);

        client.reset(1).exchange();
        call.send(new byte[100_000]);
        assertThat(client.exchange()).isEmpty();
        assertThat(call.server.isCancelled()).isTrue();

        assertThat(call.events).containsExactly("cancel");
        assertThat(traced).endsWith("end CANCELLED");
    }

    @Test
    void callWhoseResponseNeverLeavesCountsAsCancelled() {
        client.initialWindow(0);
        Begun call = start(UNARY);
        call.send(ascii("a"));
        call.close(Status.OK);
        client.exchange();
        client.disconnect();
        assertThat(call.events).containsExactly("cancel");
        assertThat(traced).endsWith("end CANCELLED");
    }

    @Test
    void deadlineResetsTheStream() {
        Begun call = start(headers(UNARY).add("grpc-timeout", "1H"));
        assertThat(call.server.nanosLeft()).isEqualTo(Duration.ofHours(1).toNanos());
        assertThat(client.after(Duration.ofHours(1).minusNanos(1))).isEmpty();
        assertThat(client.after(Duration.ofNanos(1))).containsExactly("RESET 1 CANCEL");
        assertThat(call.events).containsExactly("cancel");
        assertThat(traced).endsWith("end DEADLINE_EXCEEDED");
    }

    @Test
    void longestTimeoutDoesNotOverflow() {
        Begun call = start(headers(UNARY).add("grpc-timeout", "99999999H"));
        assertThat(client.after(Duration.ofDays(365))).isEmpty();
        assertThat(call.server.isCancelled()).isFalse();
    }

    @Test
    void failingHandlerEndsOnlyItsCall() {
        Begun call = start(UNARY);
        call.server.request(1);
        call.afterMessage =
                () -> {
                    throw new IllegalStateException("planted");
                };
        assertThat(client.data(1, framed("a"), true).exchange())
                .containsExactly(
                        trailersOnly(Status.Code.UNKNOWN, "Application error processing RPC"));
        assertThat(call.events).containsExactly("message a", "cancel");
        assertThat(client.socket().isOpen()).isTrue();
    }

    @Test
    void handlerThatMeetsStoppedThreadsSaysThatTheServerHasStopped() {
        Begun call = start(UNARY);
        call.server.request(1);
        call.afterMessage =
                () -> {
                    throw new RejectedExecutionException();
                };
        assertThat(client.data(1, framed("a"), true).exchange())
                .containsExactly(
                        trailersOnly(Status.Code.UNAVAILABLE, "etcdserver: server stopped"));
    }

    @Test
    void callsOfAConnectionEndEachAtItsOwnDeadline() {
        List<String> timeouts = List.of("3H", "1H", "4H", "2H");
        for (int i = 0; i < timeouts.size(); i++) {
            client.headers(2 * i + 1, headers(UNARY).add("grpc-timeout", timeouts.get(i)), true);
        }
        client.reset(1).exchange();
        Duration hour = Duration.ofHours(1);
        assertThat(client.after(hour)).containsExactly("RESET 3 CANCEL");
        assertThat(client.after(hour)).containsExactly("RESET 7 CANCEL");
        assertThat(client.after(hour)).isEmpty();
        assertThat(client.after(hour)).containsExactly("RESET 5 CANCEL");
    }

    @Test
    void shortResponseWaitsForItsWindow() {
        client.initialWindow(4);
        start(UNARY).server.respond(new Methods.Plain(ascii("answer")));
        assertThat(client.exchange()).containsExactly(HEAD, "DATA 1 4");
        assertThat(client.window(1, 7).exchange()).startsWith("DATA 1 7", SUCCESS);
        assertThat(client.body(1)).isEqualTo(framed("answer"));
    }
}
