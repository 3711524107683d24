package dev.plinth.mvcc.watch;

import java.util.concurrent.locks.Lock;
import java.util.function.IntSupplier;

/**
 * Takes a {@link WatchHub}'s lock during a <em>round</em>, in which the hub reads a batch of
 * history for watchers that are behind. Only for the thread that calls {@link WatchHub#doWork}.
 *
 * <p>A round holds one of the permits that the hubs of a process share ({@link BuildTurn}). If a
 * long commit has the lock and another hub waits for the permit, the round aborts and drops what it
 * has read. After two aborted rounds in a row, the next one waits for the lock. Otherwise, a series
 * of long commits would starve the hub's watchers.
 */
final class RoundLock {
    /**
     * How many rounds in a row may give up. The hub alternates between two kinds of rounds, which
     * choose their watchers differently. With 1, the same kind could give up every time. With 2,
     * every third round waits for the lock, so both kinds make progress.
     */
    private static final int ABORTED_ROUNDS_MAX = 2;

    private final Lock lock;

    /** How many rounds in a row have given up. */
    private int abortedRounds;

    RoundLock(Lock lock) {
        this.lock = lock;
    }

    /**
     * Waits for a permit, runs the round, and returns its result. The round may call {@link
     * #lockOrAbort} several times.
     */
    int runRound(BuildTurn permits, IntSupplier round) {
        int abortedBefore = abortedRounds;
        int result = permits.runRound(round);
        if (abortedRounds == abortedBefore) { // this round has not given up
            abortedRounds = 0;
        }
        return result;
    }

    /** Call this when no watcher is behind, so that the next round may give up again. */
    void resetAbortedRounds() {
        abortedRounds = 0;
    }

    /**
     * Takes the lock, which may mean waiting. If this returns false, the round must end and drop
     * what it has read.
     */
    boolean lockOrAbort(BuildTurn permits) {
        if (abortedRounds == ABORTED_ROUNDS_MAX) {
            lock.lock();
        } else if (!permits.lockUnlessPermitNeeded(lock)) {
            abortedRounds++;
            return false;
        }
        return true;
    }
}
