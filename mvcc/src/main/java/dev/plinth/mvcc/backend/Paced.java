package dev.plinth.mvcc.backend;

/**
 * Implemented by background threads that can pause for other threads while they go through a whole
 * database, for a hash or a defragmentation. Such work calls {@link #betweenSteps}, which does
 * nothing on other threads.
 */
public interface Paced {
    /** Pauses if other threads need the core. */
    void giveWay();

    /**
     * Lets the current thread pause, if it implements this interface. Call this often during long
     * background work, but not while holding a lock that a writer needs.
     */
    static void betweenSteps() {
        if (Thread.currentThread() instanceof Paced thread) {
            thread.giveWay();
        }
    }
}
