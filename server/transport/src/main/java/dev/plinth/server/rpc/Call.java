package dev.plinth.server.rpc;

import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One remote procedure call, as the service that handles it sees it. The call may have come over
 * gRPC, through the JSON gateway, or from another service in this process.
 *
 * <p>Any thread may use it. Its methods neither wait for the client nor call the {@link Listener}
 * themselves, and do nothing once the call is over.
 */
public abstract class Call {
    /** A longer text of an error is cut before it goes to the client. */
    public static final int ERROR_CHARS_MAX = 4 << 10;

    /** Starts the calls of one method, and returns a listener for each. */
    @FunctionalInterface
    public interface Handler {
        /** Runs on the call's {@link Call#loop}, and must not block. */
        Listener start(Call call);
    }

    /** Whether there is memory for a request that has announced its length. */
    public enum MemoryState {
        /**
         * The request waits for memory. The client must not send more of it until {@link
         * Call#setMemoryState}.
         */
        AWAITED,
        /**
         * The memory is reserved. The request's array may be allocated early, and is filled as the
         * bytes arrive.
         */
        RESERVED,
        /**
         * No memory is reserved. The request may arrive, but its array is allocated only when it is
         * complete.
         */
        UNRESERVED
    }

    /**
     * Receives the requests and other events of a call, on the call's {@link Call#loop}. No method
     * may block.
     */
    public interface Listener {
        /** Ignores all events. A handler returns this if it has already ended the call. */
        Listener NONE = (_, _, _) -> {};

        /**
         * Reports that the prefix with a request's length has arrived on a socket. Returns whether
         * the request has memory.
         *
         * @param connectionBytes counts the bytes that arrive on the call's connection, which shows
         *     whether the client is still sending; null if the call needs nothing more from its
         *     client to go on
         */
        default MemoryState onLengthAnnounced(int length, @Nullable LongSupplier connectionBytes) {
            return MemoryState.UNRESERVED;
        }

        /** More of the announced request has arrived. */
        default void onBytesArrived(int bytes) {}

        /** Allocates the array for a request, with room for it at {@link #offsetFor}. */
        default byte[] allocateArray(int length) {
            return new byte[length];
        }

        /** Where a request of this length must begin in the array from {@link #allocateArray}. */
        default int offsetFor(int length) {
            return 0;
        }

        /**
         * Receives a complete request, in the array from {@link #allocateArray}. The listener may
         * keep the array.
         */
        void onMessage(byte[] array, int offset, int length);

        /** The client has sent its last request. */
        default void onHalfClose() {}

        /** {@link Call#isReady} may have become true. */
        default void onReady() {}

        /** The call's connection will end soon, and the client will continue on another one. */
        default void onDraining() {}

        /**
         * Reports that the call is over, for whatever reason. It is called once, and no other event
         * follows.
         */
        default void onEnded() {}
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

    /**
     * The object with which the server describes the connection's other end. All calls of the
     * connection share it, and this module does not look at it.
     */
    public final Object client() {
        return client;
    }

    /** The thread of the call's connection. */
    public abstract Executor loop();

    /** Queues a short task on the {@link #loop}. The task is dropped if the loop has stopped. */
    public final void runLater(Runnable task) {
        try {
            loop().execute(task);
        } catch (RejectedExecutionException _) {
            // The loop has stopped. It has closed its connections, and so ended their calls.
        }
    }

    /** Allows this many more request messages to reach the listener. It gets none without this. */
    public abstract void request(int messages);

    /**
     * Changes what {@link Listener#onLengthAnnounced} has returned for the request that is
     * arriving.
     */
    public void setMemoryState(MemoryState memory) {}

    /**
     * Sends the response's headers, which tell the client that the call is accepted. The first
     * message does that too.
     */
    public void sendHeaders() {}

    /**
     * Sends a message, and releases it. The bytes that the message refers to may change once this
     * returns.
     */
    public abstract void sendMessage(EncodableMessage message);

    /** Sends the only message, and ends the call with success. */
    public void respond(EncodableMessage message) {
        sendMessage(message);
        close(Status.OK);
    }

    /** Ends the call, after the messages so far. */
    public abstract void close(Status status);

    /** Whether the caller is in this process, as the JSON gateway is. */
    public boolean isLocal() {
        return false;
    }

    /** Whether the service should send more messages, because little is still unsent. */
    public abstract boolean isReady();

    /**
     * Makes {@link #isReady} false from now on whenever more than about 1 KiB is unsent. This is
     * for a caller that has to account for the memory of unsent messages. Returns false if this
     * kind of call does not support it.
     */
    public boolean keepQueueShort() {
        return false;
    }

    /**
     * Returns a counter that grows by about the number of response bytes that the client reads. It
     * serves to detect a client that has stopped reading. While the call only waits for its turn on
     * a busy connection, the counter includes the responses of other calls. The default is always
     * 0. Call this only on the {@link #loop}.
     */
    public long sendProgressBytes() {
        return 0;
    }

    /**
     * Ends the call without waiting for its client, and drops the messages that are not sent yet.
     * Call this only on the {@link #loop}. Unlike the other methods, this may call the listener.
     * The default only closes the call; a gRPC call overrides it to reset its stream.
     *
     * @param status for the server's log and metrics. The client may only see that the call broke
     */
    public void evict(Status status) {
        close(status);
    }

    /**
     * Ends a call that has had no effect and no response, not even headers. A gRPC call resets its
     * stream with REFUSED_STREAM, after which gRPC's libraries repeat it once by themselves, at
     * their next endpoint. The default only closes the call.
     *
     * @param status for the server's log and metrics. A gRPC client only sees UNAVAILABLE
     */
    public void refuseUnprocessed(Status status) {
        close(status);
    }

    /** Whether the call has ended in another way than by {@link #close}. */
    public abstract boolean isCancelled();

    /** The time until the caller's deadline; {@link Long#MAX_VALUE} if there is none. */
    public abstract long nanosLeft();

    /** The error for a request that is longer than the limit of {@code bytesMax}. */
    public static Status tooLarge(long bytes, int bytesMax) {
        return Status.RESOURCE_EXHAUSTED.withDescription(
                "grpc: received message larger than max (" + bytes + " vs. " + bytesMax + ")");
    }
}
