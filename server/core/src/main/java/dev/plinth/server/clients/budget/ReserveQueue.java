package dev.plinth.server.clients.budget;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The watch streams that wait for the reserve of a {@link ClientBacklog}, in the order of their
 * arrival. A stream is known by the task that makes it try again.
 *
 * <p>A stream that has found the reserve full comes before any stream that has not. Otherwise a
 * slow client that lags behind would take the memory back as soon as it has read a message.
 *
 * <p>Any thread. Tasks run outside of this object's lock.
 */
final class ReserveQueue {
    private enum State {
        /** Has found the reserve full. */
        WAITING,
        /** Was told to try again, and has not done so yet. */
        WOKEN,
        /** Has found room, which belongs to the streams that came before. */
        DEFERRED
    }

    private final Map<Runnable, State> streams = new LinkedHashMap<>();
    private int waitingCount;
    private int wokenCount;

    // These two let the usual case do without the lock.
    private volatile boolean isEmpty = true;
    private volatile boolean hasWaiting;

    boolean isEmpty() {
        return isEmpty;
    }

    /** Whether a stream has found the reserve full, and was not woken since. */
    boolean hasWaiting() {
        return hasWaiting;
    }

    /** Returns whether the stream may use the reserve now. If not, it keeps or gets a place. */
    boolean tryTake(Runnable stream, boolean hasRoom) {
        synchronized (this) {
            if (!hasRoom) {
                set(stream, State.WAITING);
                return false;
            }
            boolean hasWaited = streams.getOrDefault(stream, State.DEFERRED) != State.DEFERRED;
            if (!hasWaited && waitingCount + wokenCount > 0) {
                set(stream, State.DEFERRED);
                return false;
            }
        }
        remove(stream);
        return true;
    }

    void remove(Runnable stream) {
        List<Runnable> deferred;
        synchronized (this) {
            State before = streams.remove(stream);
            if (before != null) {
                count(before, -1);
            }
            deferred = takeDeferredIfFirst();
        }
        deferred.forEach(Runnable::run);
    }

    /** Tells all streams to try again, if one of them has found the reserve full. */
    void wake() {
        List<Runnable> woken = new ArrayList<>();
        synchronized (this) {
            if (waitingCount > 0) {
                streams.forEach((stream, state) -> {
                    if (state != State.WOKEN) {
                        woken.add(stream);
                    }
                });
                woken.forEach(stream -> set(stream, State.WOKEN));
            }
        }
        woken.forEach(Runnable::run);
    }

    /** A woken stream may need the reserve no more, so it keeps its place only until this call. */
    void dropWoken() {
        List<Runnable> deferred;
        synchronized (this) {
            streams.values().removeIf(state -> state == State.WOKEN);
            wokenCount = 0;
            deferred = takeDeferredIfFirst();
        }
        deferred.forEach(Runnable::run);
    }

    /** These get no precedence in turn, or the queue would outlast the shortage under any load. */
    private List<Runnable> takeDeferredIfFirst() {
        if (waitingCount + wokenCount > 0) {
            return List.of();
        }
        List<Runnable> deferred = List.copyOf(streams.keySet());
        streams.clear();
        isEmpty = true;
        return deferred;
    }

    private void set(Runnable stream, State state) {
        State before = streams.put(stream, state);
        count(state, 1);
        if (before != null) {
            count(before, -1);
        }
        isEmpty = false;
    }

    private void count(State state, int change) {
        if (state == State.WAITING) {
            waitingCount += change;
            hasWaiting = waitingCount > 0;
        } else if (state == State.WOKEN) {
            wokenCount += change;
        }
    }
}
