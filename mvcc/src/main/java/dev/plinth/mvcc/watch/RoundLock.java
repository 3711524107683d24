package dev.plinth.mvcc.watch;

import java.util.concurrent.locks.Lock;
import java.util.function.IntSupplier;

/**
 * Takes a {@link WatchHub}'s lock during a <em>round</em>, in which the hub reads a batch of
 * history for watchers that are behind. Only for the thread that calls {@link WatchHub#doWork}.
 *
 * <p>A round holds one of the permits that the hubs of a process share ({@link BuildTurn}). If a
 * long commit has the lock and another hub waits for the permit, the round gives up and drops what
 * it has read. After two such rounds in a row, the next one waits for the lock. Otherwise, long
 * commits that follow each other would starve the hub's watchers.
 */
final class RoundLock {
    /**
     * How many rounds in a row may give up. The hub alternates between two kinds of rounds, which
     * choose their watchers differently. With 2, every third round waits for the lock, so both
     * kinds get to wait.
     */
    private static final int DROPS_MAX = 2;

    private final Lock lock;

    /** How many rounds in a row have given up. */
    private int drops;

    RoundLock(Lock lock) {
        this.lock = lock;
    }

    /**
     * Waits for a permit, runs the round, and returns its result. The round may call {@link
     * #tryLock} several times.
     */
    int inRound(BuildTurn turn, IntSupplier round) {
        int dropsBefore = drops;
        int result = turn.inRound(round);
        if (drops == dropsBefore) { // this round has not given up
            drops = 0;
        }
        return result;
    }

    /** Call this when no watcher is behind, so that the next round may give up again. */
    void forgetDrops() {
        drops = 0;
    }

    /**
     * Takes the lock, which may mean waiting. If this returns false, the round must end and drop
     * what it has read.
     */
    boolean tryLock(BuildTurn turn) {
        if (drops == DROPS_MAX) {
            lock.lock();
        } else if (!turn.lockInRound(lock)) {
            drops++;
            return false;
        }
        return true;
    }
}
