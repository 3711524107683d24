package dev.plinth.proxy.memory;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.budget.Reservation;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The memory of the watch responses that one client has not read, in bytes. Each client gets a copy
 * of its own. If the client stops reading while other calls wait, the budget ends its call. One
 * thread at a time.
 */
public final class UnreadEvents {
    /** A client that has read all earlier responses gets one of this size without a charge. */
    public static final int SHORT_BYTES_MAX = 64 << 10;

    private final MemoryBudget memory;
    private final @Nullable ResponseCharge callCharge = ResponseCharge.CURRENT.get();
    private final List<Reservation> reservations = new ArrayList<>();

    /** Call this in the context of the client's call. */
    public UnreadEvents(MemoryBudget memory) {
        this.memory = memory;
    }

    /**
     * Charges a response that is about to be sent. Returns false if it does not fit now.
     *
     * @param source the charge of the stream that has brought the response, if no other client
     *     needs it after this one
     */
    public boolean tryAdd(int bytes, boolean isClientReady, @Nullable WatchCharge source) {
        if (bytes <= (isClientReady ? SHORT_BYTES_MAX : ArrivalMeter.UNCHARGED_BYTES_MAX)) {
            return true;
        }
        Reservation reservation = source == null ? tryReserve(bytes) : source.tryHandOver(bytes);
        if (reservation == null) {
            return false;
        }
        reservation.shrinkTo(bytes);
        if (callCharge != null) {
            reservation.holdUntilRead(callCharge.call());
        }
        reservations.add(reservation);
        return true;
    }

    private @Nullable Reservation tryReserve(int bytes) {
        Reservation reservation = new Reservation(memory, Use.READS);
        return reservation.tryGrowTo(bytes) ? reservation : null;
    }

    /** Call this when the client has read everything, or has gone. */
    public void release() {
        reservations.forEach(Reservation::close);
        reservations.clear();
    }
}
