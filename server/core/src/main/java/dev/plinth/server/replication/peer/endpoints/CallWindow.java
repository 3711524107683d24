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
    private int freeAside;

    /**
     * @param placesAside how many more calls may be in flight after {@link Place#stepAside}
     */
    CallWindow(int places, int placesAside) {
        this.free = places;
        this.freeAside = placesAside;
    }

    /** The place that a call has got, if it may give that up before it ends. */
    final class Place {
        // Guarded by the window.
        private boolean isAside;
        private boolean isLeft;

        /** Lets the next call in, unless too many have done so. At most once. */
        void stepAside() {
            synchronized (CallWindow.this) {
                if (isLeft || freeAside == 0) {
                    return;
                }
                freeAside--;
                isAside = true;
            }
            leave();
        }

        /** Call this instead of {@link #leave}. */
        void ended() {
            synchronized (CallWindow.this) {
                isLeft = true;
                if (isAside) {
                    freeAside++;
                    return;
                }
            }
            leave();
        }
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
