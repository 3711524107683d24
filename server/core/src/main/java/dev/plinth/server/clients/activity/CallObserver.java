package dev.plinth.server.clients.activity;

/**
 * Receives the finished calls of clients and the events that their watchers get, for the audit log
 * or {@code plinth ctl top}. It runs on the threads that serve the clients, so it must be quick and
 * never block.
 */
public interface CallObserver {
    /** A call has its result. */
    void ended(EndedCall call);

    /** Events of this size are on their way to a watcher. */
    default void sent(ActiveWatcher watcher, long bytes) {}
}
