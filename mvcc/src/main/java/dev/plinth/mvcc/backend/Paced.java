package dev.plinth.mvcc.backend;

/** A thread that may pause while it goes through a whole database. */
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
