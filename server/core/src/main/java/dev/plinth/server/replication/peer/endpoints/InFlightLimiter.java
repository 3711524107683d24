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

    /**
     * How many calls may step aside although no call was answered promptly. The calls that take
     * their places find out whether the receiver is slow for all.
     */
    private static final int PROBES = 64;

    private final SequencedSet<Waiter> waiting = new LinkedHashSet<>();
    private final int placesAside;
    private int freePlaces;
    private int callsAside;

    /** How many calls were answered before they were overdue. */
    private long promptAnswers;

    /**
     * @param placesAside how many more calls may be in flight after {@link Place#stepAside}
     */
    InFlightLimiter(int places, int placesAside) {
        this.freePlaces = places;
        this.placesAside = placesAside;
    }

    /**
     * Tracks a place that a call has already got from {@link #enter} or {@link Waiter#admitted}, so
     * that the call can step aside. Creating this object takes no further place.
     */
    final class Place {
        // Guarded by the limiter's lock.
        private boolean isAside;
        private boolean isEnded;
        private boolean isOverdue;

        /**
         * The limiter's count of prompt answers when this call began, or last tried to step aside.
         */
        private long promptAnswersSeen;

        Place() {
            synchronized (InFlightLimiter.this) {
                promptAnswersSeen = promptAnswers;
            }
        }

        /**
         * Gives this place to the next call, unless too many calls have stepped aside already. If
         * no call was answered promptly since the last try, the limit is only {@code PROBES}: more
         * calls would not help a slow receiver.
         */
        void stepAside() {
            synchronized (InFlightLimiter.this) {
                boolean othersWerePrompt = promptAnswers != promptAnswersSeen;
                promptAnswersSeen = promptAnswers;
                isOverdue = true;
                if (isEnded
                        || isAside
                        || callsAside == placesAside
                        || (!othersWerePrompt && callsAside >= PROBES)) {
                    return;
                }
                callsAside++;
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
                isEnded = true;
                if (isAside) {
                    callsAside--;
                    return;
                }
            }
            leave();
        }
    }

    /** Takes a place. Returns false if the call waits for one. */
    synchronized boolean enter(Waiter call) {
        if (freePlaces == 0) {
            waiting.add(call);
            return false;
        }
        freePlaces--;
        return true;
    }

    /**
     * Removes a call from the queue. If it has already been admitted, it must still call {@link
     * #leave}.
     */
    synchronized void forget(Waiter call) {
        waiting.remove(call);
    }

    /** Gives a place back. The first waiting call gets it, if there is one. */
    void leave() {
        Waiter next = takeWaiterOrFreePlace();
        if (next != null) {
            next.admitted(this);
        }
    }

    private synchronized @Nullable Waiter takeWaiterOrFreePlace() {
        if (waiting.isEmpty()) {
            freePlaces++;
            return null;
        }
        return waiting.removeFirst();
    }
}
