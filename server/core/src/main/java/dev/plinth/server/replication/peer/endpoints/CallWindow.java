package dev.plinth.server.replication.peer.endpoints;

import java.util.LinkedHashSet;
import java.util.SequencedSet;
import org.jspecify.annotations.Nullable;

/** Limits the calls in flight. The others get their places in order. Thread-safe. */
final class CallWindow {
    /** A call that may have to wait. */
    interface Waiter {
        /** It has a place in this window now. Must neither block nor leave within this call. */
        void admitted(CallWindow window);
    }

    private final SequencedSet<Waiter> waiting = new LinkedHashSet<>();
    private int free;

    CallWindow(int places) {
        this.free = places;
    }

    /** Takes a place. Returns false if the call waits for one. */
    synchronized boolean enter(Waiter call) {
        if (free == 0) {
            waiting.add(call);
            return false;
        }
        free--;
        return true;
    }

    /** Stops waiting. A call that has been admitted must still leave. */
    synchronized void forget(Waiter call) {
        waiting.remove(call);
    }

    /** Gives a place back. */
    void leave() {
        Waiter next = next();
        if (next != null) {
            next.admitted(this);
        }
    }

    private synchronized @Nullable Waiter next() {
        if (waiting.isEmpty()) {
            free++;
            return null;
        }
        return waiting.removeFirst();
    }
}
