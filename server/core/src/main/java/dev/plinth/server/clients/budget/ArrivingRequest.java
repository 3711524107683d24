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
 * are refused, because a lease must not expire just because others send a lot. There is one
 * exception: {@link #checkRoom} may refuse a long message on a stream.
 *
 * <p>A client can freeze or vanish after it got the memory, and its connection may then stay open
 * for hours. So a request that stops arriving gives its memory to the requests that wait. The
 * stopped request can still be completed, and is charged only for what has arrived. If there is no
 * room even for that, it is refused.
 *
 * <p>The request arrives on an event loop; other threads read it, grant memory and take it back.
 */
public final class ArrivingRequest extends Reservation {
    /** The callbacks of the call whose request may have to wait. They may run on any thread. */
    public interface Owner {
        /** The request that had to wait has its memory. */
        void onMemoryReserved();

        /** The request has lost its memory, and may keep only what has arrived. */
        default void onMemoryReclaimed() {}

        /** Runs a task on the event loop on which the request arrives. */
        void runLater(Runnable task);

        void refuse(RefusedException reason);
    }

    /** Messages up to this size cost nothing. */
    public static final int SMALL_BYTES = 1024;

    /**
     * A request counts as stopped after this many seconds in a row in which its whole connection
     * received less than {@link #PROGRESS_BYTES_MIN} per second. A pause in the request's own bytes
     * may last longer, because a busy client lets its streams take turns.
     */
    private static final int CONNECTION_STALL_SECONDS = 2;

    /**
     * On a busy connection, a request has stopped if fewer than {@link #PROGRESS_BYTES_MIN} of its
     * own bytes have arrived in this many seconds.
     */
    private static final int REQUEST_STALL_SECONDS = 4;

    private static final int PROGRESS_BYTES_MIN = 4096;

    /** The value of {@link #unreserved} after {@link #releaseAll}. */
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
     * Counts the bytes that arrive on the request's connection. Null unless {@link #markCovered}
     * has started the checks of {@link #checkProgress}.
     */
    private volatile @Nullable LongSupplier connectionProgress;

    /** The length that the latest message has announced. */
    private volatile int length;

    /** How many bytes have arrived. Only the event loop writes it. */
    private volatile long arrivedBytes;

    /** Whether {@link #markComplete} was called. Only the event loop uses it. */
    private boolean isComplete;

    // The state of checkProgress, which only its thread uses. -1 means that it has not run yet.
    private long connectionProgressBefore = -1;
    private int connectionStalledSeconds;
    private long arrivedBefore;
    private int requestStalledSeconds;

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
    public boolean reserveOrWait(int messageBytes, @Nullable LongSupplier connectionBytes) {
        Owner requestOwner = owner;
        length = messageBytes;
        isCovered = messageBytes <= SMALL_BYTES;
        if (isCovered || requestOwner == null) {
            return true;
        }
        if (tryAcquire(messageBytes)) {
            markCovered(connectionBytes);
            return true;
        }
        await(
                messageBytes,
                () -> {
                    markCovered(connectionBytes);
                    releaseUnreserved(/* next= */ 0);
                    requestOwner.onMemoryReserved();
                },
                requestOwner::refuse);
        return false;
    }

    /**
     * Records a message's length without reserving memory, for a caller that will call {@link
     * #reserveOrWait} later. The bytes that arrive until then are charged as unreserved.
     */
    public void postponeReservation(int messageBytes) {
        length = messageBytes;
    }

    /**
     * Marks the request as having its memory, and lets the budget check each second that it keeps
     * arriving.
     */
    private void markCovered(@Nullable LongSupplier connectionBytes) {
        isCovered = true;
        if (connectionBytes != null) {
            connectionProgress = connectionBytes;
            memory.arrivingRequests().add(this);
            memory.scheduleCheck();
            // Another thread may have ended the call before the request was added.
            if (unreserved == ENDED) {
                stopChecking();
            }
        }
    }

    private void stopChecking() {
        if (connectionProgress != null) {
            memory.arrivingRequests().remove(this);
        }
    }

    /**
     * Counts bytes of the message that have just arrived. Refuses a request that has an owner if
     * these bytes have no reservation, and the store has too many such bytes.
     */
    @SuppressWarnings("NonAtomicVolatileUpdate") // one writer
    public void received(long bytes) {
        arrivedBytes += bytes;
        if (!isCovered && !chargeUnreserved(bytes) && owner != null) {
            releaseAll();
            owner.refuse(tooManyWaitingError(length));
        }
    }

    /**
     * Refuses a message on a stream by throwing, if the store has too many unreserved bytes. The
     * message's own bytes stay charged, because its buffers may stay in memory until the client
     * reads the refusal.
     */
    public void checkRoom() throws RefusedException {
        if (!memory.unreserved().fits(/* moreBytes= */ 0)) {
            throw tooManyWaitingError(length);
        }
    }

    /**
     * Charges bytes that no reservation covers, unless the call has ended. Returns false if the
     * store now has too many such bytes.
     */
    private boolean chargeUnreserved(long bytes) {
        boolean fits = memory.unreserved().charge(bytes);
        if (UNRESERVED.getAndAccumulate(
                        this, bytes, (now, more) -> now == ENDED ? ENDED : now + more)
                == ENDED) {
            // The call has ended, so nobody would release this charge later.
            var _ = memory.unreserved().charge(-bytes);
            return true;
        }
        return fits;
    }

    /**
     * Checks whether the request has stopped arriving, and takes its memory back if others wait.
     * Called once a second while the request has its memory and is not complete.
     */
    void checkProgress(boolean othersWait) {
        long arrived = arrivedBytes;
        long connectionBytes = Objects.requireNonNull(connectionProgress).getAsLong();
        boolean hasMoved =
                connectionProgressBefore >= 0
                        && connectionBytes - connectionProgressBefore >= PROGRESS_BYTES_MIN;
        connectionStalledSeconds = hasMoved ? 0 : connectionStalledSeconds + 1;
        connectionProgressBefore = connectionBytes;
        requestStalledSeconds++;
        if (arrived - arrivedBefore >= PROGRESS_BYTES_MIN) {
            arrivedBefore = arrived;
            requestStalledSeconds = 0;
        }
        boolean hasStopped =
                connectionStalledSeconds >= CONNECTION_STALL_SECONDS
                        || requestStalledSeconds >= REQUEST_STALL_SECONDS;
        if (othersWait && hasStopped && memory.arrivingRequests().remove(this)) {
            giveUpReservation(arrived, Objects.requireNonNull(owner));
        }
    }

    /**
     * Gives up the reservation of a stopped request, and charges only what has arrived. If there is
     * no room for that, the request is refused.
     */
    private void giveUpReservation(long arrived, Owner requestOwner) {
        if (memory.unreserved().fitsStoppedRequest(arrived)) {
            isCovered = false;
            close();
            var _ = chargeUnreserved(arrived);
            requestOwner.onMemoryReclaimed();
            return;
        }
        // Refuse on the event loop, which may have completed the request and be executing it right
        // now.
        requestOwner.runLater(() -> {
            if (!isComplete && unreserved != ENDED) {
                releaseAll();
                String why = "but its client has stopped sending, and others wait";
                requestOwner.refuse(memory.refusal(Use.REQUESTS, length, why));
            }
        });
    }

    /**
     * Stops checking whether the request keeps arriving. Call this when the call needs nothing more
     * from its client.
     */
    public void markComplete() {
        isComplete = true;
        stopChecking();
    }

    /**
     * Releases the unreserved bytes. Call this when the message is complete, and has left the
     * network's buffers.
     */
    public void releaseUnreservedBytes() {
        releaseUnreserved(/* next= */ 0);
    }

    /**
     * Call this when the call is over. It closes the reservation, gives back the bytes that were
     * charged without one, and stops waiting.
     */
    public void releaseAll() {
        close();
        releaseUnreserved(ENDED);
        stopChecking();
    }

    /**
     * Releases the unreserved bytes, and sets their count to {@code next}, which is 0 or {@link
     * #ENDED}. A count that is {@link #ENDED} already stays so.
     */
    private void releaseUnreserved(long next) {
        long held =
                UNRESERVED.getAndAccumulate(
                        this, next, (now, wanted) -> now == ENDED ? ENDED : wanted);
        if (held > 0) {
            var _ = memory.unreserved().charge(-held);
        }
    }
}
