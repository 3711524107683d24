package dev.plinth.server.clients.call;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.KVGrpc;
import io.grpc.Status;
import org.junit.jupiter.api.Test;

/** A write is proposed only while its caller still waits for the response. */
final class AwaitedCallTest {
    private final FakeCall call = new FakeCall(KVGrpc.getPutMethod());
    private final UnaryCall unary = call.unary();

    @Test
    void callIsAwaitedUntilItIsAnswered() {
        assertThat(unary.isAwaited()).isTrue();
        unary.fail(Status.UNAVAILABLE);
        assertThat(unary.isAwaited()).isFalse();
    }

    @Test
    void cancelledCallIsNotAwaited() {
        call.cancel();
        assertThat(unary.isAwaited()).isFalse();
    }

    /** The timer that cancels the call may be late, for example after the process was paused. */
    @Test
    void callIsNotAwaitedAfterItsDeadline() {
        call.nanosLeft = 1;
        assertThat(unary.isAwaited()).isTrue();
        call.nanosLeft = 0;
        assertThat(unary.isAwaited()).isFalse();
    }
}
