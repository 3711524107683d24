package dev.plinth.server.clients.budget;

import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.state.result.RefusedException;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLongFieldUpdater;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The memory for the request of one call, from its announcement on. If there is no room for a unary
 * request, it waits, and its client can send no more than the stream's first window.
 *
 * <p>Those first bytes are charged too, and a request is refused if too many of them wait. Messages
 * on streams are charged as they arrive, but neither wait nor are refused, because a lease must not
 * expire just because others send a lot. Only a keyspace's long ones need {@link #checkRoom}.
 *
 * <p>A client can freeze or vanish after it got the memory, and its connection may then stay open
 * for hours. So a request that stops arriving gives its memory to those that wait. It can still be
 * completed, and is charged only for what has arrived. If there is no room even for that, it is
 * refused.
 *
 * <p>The request arrives on an event loop; other threads read it, grant memory and take it back.
 */
public final class ArrivingRequest extends Reservation {
    /** The call of a request that may wait. Any thread may tell it. */
    public interface Owner {
        /** The request that had to wait has its memory. */
        void admitted();

        /** The request has lost its memory, and may keep only what has arrived. */
        default void reclaimed() {}

        /** Runs a task on the event loop on which the request arrives. */
        void later(Runnable task);

        void refuse(RefusedException reason);
    }

    /** Messages up to this size cost nothing. */
    public static final int SMALL_BYTES = 1024;

    /**
     * A request has stopped if its connection brought little in so many seconds in a row. Its own
     * bytes would not tell so soon, because a busy client lets its streams take turns.
     */
    private static final int STOPPED_SECONDS = 2;

    /** On a busy connection, it has stopped if little of itself arrived in so many seconds. */
    private static final int PASSED_OVER_SECONDS = 4;

    private static final int PROGRESS_BYTES_MIN = 4096;

    private static final long ENDED = -1;

    private static final AtomicLongFieldUpdater<ArrivingRequest> UNRESERVED =
            AtomicLongFieldUpdater.newUpdater(ArrivingRequest.class, "unreserved");

    private final @Nullable Owner owner;

    /** The received bytes that the reservation does not cover. */
    private volatile long unreserved;

    private volatile boolean isCovered;
    private volatile @Nullable LongSupplier progress;
    private volatile int length;

    /** Only the event loop writes it. */
    private volatile long arrivedBytes;

    /** Only for the event loop. */
    private boolean isComplete;

    // Only for the thread that counts the seconds.
    private long progressBefore = -1;
    private int stoppedSeconds;
    private long arrivedBefore;
    private int passedOverSeconds;

    /**
     * @param owner null if the request neither waits nor is refused
     */
    public ArrivingRequest(MemoryBudget memory, @Nullable Owner owner) {
        super(memory, Use.REQUESTS);
        this.owner = owner;
    }

    /**
     * Call this when a message has announced its length. Returns false if it must wait.
     *
     * @param connectionBytes counts what arrives on its connection; null if the call needs nothing
     *     more from its client
     */
    public boolean admits(int messageBytes, @Nullable LongSupplier connectionBytes) {
        Owner waiting = owner;
        length = messageBytes;
        isCovered = messageBytes <= SMALL_BYTES;
        if (isCovered || waiting == null) {
            return true;
        }
        if (tryAcquire(messageBytes)) {
            cover(connectionBytes);
            return true;
        }
        await(
                messageBytes,
                () -> {
                    cover(connectionBytes);
                    releaseUnreserved(0);
                    waiting.admitted();
                },
                waiting::refuse);
        return false;
    }

    /** Call this if {@link #admits} comes only later. What arrives until then is charged. */
    public void postpone(int messageBytes) {
        length = messageBytes;
    }

    private void cover(@Nullable LongSupplier connectionBytes) {
        isCovered = true;
        if (connectionBytes != null) {
            progress = connectionBytes;
            memory.arriving().add(this);
            memory.planSecond();
            if (unreserved == ENDED) {
                unwatch();
            }
        }
    }

    private void unwatch() {
        if (progress != null) {
            memory.arriving().remove(this);
        }
    }

    /** Counts a part of the message. */
    @SuppressWarnings("NonAtomicVolatileUpdate") // one writer
    public void received(long bytes) {
        arrivedBytes += bytes;
        if (!isCovered && !chargeUnreserved(bytes) && owner != null) {
            end();
            owner.refuse(tooManyWait(length));
        }
    }

    /**
     * Refuses a message on a stream if too many bytes have no reservation. Its own stay charged,
     * because its buffers may stay until the client reads the refusal.
     */
    public void checkRoom() throws RefusedException {
        if (!memory.fitsUnreserved(0)) {
            throw tooManyWait(length);
        }
    }

    /** Returns false if the call goes on, and there are too many such bytes. */
    private boolean chargeUnreserved(long bytes) {
        boolean fits = memory.chargeUnreserved(bytes);
        if (UNRESERVED.getAndAccumulate(
                        this, bytes, (now, more) -> now == ENDED ? ENDED : now + more)
                == ENDED) {
            var _ = memory.chargeUnreserved(-bytes);
            return true;
        }
        return fits;
    }

    /** Called once a second while the request has its memory and is not complete. */
    void secondPassed(boolean othersWait) {
        long arrived = arrivedBytes;
        long now = Objects.requireNonNull(progress).getAsLong();
        boolean hasMoved = progressBefore >= 0 && now - progressBefore >= PROGRESS_BYTES_MIN;
        stoppedSeconds = hasMoved ? 0 : stoppedSeconds + 1;
        progressBefore = now;
        passedOverSeconds++;
        if (arrived - arrivedBefore >= PROGRESS_BYTES_MIN) {
            arrivedBefore = arrived;
            passedOverSeconds = 0;
        }
        boolean hasStopped =
                stoppedSeconds >= STOPPED_SECONDS || passedOverSeconds >= PASSED_OVER_SECONDS;
        if (othersWait && hasStopped && memory.arriving().remove(this)) {
            giveWay(arrived, Objects.requireNonNull(owner));
        }
    }

    private void giveWay(long arrived, Owner told) {
        if (memory.fitsStoppedRequest(arrived)) {
            isCovered = false;
            close();
            var _ = chargeUnreserved(arrived);
            told.reclaimed();
            return;
        }
        // This thread must not refuse the request, which may be carried out just now.
        told.later(() -> {
            if (!isComplete && unreserved != ENDED) {
                end();
                String why = "but its client has stopped sending, and others wait";
                told.refuse(memory.refusal(Use.REQUESTS, length, why));
            }
        });
    }

    /** Call this when the call needs nothing more from its client. */
    public void arrived() {
        isComplete = true;
        unwatch();
    }

    /** Call this when the message is complete, and has left the network's buffers. */
    public void read() {
        releaseUnreserved(0);
    }

    /**
     * Call this when the call is over. It closes the reservation, gives back the bytes that were
     * charged without one, and stops waiting.
     */
    public void end() {
        close();
        releaseUnreserved(ENDED);
        unwatch();
    }

    private void releaseUnreserved(long next) {
        long held =
                UNRESERVED.getAndAccumulate(this, next, (now, then) -> now == ENDED ? ENDED : then);
        if (held > 0) {
            var _ = memory.chargeUnreserved(-held);
        }
    }
}
