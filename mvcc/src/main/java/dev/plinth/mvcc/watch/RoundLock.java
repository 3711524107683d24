package dev.plinth.mvcc.watch;

import java.util.concurrent.locks.Lock;
import java.util.function.IntSupplier;

/**
 * Takes a {@link WatchHub}'s lock during a <em>round</em>, in which the hub reads a batch of
 * history for watchers that are behind. Only for the thread that calls {@link WatchHub#doWork}.
 *
 * <p>Each store has one hub. To bound the heap, only a few hubs may run a round at once, so a round
 * holds a permit of a semaphore in {@link BuildTurn}. If a large write transaction has the lock and
 * another hub waits for a permit, the round aborts and drops what it has read. After two aborted
 * rounds in a row, the next one waits for the lock. Otherwise, a series of large transactions would
 * starve the hub's watchers.
 */
final class RoundLock {
    /**
     * How many rounds in a row may abort. The hub alternates between rounds for the watchers that
     * are furthest behind and rounds for one client's watchers ({@code WatchHub.chooseRound}). With
     * 1, the same kind could abort every time. With 2, every third round waits for the lock, so
     * both kinds make progress.
     */
    private static final int ABORTED_ROUNDS_MAX = 2;

    private final Lock lock;

    /** How many rounds in a row have aborted. */
    private int abortedRounds;

    RoundLock(Lock lock) {
        this.lock = lock;
    }

    /**
     * Waits for a permit, runs the round, and returns its result. The round may call {@link
     * #lockOrAbort} several times.
     */
    int runRound(BuildTurn sharedLimit, IntSupplier round) {
        int abortedBefore = abortedRounds;
        int result = sharedLimit.runRound(round);
        if (abortedRounds == abortedBefore) { // this round has not aborted
            abortedRounds = 0;
        }
        return result;
    }

    /** Call this when no watcher is behind, so that the next round may abort again. */
    void resetAbortedRounds() {
        abortedRounds = 0;
    }

    /**
     * Takes the lock, which may mean waiting. If this returns true, the caller must unlock it. If
     * this returns false, the round must end and drop what it has read.
     */
    boolean lockOrAbort(BuildTurn sharedLimit) {
        if (abortedRounds == ABORTED_ROUNDS_MAX) {
            lock.lock();
        } else if (!sharedLimit.lockUnlessPermitNeeded(lock)) {
            abortedRounds++;
            return false;
        }
        return true;
    }
}
