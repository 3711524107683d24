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
 * <p>The member cannot see a client read. It only sees the client take a burst of bytes whenever
 * the flow-control window reopens, and nothing in between. So after each burst, the client gets as
 * much time as a slow reader would need to consume it. Only after that time does the client count
 * as paused.
 *
 * <p>A paused call is left alone as long as it harms nobody. This class ends paused calls only
 * while another call has waited for a whole second. It ends the oldest first, and only those whose
 * memory lets the waiting call go on.
 *
 * <p>Any thread. Tracking a response costs an allocation, takes this object's lock twice, and adds
 * a task to the call's event loop for each second until the client has read the response.
 */
final class PausedClientEvictor {
    /**
     * A client has paused if it has made no progress for this many seconds, beyond the time that a
     * slow reader would need for what it has taken.
     */
    private static final int PAUSED_SECONDS = 2;

    /** A client that takes this much between two checks has made progress. */
    private static final int PROGRESS_BYTES_MIN = 4096;

    /** The speed that is assumed for a slow reader. */
    private static final int SLOW_BYTES_PER_SECOND = 64 << 10;

    /**
     * A client that takes no bytes counts as paused after this long at the latest. That is half of
     * the time after which the pool refuses the calls that wait.
     */
    private static final int SILENT_SECONDS_MAX = 15;

    /** The cap on {@code Holder.unreadBytes} that results in {@link #SILENT_SECONDS_MAX}. */
    private static final long UNREAD_BYTES_MAX =
            (long) (SILENT_SECONDS_MAX - PAUSED_SECONDS) * SLOW_BYTES_PER_SECOND;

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

        /**
         * The call's {@link Call#sendProgressBytes} at the previous check. The initial value makes
         * the first check count as progress.
         */
        private long takenBefore = -PROGRESS_BYTES_MIN;

        /** The bytes that a slow client would still have to read before it asks for more. */
        private long unreadBytes;

        private volatile int pausedSeconds;
        private volatile boolean isCheckQueued;
        private volatile boolean isEvictionQueued;

        Holder(Reservation reservation, Call call) {
            this.reservation = reservation;
            this.call = call;
        }

        boolean hasPaused() {
            return pausedSeconds >= PAUSED_SECONDS;
        }

        /** Updates for how long the client has paused. Runs once a second. */
        void check() {
            isCheckQueued = false;
            if (noteProgress()) {
                return;
            }
            if (unreadBytes >= SLOW_BYTES_PER_SECOND) {
                unreadBytes -= SLOW_BYTES_PER_SECOND;
            } else {
                pausedSeconds = Math.min(pausedSeconds + 1, PAUSED_SECONDS);
            }
        }

        /**
         * Records what the client has taken since the previous call of this method. Returns whether
         * the client has kept up, and then resets {@link #pausedSeconds}.
         */
        private boolean noteProgress() {
            long taken = call.sendProgressBytes();
            // The counter can also fall, because it includes the bytes of other calls only while
            // this call waits for its turn on the connection.
            long bytes = Math.abs(taken - takenBefore);
            // The first burst counts half: it only fills the window, which reopens when half of it
            // has been read.
            grantReadingTime(takenBefore <= 0 ? bytes / 2 : bytes);
            takenBefore = taken;
            // A call that is ready for more waits for the server, not for its client.
            boolean keepsUp = call.isReady() || bytes >= PROGRESS_BYTES_MIN;
            if (keepsUp) {
                pausedSeconds = 0;
            }
            return keepsUp;
        }

        /** Gives the client the time in which a slow reader would consume these bytes. */
        private void grantReadingTime(long bytes) {
            unreadBytes = Math.min(unreadBytes + bytes, UNREAD_BYTES_MAX);
        }

        void evictIfStillNeeded() {
            isEvictionQueued = false;
            if (!noteProgress() && equals(nextToEvict())) {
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
