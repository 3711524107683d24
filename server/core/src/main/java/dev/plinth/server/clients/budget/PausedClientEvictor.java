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
 * <p>The member cannot see a client read. It sees the client take a large amount at once whenever
 * the flow-control window reopens, and nothing in between. So after each such amount, the client
 * gets as much time as a slow reader would need to consume it. Only after that time does the client
 * count as paused.
 *
 * <p>A paused call is left alone as long as it harms nobody. This class ends paused calls only
 * while another call has waited for a whole second. It ends the oldest first, and only those whose
 * memory lets the waiting call go on.
 *
 * <p>Any thread. A response costs an allocation, takes this object's lock twice, and adds a task to
 * its loop for each second that it lasts.
 */
final class PausedClientEvictor {
    /** A client has paused if it took little for so many seconds beyond the time it has earned. */
    private static final int PAUSED_SECONDS = 2;

    private static final int PROGRESS_BYTES_MIN = 4096;

    /** The speed that is assumed for a slow reader. */
    private static final int SLOW_BYTES_PER_SECOND = 64 << 10;

    /** The longest that a client may take nothing. Calls that wait are refused after twice that. */
    private static final int SILENT_SECONDS_MAX = 15;

    private static final long UNREAD_BYTES_MAX =
            (long) (SILENT_SECONDS_MAX - PAUSED_SECONDS) * SLOW_BYTES_PER_SECOND;

    private final MemoryBudget memory;

    /** The oldest comes first. Guarded by this object's lock. */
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
     * Call this once a second while there are holders, also if nobody waits. Otherwise a call that
     * begins to wait would have to sit out a pause that began long ago.
     */
    void secondPassed() {
        for (Holder holder : all()) {
            // Checks that pile up on a busy loop would run at once, and look like a pause.
            if (!holder.isCheckDue) {
                holder.isCheckDue = true;
                holder.call.later(holder::check);
            }
        }
        endNext();
    }

    private synchronized List<Holder> all() {
        return List.copyOf(holders.values());
    }

    /**
     * Ends the next paused call whose memory is needed, on that call's loop. Calls end one after
     * the other, because each end changes who waits and for how much.
     */
    private void endNext() {
        Holder next = nextToEnd();
        if (next != null && !next.isEndDue) {
            next.isEndDue = true;
            next.call.later(next::endIfStillNeeded);
        }
    }

    private @Nullable Holder nextToEnd() {
        if (memory.poolOf(Use.READS).waiting() == 0) {
            return null;
        }
        List<Holder> paused = all().stream().filter(Holder::hasPaused).toList();
        long[] amounts = paused.stream().mapToLong(one -> one.reservation.heldBytes()).toArray();
        int index = memory.poolOf(Use.READS).firstNeededOf(amounts);
        return index < 0 ? null : paused.get(index);
    }

    /** A call that holds memory until its client reads. It is checked on the call's loop. */
    private final class Holder {
        private final Reservation reservation;
        private final Call call;
        private long takenBefore = -PROGRESS_BYTES_MIN;

        /** What a slow client would still have to read before it asks for more. */
        private long unreadBytes;

        private volatile int pausedSeconds;
        private volatile boolean isCheckDue;
        private volatile boolean isEndDue;

        Holder(Reservation reservation, Call call) {
            this.reservation = reservation;
            this.call = call;
        }

        boolean hasPaused() {
            return pausedSeconds >= PAUSED_SECONDS;
        }

        /** Updates for how long the client has paused. Runs once a second. */
        void check() {
            isCheckDue = false;
            if (noteProgress()) {
                return;
            }
            if (unreadBytes >= SLOW_BYTES_PER_SECOND) {
                unreadBytes -= SLOW_BYTES_PER_SECOND;
            } else {
                pausedSeconds = Math.min(pausedSeconds + 1, PAUSED_SECONDS);
            }
        }

        /** Returns whether the client has kept up since this was last called. */
        private boolean noteProgress() {
            long taken = call.takenBytes();
            long bytes = Math.abs(taken - takenBefore);
            // The first amount only fills the window, which reopens when half of it has been read.
            earn(takenBefore <= 0 ? bytes / 2 : bytes);
            takenBefore = taken;
            // A call that is ready for more waits for the server, not for its client.
            boolean keepsUp = call.isReady() || bytes >= PROGRESS_BYTES_MIN;
            if (keepsUp) {
                pausedSeconds = 0;
            }
            return keepsUp;
        }

        /** Gives the client the time in which a slow reader would consume these bytes. */
        private void earn(long bytes) {
            unreadBytes = Math.min(unreadBytes + bytes, UNREAD_BYTES_MAX);
        }

        void endIfStillNeeded() {
            isEndDue = false;
            if (!noteProgress() && equals(nextToEnd())) {
                String why = "but its client has stopped reading, and others wait";
                long bytes = reservation.heldBytes();
                call.evict(ErrorMapping.status(memory.refusal(Use.READS, bytes, why)));
                // At once, so that the next choice sees who still waits.
                reservation.close();
            }
            endNext();
        }
    }
}
