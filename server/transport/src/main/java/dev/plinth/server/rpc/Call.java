package dev.plinth.server.rpc;

import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A call as its service sees it, whether it has come over gRPC, as JSON, or from another service.
 *
 * <p>Any thread may use it. Its methods neither wait for the client nor call the {@link Listener}
 * themselves, and do nothing once the call is over.
 */
public abstract class Call {
    /** Takes the calls of a method. */
    @FunctionalInterface
    public interface Handler {
        /** Runs on the call's {@link Call#loop}, and must not block. */
        Listener start(Call call);
    }

    /** Whether there is memory for a request that has announced its length. */
    public enum Memory {
        /** The client must not send more of it, until {@link Call#memoryChanged}. */
        AWAITED,
        /** Its array may be allocated early, and is filled as the bytes arrive. */
        RESERVED,
        /** It may arrive, but takes only as much as has arrived. */
        UNRESERVED
    }

    /** Is told what happens, on the call's {@link Call#loop}. No method may block. */
    public interface Listener {
        /** For a call that has ended at its start. */
        Listener NONE = (_, _, _) -> {};

        /**
         * A request on a socket has announced its length.
         *
         * @param connectionBytes counts what arrives on its connection; null if the call needs
         *     nothing more from its client to go on
         */
        default Memory announced(int length, @Nullable LongSupplier connectionBytes) {
            return Memory.UNRESERVED;
        }

        /** More of the announced request has arrived. */
        default void arrived(int bytes) {}

        /** Allocates the array for a request, with room for it at {@link #offsetFor}. */
        default byte[] arrayFor(int length) {
            return new byte[length];
        }

        default int offsetFor(int length) {
            return 0;
        }

        /** Takes over a complete request, in the array from {@link #arrayFor}. */
        void message(byte[] array, int offset, int length);

        /** The client has sent its last request. */
        default void halfClosed() {}

        /** {@link Call#isReady} may have become true. */
        default void ready() {}

        /** Its connection will end soon, and the client will continue on another one. */
        default void draining() {}

        /** The call is over, in whichever way. Called once, and last. */
        default void ended() {}
    }

    private final MethodDescriptor<?, ?> method;
    private final Headers headers;
    private final Object client;

    protected Call(MethodDescriptor<?, ?> method, Headers headers, Object client) {
        this.method = method;
        this.headers = headers;
        this.client = client;
    }

    public final MethodDescriptor<?, ?> method() {
        return method;
    }

    public final Headers headers() {
        return headers;
    }

    /** What the owner of the connection knows about its other end. All of its calls share it. */
    public final Object client() {
        return client;
    }

    /** The thread of the call's connection. */
    public abstract Executor loop();

    /**
     * Runs a short task on the {@link #loop}, after what that is doing now, unless it has stopped.
     */
    public final void later(Runnable task) {
        try {
            loop().execute(task);
        } catch (RejectedExecutionException _) {
            // It has closed its connections, and so ended their calls.
        }
    }

    /** Asks for so many more requests. None arrives without this. */
    public abstract void request(int messages);

    /** Changes what {@link Listener#announced} has returned for the request that is arriving. */
    public void memoryChanged(Memory memory) {}

    /** Tells the client that the call is accepted. The first message does that too. */
    public void sendHeaders() {}

    /** Sends a message, and releases it. What it refers to may change once this returns. */
    public abstract void sendMessage(EncodableMessage message);

    /** Sends the only message, and ends the call with success. */
    public void respond(EncodableMessage message) {
        sendMessage(message);
        close(Status.OK);
    }

    /** Ends the call, after the messages so far. */
    public abstract void close(Status status);

    /** Whether the client has taken most of the messages so far. */
    public abstract boolean isReady();

    /**
     * From now on, {@link #isReady} only holds while the unsent messages take next to no memory.
     * For a caller that must account for the rest. Returns false if this kind of call cannot do so.
     */
    public boolean keepQueueShort() {
        return false;
    }

    /**
     * A number that changes by about as much as the client takes of the responses. While the call
     * only waits for its turn on a busy connection, that includes the responses of other calls.
     * Only on the {@link #loop}.
     */
    public long takenBytes() {
        return 0;
    }

    /**
     * Ends the call without waiting for its client, and drops the messages that it has not taken.
     * Only on the {@link #loop}. Unlike the other methods, this may call the listener.
     *
     * @param status for the server's log and metrics. The client may only see that the call broke
     */
    public void evict(Status status) {
        close(status);
    }

    /** Whether the call has ended in another way than by {@link #close}. */
    public abstract boolean isCancelled();

    /** The time until the caller's deadline; {@link Long#MAX_VALUE} if there is none. */
    public abstract long nanosLeft();

    /** The error for a request that is longer than its listener allows. */
    public static Status tooLarge(long bytes, int bytesMax) {
        return Status.RESOURCE_EXHAUSTED.withDescription(
                "grpc: received message larger than max (" + bytes + " vs. " + bytesMax + ")");
    }
}
