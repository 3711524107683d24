package dev.plinth.server.agent;

/**
 * Makes sure that the raft loop has another turn. A turn is often shorter than a switch to the
 * loop's thread, so the thread that brings the work may run it.
 */
@FunctionalInterface
public interface RaftWaker {
    /** Wakes the loop's own thread. */
    void wake();

    /** May run the turn on this thread, but only after its current task has returned. */
    default void runSoon() {
        wake();
    }

    /** May run the turn within this call. The caller must hold no lock. */
    default void runNow() {
        wake();
    }

    /** May run the turn on the thread that writes to the peers, which saves it a second wake-up. */
    default void runWithPeers() {
        wake();
    }

    /** Returns whether this thread will try a turn of the apply loop, after its queued tasks. */
    default boolean appliesSoon() {
        return false;
    }
}
