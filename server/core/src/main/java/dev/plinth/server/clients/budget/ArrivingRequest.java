package dev.plinth.server.clients.budget;

import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.state.result.RefusedException;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLongFieldUpdater;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Reserves the memory for one call's request, from the moment that the client announces its length.
 * If the {@link MemoryBudget} has no room for a unary request, the request waits, and its client
 * can send no more than the stream's initial flow-control window.
 *
 * <p>Those first bytes are charged too, as <i>unreserved</i> bytes, and a request is refused if the
 * store has too many of them. Messages on streams are charged as they arrive, but neither wait nor
 * are refused, because a lease must not expire just because others send a lot. Only while the
 * process has keyspaces must a long message on a stream pass {@link #checkRoom}.
 *
 * <p>A client can freeze or vanish after it got the memory, and its connection may then stay open
 * for hours. So a request that stops arriving gives its memory to those that wait. It can still be
 * completed, and is charged only for what has arrived. If there is no room even for that, it is
 * refused.
 *
 * <p>The request arrives on an event loop; other threads read it, grant memory and take it back.
 */
public final class ArrivingRequest extends Reservation {
    /** The callbacks of the call whose request may have to wait. They may run on any thread. */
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

    /**
     * On a busy connection, a request has stopped if few of its own bytes have arrived in this many
     * seconds.
     */
    private static final int PASSED_OVER_SECONDS = 4;

    private static final int PROGRESS_BYTES_MIN = 4096;

    /** The value of {@link #unreserved} after {@link #end}. */
    private static final long ENDED = -1;

    private static final AtomicLongFieldUpdater<ArrivingRequest> UNRESERVED =
            AtomicLongFieldUpdater.newUpdater(ArrivingRequest.class, "unreserved");

    private final @Nullable Owner owner;

    /** The received bytes that the reservation does not cover. */
    private volatile long unreserved;

    /**
     * Whether arriving bytes need no charge, because the request is small or has its reservation.
     */
    private volatile boolean isCovered;

    /**
     * Counts the bytes that arrive on the request's connection. Null unless the request had to be
     * watched for a stop.
     */
    private volatile @Nullable LongSupplier progress;

    private volatile int length;

    /** How many bytes have arrived. Only the event loop writes it. */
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
     * Reserves the memory for a message that has announced its length. Returns false if the message
     * must wait. The owner then learns the outcome.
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

    /**
     * Records a message's length if {@link #admits} is called only later. The bytes that arrive
     * until then are charged as unreserved.
     */
    public void postpone(int messageBytes) {
        length = messageBytes;
    }

    /**
     * Marks the request as having its memory, and lets the budget check each second that it keeps
     * arriving.
     */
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
     * Throws to refuse a message on a stream, if the store has too many unreserved bytes. The
     * message's own bytes stay charged, because its buffers may stay until the client reads the
     * refusal.
     */
    public void checkRoom() throws RefusedException {
        if (!memory.fitsUnreserved(0)) {
            throw tooManyWait(length);
        }
    }

    /**
     * Charges bytes that no reservation covers, unless the call has ended. Returns false if the
     * store now has too many such bytes.
     */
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

    /**
     * Checks whether the request has stopped arriving, and takes its memory back if others wait.
     * Called once a second while the request has its memory and is not complete.
     */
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

    /**
     * Gives up the reservation of a stopped request, and charges only what has arrived. If there is
     * no room for that, the request is refused.
     */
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

    /**
     * Releases the unreserved bytes, and sets their count to {@code next}, which is 0 or {@link
     * #ENDED}.
     */
    private void releaseUnreserved(long next) {
        long held =
                UNRESERVED.getAndAccumulate(this, next, (now, then) -> now == ENDED ? ENDED : then);
        if (held > 0) {
            var _ = memory.chargeUnreserved(-held);
        }
    }
}
