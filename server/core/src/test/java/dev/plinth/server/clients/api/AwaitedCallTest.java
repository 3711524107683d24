package dev.plinth.server.clients.api;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.SlowCalls;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.shared.observe.Metrics;
import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import dev.plinth.server.testing.TestMethod;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.Status;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** A write is proposed only while its caller still waits for the response. */
final class AwaitedCallTest {
    private boolean isCancelled;

    private UnaryCall call() {
        return new UnaryCall(
                new Call(),
                new Metadata(),
                new FakeMember(),
                new SlowCalls(TestClock.STOPPED, Long.MAX_VALUE, new Metrics(), QuietLog.create()),
                MemoryBudget.unbounded());
    }

    @Test
    void callIsAwaitedUntilItIsAnsweredOrCancelled() {
        UnaryCall answered = call();
        assertThat(answered.isAwaited()).isTrue();
        answered.fail(Status.UNAVAILABLE);
        assertThat(answered.isAwaited()).isFalse();
        UnaryCall cancelled = call();
        isCancelled = true;
        assertThat(cancelled.isAwaited()).isFalse();
    }

    /** The timer that cancels the call may be late, for example after the process was paused. */
    @Test
    void callIsNotAwaitedAfterItsDeadline() throws Exception {
        try (ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor()) {
            Deadline past = Deadline.after(-1, TimeUnit.SECONDS);
            UnaryCall late = Context.current().withDeadline(past, timer).call(this::call);
            assertThat(late.isAwaited()).isFalse();
            Deadline ahead = Deadline.after(1, TimeUnit.DAYS);
            UnaryCall early = Context.current().withDeadline(ahead, timer).call(this::call);
            assertThat(early.isAwaited()).isTrue();
            timer.shutdownNow();
        }
    }

    private final class Call extends ServerCall<Object, EncodedResponse> {
        @Override
        public void request(int count) {}

        @Override
        public void sendHeaders(Metadata headers) {}

        @Override
        public void sendMessage(EncodedResponse message) {}

        @Override
        public void close(Status status, Metadata trailers) {}

        @Override
        public boolean isCancelled() {
            return isCancelled;
        }

        @Override
        public MethodDescriptor<Object, EncodedResponse> getMethodDescriptor() {
            return TestMethod.unary();
        }
    }
}
