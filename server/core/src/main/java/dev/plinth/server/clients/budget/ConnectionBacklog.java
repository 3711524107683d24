package dev.plinth.server.clients.budget;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * Counts the bytes of the long watch messages, queued or sent, that the client of one connection
 * has not read yet. The watch streams of a keyspace wait here while their connection has too many.
 * Any thread.
 */
public final class ConnectionBacklog {
    private final Set<Runnable> waiters = new LinkedHashSet<>();
    private long bytes;
    private long latestBytesMax;

    /**
     * Whether the count is within a limit.
     *
     * @param waiter if the count is too high, runs once when it has fallen to the limit
     */
    public synchronized boolean isWithin(long bytesMax, Runnable waiter) {
        latestBytesMax = bytesMax;
        if (bytes > bytesMax) {
            waiters.add(waiter);
        }
        return bytes <= bytesMax;
    }

    public synchronized void forget(Runnable waiter) {
        waiters.remove(waiter);
    }

    public synchronized void add(long more) {
        bytes += more;
    }

    /** Subtracts bytes from the count, and runs the waiters if it is within the limit again. */
    public void remove(long less) {
        List<Runnable> told;
        synchronized (this) {
            bytes -= less;
            if (waiters.isEmpty() || bytes > latestBytesMax) {
                return;
            }
            told = List.copyOf(waiters);
            waiters.clear();
        }
        told.forEach(Runnable::run);
    }
}
