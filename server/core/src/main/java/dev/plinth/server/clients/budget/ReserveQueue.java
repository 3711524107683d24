package dev.plinth.server.clients.budget;

import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The watch streams that wait for the reserve of a {@link ClientBacklog}. A stream is known by the
 * task that makes it try again.
 *
 * <p>A stream that has found the reserve full comes before any stream that has not. Otherwise a
 * slow client that lags behind would take the memory back as soon as it has read a message.
 *
 * <p>Any thread. Tasks run in the order of the streams' arrival, outside of this object's lock.
 */
final class ReserveQueue {
    // A stream is in one of these maps, with the number of its arrival. A map that is read whole
    // is replaced instead of cleared, because a table that was large once stays slow to read.

    /** These have found the reserve full. */
    private Map<Runnable, Long> waiting = new HashMap<>();

    /** These were told to try again, and have not done so yet. */
    private final Map<Runnable, Long> woken = new HashMap<>();

    /** These have found room, which belongs to the streams that came before. */
    private Map<Runnable, Long> deferred = new HashMap<>();

    private long arrivals;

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
            boolean hasWaited = waiting.containsKey(stream) || woken.containsKey(stream);
            if (!hasRoom || (!hasWaited && hasPrecedingStreams())) {
                long arrival = takePlaceOf(stream);
                (hasRoom ? deferred : waiting).put(stream, arrival);
                publish();
                return false;
            }
        }
        remove(stream);
        return true;
    }

    void remove(Runnable stream) {
        List<Runnable> tasks;
        synchronized (this) {
            var _ = takePlaceOf(stream);
            tasks = takeDeferredIfFirst();
        }
        tasks.forEach(Runnable::run);
    }

    /** Tells all streams to try again, if one of them has found the reserve full. */
    void wake() {
        List<Runnable> tasks;
        synchronized (this) {
            if (waiting.isEmpty()) {
                return;
            }
            waiting.putAll(deferred);
            tasks = inOrder(waiting);
            woken.putAll(waiting);
            waiting = new HashMap<>();
            deferred = new HashMap<>();
            publish();
        }
        tasks.forEach(Runnable::run);
    }

    /** A woken stream may need the reserve no more, so it keeps its place only until this call. */
    void dropWoken() {
        List<Runnable> tasks;
        synchronized (this) {
            woken.clear();
            tasks = takeDeferredIfFirst();
        }
        tasks.forEach(Runnable::run);
    }

    private boolean hasPrecedingStreams() {
        return !waiting.isEmpty() || !woken.isEmpty();
    }

    /** Removes the stream, and returns the number of its arrival, or a new one. */
    private long takePlaceOf(Runnable stream) {
        Long arrival = waiting.remove(stream);
        arrival = arrival == null ? woken.remove(stream) : arrival;
        arrival = arrival == null ? deferred.remove(stream) : arrival;
        return arrival == null ? arrivals++ : arrival;
    }

    /** These get no precedence in turn, or the queue would outlast the shortage under any load. */
    private List<Runnable> takeDeferredIfFirst() {
        List<Runnable> tasks = List.of();
        if (!hasPrecedingStreams() && !deferred.isEmpty()) {
            tasks = inOrder(deferred);
            deferred = new HashMap<>();
        }
        publish();
        return tasks;
    }

    private void publish() {
        hasWaiting = !waiting.isEmpty();
        isEmpty = !hasPrecedingStreams() && deferred.isEmpty();
    }

    /** Sorts tasks by the numbers of their arrival. */
    static List<Runnable> inOrder(Map<Runnable, Long> tasks) {
        return tasks.entrySet().stream()
                .sorted(Map.Entry.comparingByValue())
                .map(Map.Entry::getKey)
                .toList();
    }
}
