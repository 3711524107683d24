package dev.plinth.mvcc.backend;

/**
 * Implemented by background threads that can pause for other threads while they go through a whole
 * database, for a hash or a defragmentation. Such work calls {@link #betweenSteps}, which does
 * nothing on other threads.
 */
public interface Paced {
    /** Pauses if other threads need the core. */
    void giveWay();

    /** Call this often during such work, while no writer waits for it. */
    static void betweenSteps() {
        if (Thread.currentThread() instanceof Paced thread) {
            thread.giveWay();
        }
    }
}
