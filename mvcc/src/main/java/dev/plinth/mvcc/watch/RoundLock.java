package dev.plinth.mvcc.watch;

import java.util.concurrent.locks.Lock;
import java.util.function.IntSupplier;

/**
 * Takes a hub's lock for its rounds of short revisions. A round gives way to other hubs while a
 * commit has the lock, but only a few in a row do. Otherwise, long commits that follow each other
 * would starve the hub's watchers. Only for the syncer's thread.
 */
final class RoundLock {
    /** An even number, so that the hub's two kinds of rounds take turns at waiting. */
    private static final int DROPS_MAX = 2;

    private final Lock lock;

    /** How many rounds in a row have given up. */
    private int drops;

    RoundLock(Lock lock) {
        this.lock = lock;
    }

    /** Runs a round once it has a permit. It may take the lock several times. */
    int inRound(BuildTurn turn, IntSupplier round) {
        int before = drops;
        int moved = turn.inRound(round);
        if (drops == before) {
            drops = 0;
        }
        return moved;
    }

    /** Call this when no watcher is behind, so that the next laggard's round gives way again. */
    void forgetDrops() {
        drops = 0;
    }

    /** May wait. If this returns false, the round must end and drop what it has read. */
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
