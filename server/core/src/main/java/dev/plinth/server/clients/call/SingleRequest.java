package dev.plinth.server.clients.call;

import dev.plinth.server.clients.budget.ArrivingRequest;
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
    /** What serves the request. Its methods are called like those of {@link RequestReader}. */
    public interface Method {
        /** Runs the method, and ends the call if that throws. */
        void start(SingleRequest request);

        /** Ends the call with an error. */
        void fail(Status status);

        /** See {@link Call.Listener#arrayFor}. */
        default byte[] arrayFor(int length) {
            return new byte[length];
        }

        default int offsetFor(int length) {
            return 0;
        }

        default boolean waitsForMemory() {
            return false;
        }

        default boolean takeEarlyTurnOrWait(int length) {
            return true;
        }

        /** Whether a method with an executor may start now. It is asked again after a wait. */
        default boolean admitOrWait() {
            return true;
        }

        /**
         * Continues a method without an executor after a wait for a turn or a rate limit, which the
         * method has begun itself.
         */
        default void resume() {}

        default void waited() {}

        default void closed() {}
    }

    /**
     * The most memory that the cancelled calls of one connection may take in the queues of
     * executors. Beyond that, its new calls for an executor are refused. The limit of streams no
     * longer counts cancelled calls, so while the threads are busy, a client could fill the heap by
     * starting and cancelling them.
     */
    static final int ABANDONED_BYTES_MAX = 8 << 20;

    /** What a call takes besides its headers. */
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
    private volatile @Nullable Backpressure room;

    /**
     * @param executor runs the method; null for the call's event loop
     */
    SingleRequest(Call call, MemoryBudget memory, @Nullable Executor executor, Method method) {
        super(call, memory);
        this.executor = executor;
        this.method = method;
        // Two, to notice a client that violates the protocol by sending a second one.
        call.request(2);
    }

    public Method method() {
        return method;
    }

    @Override
    public byte[] arrayFor(int bytes) {
        return method.arrayFor(bytes);
    }

    @Override
    public int offsetFor(int bytes) {
        return method.offsetFor(bytes);
    }

    @Override
    boolean waitsForMemory() {
        return method.waitsForMemory();
    }

    @Override
    protected boolean takeEarlyTurnOrWait(int bytes) {
        // A second request only gets an error.
        return length >= 0 || method.takeEarlyTurnOrWait(bytes);
    }

    @Override
    void waited() {
        method.waited();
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
    <Q> Q take(RequestDecoder<Q> decoder) {
        return decoder.decode(takeArray(), offset, length);
    }

    @Override
    public void halfClosed() {
        ArrivingRequest arriving = permit.arriving();
        if (arriving != null) {
            arriving.arrived();
        }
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
                            countAbandoned(-1);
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

    private void countAbandoned(int calls) {
        Client.of(call)
                .abandonedBytes()
                .addAndGet((long) calls * (CALL_BYTES + call.headers().bytes()));
    }

    /**
     * Waits until the receiver has accepted most of what was sent. For the thread that sends.
     *
     * @return false if the receiver has disconnected
     */
    public boolean awaitRoom() throws InterruptedException {
        Backpressure own = room;
        if (own == null) {
            own = new Backpressure(call::isReady, () -> call.isCancelled() || permit.isClosed());
            room = own;
        }
        return own.awaitRoom();
    }

    @Override
    public void ready() {
        Backpressure own = room;
        if (own != null) {
            own.signal();
        }
    }

    @Override
    public void closed() {
        if (executor != null && leaveQueue()) {
            array = NO_REQUEST;
            countAbandoned(1);
        }
        ready();
        method.closed();
    }
}
