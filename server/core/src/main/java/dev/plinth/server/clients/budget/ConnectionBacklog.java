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

    /** The limit of the latest call of {@link #isWithin}, which applies to all waiters. */
    private long latestBytesMax;

    /**
     * Returns whether the count is at most {@code bytesMax}, and registers {@code waiter} if it is
     * not.
     *
     * @param waiter runs once, when the count has fallen to the limit that was last passed to this
     *     method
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
        List<Runnable> woken;
        synchronized (this) {
            bytes -= less;
            if (waiters.isEmpty() || bytes > latestBytesMax) {
                return;
            }
            woken = List.copyOf(waiters);
            waiters.clear();
        }
        woken.forEach(Runnable::run);
    }
}
