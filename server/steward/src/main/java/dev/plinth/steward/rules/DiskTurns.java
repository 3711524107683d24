package dev.plinth.steward.rules;

import dev.plinth.steward.survey.Survey;
import dev.plinth.walio.io.Clock;
import org.jspecify.annotations.Nullable;

/**
 * Lets the stores of one member do long work on its disk one at a time. A store must hold its
 * {@link Turn} during such work. If the main store has to wait, the next turn is reserved for it
 * for a while. Any thread.
 */
public final class DiskTurns {
    private final Clock clock;
    private final long reservationNanos;

    // Guarded by this.
    private @Nullable Turn holder;
    private long reservedUntilNanos;

    /**
     * @param reservationNanos if the main store asks for a turn in vain, the next turn is reserved
     *     for it for this long
     */
    public DiskTurns(Clock clock, long reservationNanos) {
        this.clock = clock;
        this.reservationNanos = reservationNanos;
        this.reservedUntilNanos = clock.monotonicNanos();
    }

    public Turn ofMainStore() {
        return new Turn(true);
    }

    public Turn ofKeyspace() {
        return new Turn(false);
    }

    /** The handle with which one store acquires and releases its turn on the disk. */
    public final class Turn {
        private final boolean isMain;

        private Turn(boolean isMain) {
            this.isMain = isMain;
        }

        /** Tries to take the turn without waiting, and returns whether the store has it now. */
        public boolean tryAcquire() {
            synchronized (DiskTurns.this) {
                long now = clock.monotonicNanos();
                if (holder == null && (isMain || now - reservedUntilNanos >= 0)) {
                    holder = this;
                }
                // If the main store has to wait, reserve the next turn for it.
                if (isMain) {
                    reservedUntilNanos = equals(holder) ? now : now + reservationNanos;
                }
                return equals(holder);
            }
        }

        /** Ends the store's turn, if it has one. */
        public void release() {
            synchronized (DiskTurns.this) {
                if (equals(holder)) {
                    holder = null;
                }
            }
        }

        /**
         * Wraps a reconciler so that its long steps, which read the whole database, wait for the
         * turn. Its other steps, such as lifting an alarm, need no turn.
         */
        public Reconciler wrap(Reconciler reconciler) {
            return new ForwardingReconciler(reconciler) {
                @Override
                public Step decide(Survey survey, long now) {
                    Step step = super.decide(survey, now);
                    if (step instanceof Step.Defragment || step instanceof Step.ListPrefixes) {
                        return tryAcquire()
                                ? step
                                : new Step.Wait("another store of this member has its turn");
                    }
                    release();
                    return step;
                }

                @Override
                void onAttemptEnded(boolean hasActed, long now) {
                    release();
                }
            };
        }
    }
}
