package dev.plinth.server.clients.call;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.encoding.Backpressure;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.clients.encoding.RequestDecoder;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Status;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * The listener of a call that has exactly one request. It receives that request, and starts the
 * call's {@link Method} when the client has ended its stream, on the event loop or on an executor.
 */
public final class SingleRequest extends RequestReader {
    /**
     * The gRPC method that serves the request. The {@link SingleRequest} passes the events of its
     * call on to it.
     */
    public interface Method {
        /** Runs the method, and ends the call if that throws. */
        void start(SingleRequest request);

        /** Ends the call with an error. */
        void fail(Status status);

        /**
         * Allocates the array that receives a request of this length, with room for it at {@link
         * #offsetFor}.
         */
        default byte[] arrayFor(int length) {
            return new byte[length];
        }

        default int offsetFor(int length) {
            return 0;
        }

        /** Whether the request's body is read only once memory has been reserved for it. */
        default boolean waitsForMemory() {
            return false;
        }

        /**
         * Gives the method a chance to take the call's turn in the scheduler before the body of a
         * long request is read. Returns false if the request has to wait. The default takes no
         * turn.
         */
        default boolean takeEarlyTurnOrWait(int length) {
            return true;
        }

        /** Whether a method with an executor may start now. It is asked again after a wait. */
        default boolean admitOrWait() {
            return true;
        }

        /**
         * Continues a method that has suspended itself to wait for a turn or a rate limit. Only
         * methods without an executor get this call.
         */
        default void resume() {}

        /** Called whenever a wait for a turn or a rate limit is over. */
        default void onWaitOver() {}

        /** Called once, when the call has ended. */
        default void closed() {}
    }

    /**
     * A call is <i>abandoned</i> if it is cancelled but still in an executor's queue. This is the
     * most memory that the abandoned calls of one connection may take. Beyond that, its new calls
     * for an executor are refused. HTTP/2's limit of concurrent streams does not count cancelled
     * calls, so while the threads are busy, a client could fill the heap by starting and cancelling
     * them.
     */
    static final int ABANDONED_BYTES_MAX = 8 << 20;

    /** The estimated memory of a call, without its headers. */
    static final int CALL_BYTES = 2 << 10;

    private static final byte[] NO_REQUEST = new byte[0];

    private final @Nullable Executor executor;
    private final Method method;

    // The request. Its length is -1 until it has arrived.
    private byte[] array = NO_REQUEST;
    private int offset;
    private int length = -1;

    /** Whether the call waits for its executor. Guarded by this object's lock. */
    private boolean isQueued;

    /**
     * Lets the sending thread wait for the client. Null until {@link #awaitRoom} is first called.
     */
    private volatile @Nullable Backpressure backpressure;

    /**
     * @param executor runs the method; null for the call's event loop
     */
    SingleRequest(Call call, MemoryBudget memory, @Nullable Executor executor, Method method) {
        super(call, memory);
        this.executor = executor;
        this.method = method;
        // Ask for two requests, to notice a client that violates the protocol by sending a second
        // one.
        call.request(2);
    }

    public Method method() {
        return method;
    }

    @Override
    public byte[] allocateArray(int bytes) {
        return method.arrayFor(bytes);
    }

    @Override
    public int offsetFor(int bytes) {
        return method.offsetFor(bytes);
    }

    @Override
    protected boolean waitsForMemory() {
        return method.waitsForMemory();
    }

    @Override
    protected boolean takeEarlyTurnOrWait(int bytes) {
        // If a request has arrived already, this second one only gets an error, and needs no turn.
        return length >= 0 || method.takeEarlyTurnOrWait(bytes);
    }

    @Override
    void onWaitOver() {
        method.onWaitOver();
    }

    @Override
    public void fail(Status status) {
        method.fail(status);
    }

    @Override
    public void refuse(RefusedException reason) {
        fail(ErrorMapping.status(reason));
    }

    @Override
    protected void received(byte[] bytes, int start, int count) {
        if (length >= 0) {
            fail(Status.INTERNAL.withDescription("Too many requests"));
            return;
        }
        array = bytes;
        offset = start;
        length = count;
    }

    /** Hands over the array with the request. This object no longer keeps it. */
    public byte[] takeArray() {
        byte[] bytes = array;
        array = NO_REQUEST;
        return bytes;
    }

    public int offset() {
        return offset;
    }

    public int length() {
        return length;
    }

    /** Decodes the request. The call no longer keeps its bytes. */
    <Q> Q takeDecoded(RequestDecoder<Q> decoder) {
        return decoder.decode(takeArray(), offset, length);
    }

    @Override
    public void onHalfClose() {
        markRequestComplete();
        if (length < 0) {
            fail(Status.INTERNAL.withDescription("Half-closed without a request"));
        } else if (executor == null) {
            method.start(this);
        } else {
            admit(executor);
        }
    }

    @Override
    protected void resume() {
        if (executor == null) {
            method.resume();
        } else {
            admit(executor);
        }
    }

    private void admit(Executor threads) {
        if (Client.of(call).abandonedBytes().get() > ABANDONED_BYTES_MAX) {
            fail(Status.RESOURCE_EXHAUSTED.withDescription("etcdserver: too many requests"));
        } else if (method.admitOrWait()) {
            startOn(threads);
        }
    }

    private void startOn(Executor threads) {
        synchronized (this) {
            isQueued = true;
        }
        try {
            permit.runOn(
                    threads,
                    () -> {
                        if (leaveQueue()) {
                            method.start(this);
                        } else {
                            // The call has ended in the queue, and closed() has counted it.
                            countAbandoned(/* calls= */ -1);
                        }
                    });
        } catch (RejectedExecutionException _) {
            var _ = leaveQueue();
            fail(Status.UNAVAILABLE.withDescription("the server is stopping"));
        }
    }

    /**
     * Marks the call as no longer queued. The executor and the end of the call both try this, and
     * only the first one gets true.
     */
    private synchronized boolean leaveQueue() {
        boolean wasQueued = isQueued;
        isQueued = false;
        return wasQueued;
    }

    /**
     * Adds the memory of {@code calls} calls like this one to the connection's total for cancelled
     * calls that are still queued.
     */
    private void countAbandoned(int calls) {
        Client.of(call)
                .abandonedBytes()
                .addAndGet((long) calls * (CALL_BYTES + call.headers().estimatedBytes()));
    }

    /**
     * Waits until the receiver has accepted most of what was sent. Only the thread that sends may
     * call this.
     *
     * @return false if the receiver has disconnected
     */
    public boolean awaitRoom() throws InterruptedException {
        Backpressure own = backpressure;
        if (own == null) {
            own = new Backpressure(call::isReady, () -> call.isCancelled() || permit.isClosed());
            backpressure = own;
        }
        return own.awaitRoom();
    }

    @Override
    public void onReady() {
        Backpressure own = backpressure;
        if (own != null) {
            own.signal();
        }
    }

    @Override
    public void closed() {
        if (executor != null && leaveQueue()) {
            array = NO_REQUEST;
            countAbandoned(/* calls= */ 1);
        }
        // Wake a thread that waits in awaitRoom.
        onReady();
        method.closed();
    }
}
