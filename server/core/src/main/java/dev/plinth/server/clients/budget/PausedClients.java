package dev.plinth.server.clients.budget;

import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.rpc.Call;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Takes the memory for responses back from clients that have stopped reading, when other calls need
 * it. A client can pause or vanish, and its connection may then stay open for hours.
 *
 * <p>A pause is free as long as it harms nobody. Only while another call has waited for a whole
 * second does this end paused calls, the oldest first, and no more of them than that call needs.
 *
 * <p>Any thread. A response costs an allocation, and takes this object's lock twice.
 */
final class PausedClients {
    /** A client has paused if it took little in so many seconds in a row. */
    private static final int PAUSED_SECONDS = 2;

    private static final int PROGRESS_BYTES_MIN = 4096;

    private final MemoryBudget memory;

    /** The oldest comes first. Guarded by this object's lock. */
    private final Map<Reservation, Holder> holders = new LinkedHashMap<>();

    PausedClients(MemoryBudget memory) {
        this.memory = memory;
    }

    synchronized void add(Reservation reservation, Call call) {
        holders.put(reservation, new Holder(reservation, call));
    }

    synchronized void remove(Reservation reservation) {
        holders.remove(reservation);
    }

    /** Call this once a second while calls wait for the memory of their responses. */
    void secondPassed() {
        for (Holder holder : all()) {
            // Checks that pile up on a busy loop would run at once, and look like a pause.
            if (!holder.isCheckDue) {
                holder.isCheckDue = true;
                holder.call.later(holder::check);
            }
        }
    }

    private synchronized List<Holder> all() {
        return List.copyOf(holders.values());
    }

    /** A call that holds memory until its client reads. It is checked on the call's loop. */
    private final class Holder {
        private final Reservation reservation;
        private final Call call;
        private long takenBefore = -PROGRESS_BYTES_MIN;
        private int pausedSeconds;
        private volatile boolean isCheckDue;

        Holder(Reservation reservation, Call call) {
            this.reservation = reservation;
            this.call = call;
        }

        void check() {
            isCheckDue = false;
            long taken = call.takenBytes();
            // A call that is ready for more waits for the server, not for its client.
            boolean keepsUp = call.isReady() || Math.abs(taken - takenBefore) >= PROGRESS_BYTES_MIN;
            takenBefore = taken;
            pausedSeconds = keepsUp ? 0 : pausedSeconds + 1;
            long bytes = reservation.heldBytes();
            if (pausedSeconds >= PAUSED_SECONDS
                    && bytes > 0
                    && memory.poolOf(Use.READS).hasLongWait()) {
                evict(bytes);
            }
        }

        private void evict(long bytes) {
            String why = "but its client has stopped reading, and others wait";
            call.evict(ErrorMapping.status(memory.refusal(Use.READS, bytes, why)));
            // At once, so that the next holder sees whether somebody still waits.
            reservation.close();
        }
    }
}
