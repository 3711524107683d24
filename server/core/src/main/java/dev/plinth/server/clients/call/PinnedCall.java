package dev.plinth.server.clients.call;

import dev.plinth.server.rpc.Call;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicIntegerFieldUpdater;
import java.util.concurrent.atomic.AtomicReferenceFieldUpdater;
import org.jspecify.annotations.Nullable;

/**
 * A call that is charged as long as a queue keeps it, also beyond its end. Otherwise a client could
 * fill the heap of all keyspaces by sending requests and cancelling them.
 *
 * <p>Whoever passes the call to a barrier, a pool or a timer pins it until it comes back. The call
 * is dropped when it has ended and has no pin. A wait that forgets an ended call needs no pin.
 *
 * <p>Any thread. A pin costs two atomic additions, or nothing in a process without keyspaces.
 */
public abstract class PinnedCall extends TurnTaker {
    private static final AtomicIntegerFieldUpdater<PinnedCall> PINS =
            AtomicIntegerFieldUpdater.newUpdater(PinnedCall.class, "pins");
    private static final AtomicReferenceFieldUpdater<PinnedCall, Runnable> ON_DROP =
            AtomicReferenceFieldUpdater.newUpdater(PinnedCall.class, Runnable.class, "onDrop");

    /** Fixed before the first request, so that each pin is either counted twice or not at all. */
    private boolean sharesHeap;

    private volatile int pins;
    private volatile boolean isEnded;
    private volatile @Nullable Runnable onDrop;

    /**
     * @param sharesHeap whether the process has other stores, and a memory budget
     */
    PinnedCall(Call call, boolean sharesHeap) {
        super(call);
        this.sharesHeap = sharesHeap;
    }

    final boolean sharesHeap() {
        return sharesHeap;
    }

    /** Call this before the first request. */
    final void shareHeap() {
        sharesHeap = true;
    }

    @Override
    public final void pin() {
        if (sharesHeap) {
            PINS.incrementAndGet(this);
        }
    }

    @Override
    public final void unpin() {
        if (sharesHeap && PINS.decrementAndGet(this) == 0) {
            lastPinGone();
        }
    }

    final boolean isPinned() {
        return pins > 0;
    }

    /** Whether the call has ended, and work for it would only prolong its charges. */
    public final boolean isAbandoned() {
        return sharesHeap && isEnded;
    }

    /** Gives a task to a pool, and pins the call until the task is done or rejected. */
    public final void runOn(Executor pool, Runnable task) {
        if (!sharesHeap) {
            pool.execute(task);
            return;
        }
        pin();
        PinnedTask pinned = new PinnedTask(task);
        try {
            pool.execute(pinned);
        } catch (RuntimeException | Error fault) {
            if (!pinned.hasBegun) {
                unpin();
            }
            throw fault;
        }
    }

    private final class PinnedTask implements Runnable {
        private final Runnable task;

        /** An executor may run the task at once, and then throws what that throws. */
        boolean hasBegun;

        PinnedTask(Runnable task) {
            this.task = task;
        }

        @Override
        public void run() {
            hasBegun = true;
            try {
                task.run();
            } finally {
                unpin();
            }
        }
    }

    /** Runs a short task once, as soon as this ended call has no pin. At most one per call. */
    final void whenDropped(Runnable task) {
        onDrop = task;
        if (pins == 0) {
            runOnDrop();
        }
    }

    /** Pins another call as long as this one, which has ended and has worked for it, is pinned. */
    public final void passPinsTo(TurnTaker outer) {
        if (isPinned()) {
            outer.pin();
            whenDropped(outer::unpin);
        }
    }

    private void lastPinGone() {
        if (isEnded) {
            releaseRequest();
        }
        if (onDrop != null) {
            runOnDrop();
        }
    }

    @SuppressWarnings("NullAway") // the updater's type cannot say that the field may be null
    private void runOnDrop() {
        Runnable task = ON_DROP.getAndSet(this, null);
        if (task != null) {
            task.run();
        }
    }

    /** Gives the request's memory back. It may run more than once, also on two threads. */
    abstract void releaseRequest();

    @Override
    public void ended() {
        super.ended();
        // The last pin does this in the opposite order, so one of the two sees the other.
        isEnded = true;
        if (pins == 0) {
            lastPinGone();
        }
    }
}
