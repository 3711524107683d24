package dev.plinth.mvcc.backend;

/**
 * A background thread that can pause during long work, such as a hash or a defragmentation, to
 * leave its core to other threads. Such work calls {@link #betweenSteps} regularly. This is for
 * programs that use the store as a library; the server gives such threads a low priority instead.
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
