package dev.plinth.server.clients.call;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.state.result.ResponseBody;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/**
 * While a client does not read its responses, further calls on the connection must wait, but not
 * forever.
 */
final class UnreadResponsesTest {
    private static final int RESPONSE_BYTES = 10_000;

    private final UnreadResponses responses = new UnreadResponses(2 * RESPONSE_BYTES);
    private final List<Call> continued = new ArrayList<>();

    @Test
    void callsWaitForUnreadAnswersAndContinueInOrder() {
        Call first = answered();
        assertThat(new Call().isPutOff()).isFalse();
        Call second = answered();
        List<Call> late = List.of(new Call(), new Call(), new Call());
        assertThat(late).allMatch(Call::isPutOff);
        first.unary.permit().close();
        // Each end lets up to two calls continue.
        assertThat(continued).containsExactly(late.get(0), late.get(1));
        // This call has not answered yet, so nothing more counts, and the last one can continue.
        late.get(0).unary.permit().close();
        assertThat(continued).isEqualTo(late);
        second.unary.permit().close();
        assertThat(responses.isFull()).isFalse();
    }

    @Test
    void waitingCallIsRefusedIfItsThreadsHaveStopped() {
        Call first = answered();
        answered();
        Call waiting = new Call();
        Runnable rejected =
                () -> {
                    throw new RejectedExecutionException();
                };
        assertThat(waiting.unary.permit().checkClientKeepsUpOrWait(rejected)).isFalse();
        first.unary.permit().close();
        assertThat(waiting.call.end().getCode()).isEqualTo(Status.Code.UNAVAILABLE);
    }

    @Test
    void cancelledCallsNoLongerCount() {
        Call first = answered();
        Call second = answered();
        Call waiting = new Call();
        assertThat(waiting.isPutOff()).isTrue();
        waiting.cancel();
        Call gone = new Call();
        gone.cancel();
        assertThat(gone.isPutOff()).as("delayed after it ended").isFalse();
        gone.answer();
        first.cancel();
        second.cancel();
        assertThat(continued).isEmpty();
        answered();
        assertThat(responses.isFull()).as("only the last answer is held").isFalse();
    }

    @Test
    void answerAfterARefusalDoesNotCount() {
        Call refused = new Call();
        refused.unary.fail(Status.RESOURCE_EXHAUSTED);
        refused.unary.permit().close();
        // Like a long list, which is counted before it waits for a thread.
        refused.unary.permit().countUnread(2 * RESPONSE_BYTES);
        refused.answer();
        assertThat(responses.isFull()).isFalse();
    }

    @Test
    void shortResponsesAreNotCounted() {
        for (int i = 0; i < 100; i++) {
            new Call().unary.respond(1, ResponseBody.EMPTY);
        }
        assertThat(responses.isFull()).isFalse();
    }

    /** A proxy leaves the streams of its slow clients unread, on a connection that all share. */
    @Test
    void unreadWatchPartsHoldUpOnlyOtherParts() {
        AtomicLong retries = new AtomicLong();
        assertThat(responses.tryAddPart(2 * RESPONSE_BYTES, Long.MAX_VALUE, () -> {})).isTrue();
        assertThat(new Call().isPutOff()).isFalse();
        assertThat(responses.tryAddPart(1, Long.MAX_VALUE, retries::incrementAndGet)).isFalse();
        answered();
        answered();
        responses.removePart(2 * RESPONSE_BYTES, () -> {});
        assertThat(retries).hasValue(1);
    }

    @Test
    void unreadAnswersDoNotHoldUpWatchParts() {
        answered();
        answered();
        assertThat(responses.tryAddPart(RESPONSE_BYTES, 0, () -> {})).isTrue();
    }

    private Call answered() {
        Call call = new Call();
        call.answer();
        return call;
    }

    private final class Call {
        private final FakeCall call =
                new FakeCall(
                        KVGrpc.getRangeMethod(),
                        Headers.NONE,
                        new Client(
                                FakeCall.ORIGIN,
                                null,
                                null,
                                responses,
                                new FlowCache(),
                                new AtomicLong(),
                                new AtomicInteger(),
                                new AtomicBoolean(),
                                /* activity= */ null));
        final UnaryCall unary = call.unary();

        boolean isPutOff() {
            return !unary.permit().checkClientKeepsUpOrWait(() -> continued.add(this));
        }

        void answer() {
            unary.respond(1, new Body());
        }

        void cancel() {
            call.cancel();
        }
    }

    private static final class Body implements ResponseBody {
        @Override
        public int size() {
            return RESPONSE_BYTES;
        }

        @Override
        public void writeTo(com.google.protobuf.CodedOutputStream out) {
            throw new AssertionError("not written here");
        }
    }
}
