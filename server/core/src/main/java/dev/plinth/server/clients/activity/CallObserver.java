package dev.plinth.server.clients.activity;

/**
 * Receives the finished calls of clients and the events that their watchers get, for the audit log
 * or {@code plinth ctl top}. It runs on the threads that serve the clients, so it must be quick and
 * never block.
 */
public interface CallObserver {
    /** Called when a client's call has its result. */
    void onCallEnded(EndedCall call);

    /** Called when events with this many bytes are sent to a watcher. */
    default void onEventsSent(ActiveWatcher watcher, long bytes) {}
}
