package dev.plinth.proxy.memory;

import static dev.plinth.proxy.memory.ArrivalMeter.UNCHARGED_BYTES_MAX;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.budget.Reservation;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.state.result.RefusedException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The memory of one stream of watches from a member, in bytes: the message that is arriving, and
 * the events that are kept from earlier ones. A stream that is opened again after a lack of memory
 * starts with a <i>grant</i>, which it keeps for the events that did not fit. Any thread.
 */
public final class WatchCharge implements ArrivalMeter.Charge, AutoCloseable {
    /** gRPC receives up to a stream's flow-control window unasked. */
    private static final long WINDOW_BYTES_MAX = MemoryPlan.PROXY_WINDOW_BYTES_MAX;

    private final MemoryBudget memory;
    private final boolean mayOvercommit;
    private @Nullable Reservation reservation;
    private long keptBytes;
    private long arrivingBytes;
    private boolean hasGrant;
    private boolean isPaused;
    private boolean isClosed;

    /**
     * @param mayOvercommit for a stream with many watches, which a full pool should not interrupt
     */
    public WatchCharge(MemoryBudget memory, boolean mayOvercommit) {
        this.memory = memory;
        this.mayOvercommit = mayOvercommit;
    }

    private Reservation reservation() {
        if (reservation == null) {
            reservation = new Reservation(memory, Use.READS);
        }
        return reservation;
    }

    /**
     * Waits for a grant for events that have taken {@code shownBytes} without fitting. One of the
     * callbacks runs, on any thread, and must take no lock.
     */
    public synchronized void awaitGrant(
            long shownBytes, Runnable granted, Consumer<RefusedException> refused) {
        long bytesMax = memory.callBytesMax();
        if (shownBytes > bytesMax) {
            String why =
                    "or more in one revision, but the proxy has "
                            + bytesMax
                            + " for all responses; give it more memory";
            refused.accept(memory.refusal(Use.WATCHES, shownBytes, why));
            return;
        }
        hasGrant = true;
        reservation().await(ArrivalMeter.bytesToAwait(shownBytes, memory), granted, refused);
    }

    /** Gives back the part of the grant that is not in use. */
    public synchronized void endGrant() {
        if (hasGrant) {
            hasGrant = false;
            reservation().shrinkTo(neededBytes());
        }
    }

    /** Ends the grant and returns true, unless events are arriving that may need it. */
    public synchronized boolean tryEndGrant() {
        if (neededBytes() <= UNCHARGED_BYTES_MAX) {
            endGrant();
        }
        return !hasGrant;
    }

    @Override
    public synchronized boolean admit(long bytes, boolean isComplete) {
        arrivingBytes = bytes;
        long total = neededBytes();
        return !isClosed
                && (total <= UNCHARGED_BYTES_MAX
                        || (mayOvercommit
                                ? reservation().tryOvercommitTo(total)
                                : reservation().tryGrowTo(total)));
    }

    private long neededBytes() {
        return keptBytes + arrivingBytes;
    }

    /**
     * Releases a message that has been handled, except for the events that are kept. Returns false
     * if those do not fit without overcommitting; the caller must then drop them, and call again.
     */
    public synchronized boolean tryKeep(long bytes) {
        arrivingBytes = 0;
        keptBytes = bytes;
        if (isClosed || (bytes <= UNCHARGED_BYTES_MAX && !hasGrant)) {
            release();
            return true;
        }
        if (!reservation().tryGrowTo(bytes)) {
            return false;
        }
        // The pool covers the bytes, so this only ends the overcommitment.
        var _ = reservation().tryOvercommitTo(bytes);
        if (!hasGrant) {
            reservation().shrinkTo(bytes);
        }
        return true;
    }

    /**
     * Passes the memory of the current message on to the copy that waits for its last receiver.
     * Returns null if the pool does not cover that many bytes.
     */
    public synchronized @Nullable Reservation tryHandOver(long bytes) {
        if (isClosed || !reservation().tryGrowTo(bytes)) {
            return null;
        }
        Reservation held = reservation();
        var _ = held.tryOvercommitTo(bytes);
        reservation = null;
        hasGrant = false;
        return held;
    }

    /** Charges what arrives while the stream is not read. Returns false if that does not fit. */
    public synchronized boolean tryPause() {
        isPaused =
                isPaused
                        || (!isClosed && memory.backlog().tryCharge(Use.WATCHES, WINDOW_BYTES_MAX));
        return isPaused;
    }

    public synchronized void endPause() {
        if (isPaused) {
            isPaused = false;
            memory.backlog().release(Use.WATCHES, WINDOW_BYTES_MAX);
        }
    }

    private void release() {
        if (reservation != null) {
            reservation.close();
            reservation = null;
        }
    }

    @Override
    public synchronized void close() {
        isClosed = true;
        hasGrant = false;
        endPause();
        release();
    }
}
