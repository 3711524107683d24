package dev.plinth.server.clients.budget;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** Counts the long watch messages of all streams on a connection, queued or sent. Any thread. */
public final class ConnectionBacklog {
    private final Set<Runnable> waiters = new LinkedHashSet<>();
    private long bytes;
    private long latestBytesMax;

    /**
     * Whether the count is within a limit.
     *
     * @param waiter if not, runs once when it is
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

    /** May run the waiters. */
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
