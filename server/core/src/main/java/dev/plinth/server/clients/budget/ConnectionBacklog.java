package dev.plinth.server.clients.budget;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * Counts the bytes of long watch messages (see {@code ChargingWatchLimiter}) that one connection's
 * client has not read yet, whether they are queued or already sent. While the count is above a
 * limit, the watch streams on that connection register here and wait. Any thread.
 */
public final class ConnectionBacklog {
    private final Set<Runnable> waiters = new LinkedHashSet<>();
    private long bytes;

    /**
     * The limit of the latest call of {@link #hasRoomOrAddWaiter}, which applies to all waiters.
     */
    private long latestBytesMax;

    /**
     * Returns whether the count is at most {@code bytesMax}, and registers {@code waiter} if it is
     * not.
     *
     * @param waiter runs once, when the count has fallen to the limit that was last passed to this
     *     method
     */
    public synchronized boolean hasRoomOrAddWaiter(long bytesMax, Runnable waiter) {
        latestBytesMax = bytesMax;
        if (bytes > bytesMax) {
            waiters.add(waiter);
        }
        return bytes <= bytesMax;
    }

    public synchronized void removeWaiter(Runnable waiter) {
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
