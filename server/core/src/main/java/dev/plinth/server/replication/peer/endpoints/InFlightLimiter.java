package dev.plinth.server.replication.peer.endpoints;

import java.util.LinkedHashSet;
import java.util.SequencedSet;
import org.jspecify.annotations.Nullable;

/**
 * Limits how many lease requests {@link LeaderLeases} has in flight to the leader. Each needs a
 * <em>place</em>, and the others wait for one in order. A call whose response is overdue may
 * <em>step aside</em>: it stays in flight, but gives its place to the next call. Thread-safe.
 */
final class InFlightLimiter {
    /** A call that may have to wait. */
    interface Waiter {
        /**
         * Tells the call that it has a place in this limiter now. This method must neither block
         * nor call {@link InFlightLimiter#leave}.
         */
        void admitted(InFlightLimiter limiter);
    }

    /** How many calls may step aside to find out whether the receiver answers others promptly. */
    private static final int PROBES = 64;

    private final SequencedSet<Waiter> waiting = new LinkedHashSet<>();
    private final int placesAside;
    private int free;
    private int aside;

    /** How many calls were answered before they were overdue. */
    private long promptAnswers;

    /**
     * @param placesAside how many more calls may be in flight after {@link Place#stepAside}
     */
    InFlightLimiter(int places, int placesAside) {
        this.free = places;
        this.placesAside = placesAside;
    }

    /** The place that a call has got, if it may give that up before it ends. */
    final class Place {
        // Guarded by the limiter's lock.
        private boolean isAside;
        private boolean isLeft;
        private boolean isOverdue;
        private long promptAnswersSeen;

        Place() {
            synchronized (InFlightLimiter.this) {
                promptAnswersSeen = promptAnswers;
            }
        }

        /**
         * Gives this place to the next call, unless too many calls have stepped aside already. If
         * no call was answered promptly since the last try, only a few may: more calls would not
         * help a slow receiver.
         */
        void stepAside() {
            synchronized (InFlightLimiter.this) {
                boolean othersPass = promptAnswers != promptAnswersSeen;
                promptAnswersSeen = promptAnswers;
                isOverdue = true;
                if (isLeft || isAside || aside == placesAside || (!othersPass && aside >= PROBES)) {
                    return;
                }
                aside++;
                isAside = true;
            }
            leave();
        }

        /** Call this if the receiver has answered. */
        void answered() {
            synchronized (InFlightLimiter.this) {
                if (!isOverdue) {
                    promptAnswers++;
                }
            }
        }

        /**
         * Ends the call, and gives its place back unless it has stepped aside. Call this instead of
         * {@link #leave}.
         */
        void ended() {
            synchronized (InFlightLimiter.this) {
                isLeft = true;
                if (isAside) {
                    aside--;
                    return;
                }
            }
            leave();
        }
    }

    /** Takes a place. Returns false if the call waits for one. */
    synchronized boolean enter(Waiter call) {
        if (free == 0) {
            waiting.add(call);
            return false;
        }
        free--;
        return true;
    }

    /** Stops waiting. A call that has been admitted must still leave. */
    synchronized void forget(Waiter call) {
        waiting.remove(call);
    }

    /** Gives a place back. */
    void leave() {
        Waiter next = next();
        if (next != null) {
            next.admitted(this);
        }
    }

    private synchronized @Nullable Waiter next() {
        if (waiting.isEmpty()) {
            free++;
            return null;
        }
        return waiting.removeFirst();
    }
}
