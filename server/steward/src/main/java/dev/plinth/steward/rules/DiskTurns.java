package dev.plinth.steward.rules;

import dev.plinth.steward.survey.Survey;
import dev.plinth.walio.io.Clock;
import org.jspecify.annotations.Nullable;

/** Lets the stores of one member do long work on its disk one at a time. Any thread. */
public final class DiskTurns {
    private final Clock clock;
    private final long reservedNanos;

    // Guarded by this.
    private @Nullable Turn current;
    private long reservedUntilNanos;

    /**
     * @param reservedNanos for how long no keyspace gets a turn after the main store has asked for
     *     one in vain
     */
    public DiskTurns(Clock clock, long reservedNanos) {
        this.clock = clock;
        this.reservedNanos = reservedNanos;
        this.reservedUntilNanos = clock.monotonicNanos();
    }

    public Turn ofMainStore() {
        return new Turn(true);
    }

    public Turn ofKeyspace() {
        return new Turn(false);
    }

    /** The handle with which one store takes and leaves its turn. */
    public final class Turn {
        private final boolean isMain;

        private Turn(boolean isMain) {
            this.isMain = isMain;
        }

        /** Tries to take the turn without waiting, and returns whether the store has it now. */
        public boolean take() {
            synchronized (DiskTurns.this) {
                long now = clock.monotonicNanos();
                if (current == null && (isMain || now - reservedUntilNanos >= 0)) {
                    current = this;
                }
                // If the main store has to wait, reserve the next turn for it.
                if (isMain) {
                    reservedUntilNanos = equals(current) ? now : now + reservedNanos;
                }
                return equals(current);
            }
        }

        /** Ends the store's turn, if it has one. */
        public void leave() {
            synchronized (DiskTurns.this) {
                if (equals(current)) {
                    current = null;
                }
            }
        }

        /**
         * Wraps a reconciler so that its long steps, which read the whole database, wait for the
         * turn. Its other steps, such as lifting an alarm, need no turn.
         */
        public Reconciler around(Reconciler reconciler) {
            return new ForwardingReconciler(reconciler) {
                @Override
                public Step decide(Survey survey, long now) {
                    Step step = super.decide(survey, now);
                    if (step instanceof Step.Defragment || step instanceof Step.ListPrefixes) {
                        return take()
                                ? step
                                : new Step.Wait("another store of this member has its turn");
                    }
                    leave();
                    return step;
                }

                @Override
                void attempted(boolean hasActed, long now) {
                    leave();
                }
            };
        }
    }
}
