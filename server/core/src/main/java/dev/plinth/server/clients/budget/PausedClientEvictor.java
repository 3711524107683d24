package dev.plinth.server.clients.budget;

import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.rpc.Call;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Takes the memory for responses back from clients that have stopped reading, when other calls need
 * it. A client can pause or vanish, and its connection may then stay open for hours.
 *
 * <p>A {@linkplain PauseDetector paused} call is left alone as long as it harms nobody. This class
 * ends paused calls only while another call has waited for a whole second. It ends the oldest
 * first, and only those whose memory lets the waiting call go on.
 *
 * <p>Any thread. Tracking a response costs an allocation, takes this object's lock twice, and adds
 * a task to the call's event loop for each second until the client has read the response.
 */
final class PausedClientEvictor {
    private final MemoryBudget memory;

    /**
     * The calls that hold memory until their clients read, oldest first. Guarded by this object's
     * lock.
     */
    private final Map<Reservation, Holder> holders = new LinkedHashMap<>();

    PausedClientEvictor(MemoryBudget memory) {
        this.memory = memory;
    }

    synchronized void add(Reservation reservation, Call call) {
        holders.put(reservation, new Holder(reservation, call));
    }

    synchronized void remove(Reservation reservation) {
        holders.remove(reservation);
    }

    synchronized boolean hasHolders() {
        return !holders.isEmpty();
    }

    /**
     * Checks the progress of all clients, and ends a paused call if its memory is needed. Call this
     * once a second while there are holders, also if nobody waits. Then the pauses are known
     * already when a call begins to wait.
     */
    void secondPassed() {
        for (Holder holder : all()) {
            // Queue one check at a time. Checks that pile up on a busy loop would run right after
            // each other, see no progress, and count a pause.
            if (!holder.isCheckQueued) {
                holder.isCheckQueued = true;
                holder.call.runLater(holder::check);
            }
        }
        evictNext();
    }

    private synchronized List<Holder> all() {
        return List.copyOf(holders.values());
    }

    /**
     * Ends the next paused call whose memory is needed, on that call's loop. Calls end one after
     * the other, because each end changes who waits and for how much.
     */
    private void evictNext() {
        Holder next = nextToEvict();
        if (next != null && !next.isEvictionQueued) {
            next.isEvictionQueued = true;
            next.call.runLater(next::evictIfStillNeeded);
        }
    }

    private @Nullable Holder nextToEvict() {
        if (memory.poolOf(Use.READS).waiterCount() == 0) {
            return null;
        }
        List<Holder> paused = all().stream().filter(Holder::hasPaused).toList();
        long[] heldBytes = paused.stream().mapToLong(one -> one.reservation.heldBytes()).toArray();
        // The pool returns the index of the first paused call whose memory its next waiter needs,
        // or -1 for none.
        int index = memory.poolOf(Use.READS).indexToReclaim(heldBytes);
        return index < 0 ? null : paused.get(index);
    }

    /** A call that holds memory until its client reads. It is checked on the call's loop. */
    private final class Holder {
        private final Reservation reservation;
        private final Call call;
        private final PauseDetector pause;
        private volatile boolean isCheckQueued;
        private volatile boolean isEvictionQueued;

        Holder(Reservation reservation, Call call) {
            this.reservation = reservation;
            this.call = call;
            this.pause = new PauseDetector(call);
        }

        boolean hasPaused() {
            return pause.hasPaused();
        }

        /** Updates for how long the client has paused. Runs once a second. */
        void check() {
            isCheckQueued = false;
            pause.secondPassed();
        }

        void evictIfStillNeeded() {
            isEvictionQueued = false;
            if (!pause.noteProgress() && equals(nextToEvict())) {
                String why = "but its client has stopped reading, and others wait";
                long bytes = reservation.heldBytes();
                call.evict(ErrorMapping.status(memory.refusal(Use.READS, bytes, why)));
                // Free the memory now, before the call has ended, so that evictNext sees who still
                // waits.
                reservation.close();
            }
            evictNext();
        }
    }
}
