package dev.plinth.server.replication.peer.endpoints;

import java.util.LinkedHashSet;
import java.util.SequencedSet;
import org.jspecify.annotations.Nullable;

/**
 * Limits how many lease requests {@link LeaseForwarder} has in flight to the leader. Each needs a
 * slot, and the others wait for one in order. A call whose response is overdue may release its slot
 * to the next call, although it stays in flight. Thread-safe.
 */
final class InFlightLimiter {
    /** A call that may have to wait. */
    interface Waiter {
        /**
         * Tells the call that it has a slot now. This method must neither block nor call {@link
         * InFlightLimiter#release}.
         */
        void admitted(InFlightLimiter limiter);
    }

    /**
     * How many overdue calls may be without a slot while the leader answers no call promptly. The
     * calls that get their slots act as probes: they show whether the leader is slow for all calls.
     */
    private static final int OVERDUE_PROBES_MAX = 64;

    private final SequencedSet<Waiter> waiting = new LinkedHashSet<>();
    private final int overdueCallsMax;
    private int freeSlots;
    private int overdueCallsWithoutSlot;

    /** How many calls were answered before they were overdue. */
    private long promptAnswers;

    /**
     * @param overdueCallsMax how many calls may be in flight without a slot, after {@link
     *     Slot#tryReleaseAsOverdue}
     */
    InFlightLimiter(int slots, int overdueCallsMax) {
        this.freeSlots = slots;
        this.overdueCallsMax = overdueCallsMax;
    }

    /**
     * Tracks a slot that a call has already got from {@link #acquireOrEnqueue} or {@link
     * Waiter#admitted}, so that the call can release it early. Creating this object takes no
     * further slot.
     */
    final class Slot {
        // Guarded by the limiter's lock.
        private boolean isReleased;
        private boolean isEnded;
        private boolean isOverdue;

        /**
         * The limiter's count of prompt answers when this call began, or last tried to release its
         * slot.
         */
        private long promptAnswersSeen;

        Slot() {
            synchronized (InFlightLimiter.this) {
                promptAnswersSeen = promptAnswers;
            }
        }

        /**
         * Marks the call as overdue, and gives its slot to the next call, unless too many overdue
         * calls have done so already. If no call was answered promptly since the last try, the
         * limit is only {@code OVERDUE_PROBES_MAX}: more calls would not help a slow leader.
         */
        void tryReleaseAsOverdue() {
            synchronized (InFlightLimiter.this) {
                boolean othersWerePrompt = promptAnswers != promptAnswersSeen;
                promptAnswersSeen = promptAnswers;
                isOverdue = true;
                if (isEnded
                        || isReleased
                        || overdueCallsWithoutSlot == overdueCallsMax
                        || (!othersWerePrompt && overdueCallsWithoutSlot >= OVERDUE_PROBES_MAX)) {
                    return;
                }
                overdueCallsWithoutSlot++;
                isReleased = true;
            }
            release();
        }

        /** Call this if the leader has answered. */
        void onAnswered() {
            synchronized (InFlightLimiter.this) {
                if (!isOverdue) {
                    promptAnswers++;
                }
            }
        }

        /**
         * Ends the call, and releases its slot if it still has it. Call this instead of {@link
         * #release}.
         */
        void end() {
            synchronized (InFlightLimiter.this) {
                isEnded = true;
                if (isReleased) {
                    overdueCallsWithoutSlot--;
                    return;
                }
            }
            release();
        }
    }

    /** Takes a slot. Returns false if the call has to wait for one. */
    synchronized boolean acquireOrEnqueue(Waiter call) {
        if (freeSlots == 0) {
            waiting.add(call);
            return false;
        }
        freeSlots--;
        return true;
    }

    /**
     * Removes a call from the queue. If it has already been admitted, it must still call {@link
     * #release}.
     */
    synchronized void cancelWait(Waiter call) {
        waiting.remove(call);
    }

    /** Gives a slot back. The first waiting call gets it, if there is one. */
    void release() {
        Waiter next = takeWaiterOrFreeSlot();
        if (next != null) {
            next.admitted(this);
        }
    }

    private synchronized @Nullable Waiter takeWaiterOrFreeSlot() {
        if (waiting.isEmpty()) {
            freeSlots++;
            return null;
        }
        return waiting.removeFirst();
    }
}
