package dev.plinth.server.clients.call;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.encoding.Backpressure;
import dev.plinth.server.clients.encoding.RequestDecoder;
import dev.plinth.server.clients.encoding.ResponsePacer;
import dev.plinth.server.rpc.Call;
import dev.plinth.walio.io.Check;
import io.grpc.Status;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicReferenceFieldUpdater;
import org.jspecify.annotations.Nullable;

/** Receives the only request of a call, and then starts its method. */
public abstract class SingleRequest extends Receiver implements ResponsePacer {
    /**
     * The limit of streams no longer counts cancelled calls. So while the threads are busy, a
     * client could fill the heap by starting and cancelling them. If those of a connection take
     * more than this, its new calls get no thread.
     */
    static final int ABANDONED_BYTES_MAX = 8 << 20;

    /** What a call takes besides its headers. */
    static final int CALL_BYTES = 2 << 10;

    private static final byte[] NO_REQUEST = new byte[0];

    private static final AtomicReferenceFieldUpdater<SingleRequest, Runnable> ON_END =
            AtomicReferenceFieldUpdater.newUpdater(SingleRequest.class, Runnable.class, "onEnd");

    /** What stands in the place of a task for the end. */
    private enum Mark implements Runnable {
        NO_TASK,
        ENDED;

        @Override
        public void run() {}
    }

    // The request. Its length is -1 until it has arrived.
    protected byte[] array = NO_REQUEST;
    protected int offset;
    protected int length = -1;

    private final @Nullable Executor executor;

    /** Whether the call waits for its executor. Guarded by this object's lock. */
    private boolean isQueued;

    private volatile Runnable onEnd = Mark.NO_TASK;

    /** Only a call that waits for its receiver has one. */
    private volatile @Nullable Backpressure room;

    /**
     * @param executor runs the method; null for the call's event loop
     */
    protected SingleRequest(Call call, MemoryBudget memory, @Nullable Executor executor) {
        super(call, memory);
        this.executor = executor;
        // Two, to notice a client that violates the protocol by sending a second one.
        call.request(2);
    }

    /** Runs the method, and ends the call if that throws. */
    protected abstract void start();

    @Override
    protected final void received(byte[] bytes, int start, int count) {
        if (length >= 0) {
            fail(Status.INTERNAL.withDescription("Too many requests"));
            return;
        }
        array = bytes;
        offset = start;
        length = count;
    }

    public final int requestBytes() {
        return length;
    }

    /** Decodes the request. The call no longer keeps its bytes. */
    protected final <Q> Q take(RequestDecoder<Q> decoder) {
        byte[] bytes = array;
        array = NO_REQUEST;
        return decoder.decode(bytes, offset, length);
    }

    /**
     * Call this when nothing reads the request any more. A call that has waited long is in the old
     * generation, and would drag its request there even after its end.
     */
    protected final void forgetRequest() {
        array = NO_REQUEST;
    }

    @Override
    public final void halfClosed() {
        requestEnded();
        if (length < 0) {
            fail(Status.INTERNAL.withDescription("Half-closed without a request"));
        } else {
            begin();
        }
    }

    /** Returns false if a method with an executor has been refused, or must wait for its turn. */
    protected boolean mayStart() {
        return true;
    }

    @Override
    protected void resume() {
        begin();
    }

    private void begin() {
        if (executor == null) {
            start();
        } else if (Client.of(call).abandonedBytes().get() > ABANDONED_BYTES_MAX) {
            fail(Status.RESOURCE_EXHAUSTED.withDescription("etcdserver: too many requests"));
        } else if (mayStart()) {
            startOn(executor);
        }
    }

    private void startOn(Executor threads) {
        synchronized (this) {
            isQueued = true;
        }
        try {
            runOn(
                    threads,
                    () -> {
                        if (leaveQueue()) {
                            start();
                        } else {
                            countAbandoned(-1);
                        }
                    });
        } catch (RejectedExecutionException _) {
            var _ = leaveQueue();
            fail(Status.UNAVAILABLE.withDescription("the server is stopping"));
        }
    }

    /** The executor and the end of the call both try this, and the first one succeeds. */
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

    /** Waits until the receiver has accepted most of what was sent. For the thread that sends. */
    @Override
    public final boolean awaitRoom() throws InterruptedException {
        Backpressure own = room;
        if (own == null) {
            own = new Backpressure(call::isReady, () -> call.isCancelled() || hasEnded());
            room = own;
        }
        return own.awaitRoom();
    }

    @Override
    public final void ready() {
        Backpressure own = room;
        if (own != null) {
            own.signal();
        }
    }

    /** Runs a short task at the end of the call, or now if that is over. At most one per call. */
    public final void whenEnded(Runnable task) {
        if (!ON_END.compareAndSet(this, Mark.NO_TASK, task)) {
            Check.that(hasEnded(), "the call has a task for its end already");
            task.run();
        }
    }

    protected final boolean hasEnded() {
        return onEnd.equals(Mark.ENDED);
    }

    @Override
    public void ended() {
        super.ended();
        if (executor != null && leaveQueue()) {
            array = NO_REQUEST;
            countAbandoned(1);
        }
        ON_END.getAndSet(this, Mark.ENDED).run();
        ready();
    }
}
