package dev.plinth.server.clients.call;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.clients.activity.CallObservers;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.EncodableMessage;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.logging.Handler;
import org.jspecify.annotations.Nullable;

/**
 * A call without a client. It counts what the server reads and sends, and remembers how it ended.
 */
public final class FakeCall extends Call {
    public static final Origin ORIGIN = new Origin("10.0.0.1", 1, "");

    /** The tasks for the call's event loop. */
    public Executor loop = Runnable::run;

    public int requests;
    public int sent;
    public boolean isReady = true;
    public long nanosLeft = Long.MAX_VALUE;
    public long takenBytes;

    /** Gets each message while it is being sent, because its data may not be there later. */
    public Consumer<EncodedResponse> receiver = _ -> {};

    /** If set, sending fails with it. */
    public @Nullable RuntimeException fault;

    public Listener listener = Listener.NONE;
    public boolean isRefusedUnprocessed;
    private @Nullable Status end;
    private boolean isCancelled;

    public FakeCall(MethodDescriptor<?, ?> method) {
        this(method, Headers.NONE);
    }

    public FakeCall(MethodDescriptor<?, ?> method, Headers headers) {
        this(method, headers, Client.local(ORIGIN, null));
    }

    public FakeCall(MethodDescriptor<?, ?> method, Headers headers, Client client) {
        super(method, headers, client);
    }

    /** Starts the call, and sends its first request. */
    public void start(Handler handler, byte[] request) {
        listener = handler.start(this);
        byte[] array = listener.allocateArray(request.length);
        int offset = listener.offsetFor(request.length);
        System.arraycopy(request, 0, array, offset, request.length);
        listener.onMessage(array, offset, request.length);
        if (method().getType().clientSendsOneMessage()) {
            listener.onHalfClose();
        }
    }

    /** The call as a method gets it. */
    public UnaryCall unary() {
        SlowCalls slowCalls =
                new SlowCalls(TestClock.STOPPED, Long.MAX_VALUE, new Metrics(), QuietLog.create());
        UnaryCall unary =
                new UnaryCall(
                        this,
                        new UnaryCall.Shared(
                                new FakeMember(),
                                slowCalls,
                                new CallObservers(_ -> "", QuietLog.create()),
                                MemoryBudget.unbounded()),
                        null) {
                    @Override
                    protected void run() {}
                };
        listener = unary.reader();
        return unary;
    }

    public void cancel() {
        isCancelled = true;
        listener.onEnded();
    }

    public boolean hasEnded() {
        return end != null;
    }

    public Status end() {
        return Objects.requireNonNull(end, "the call has not ended");
    }

    @Override
    public Executor loop() {
        return loop;
    }

    @Override
    public void request(int count) {
        requests += count;
    }

    @Override
    public void sendMessage(EncodableMessage message) {
        if (fault != null) {
            throw fault;
        }
        receiver.accept((EncodedResponse) message);
        sent++;
    }

    @Override
    public void close(Status status) {
        assertThat(end).as("earlier end").isNull();
        end = status;
    }

    @Override
    public boolean isReady() {
        return isReady;
    }

    @Override
    public long sendProgressBytes() {
        return takenBytes;
    }

    @Override
    public void refuseUnprocessed(Status status) {
        isRefusedUnprocessed = true;
        close(status);
    }

    @Override
    public void evict(Status status) {
        cancel();
    }

    @Override
    public boolean isCancelled() {
        return isCancelled;
    }

    @Override
    public long nanosLeft() {
        return nanosLeft;
    }
}
