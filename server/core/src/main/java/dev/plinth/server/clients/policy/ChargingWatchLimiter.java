package dev.plinth.server.clients.policy;

import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.server.clients.budget.ConnectionBacklog;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.rpc.Call;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Charges the messages that one watch stream has sent, and that its client has not read, to the
 * backlog of the store's budget. A stream is <em>stalled</em> while its send queue is full, and
 * only the messages that it sends then are charged. A subclass decides which events have to wait,
 * by whether they are tiny (up to 1 KiB), short (up to 16 KiB) or long.
 *
 * <p>Long messages also count for their connection, while they are queued and while they are
 * unread. So one client that has stopped reading leaves the backlog's reserve to others.
 *
 * <p>Any thread. A short message that leaves room in its send queue costs no lock, atomic operation
 * or allocation here.
 */
public abstract class ChargingWatchLimiter implements WatchLimiter {
    /**
     * A stream that can send gets events up to this size, however much memory the other streams
     * hold. The charge for its open call covers them.
     */
    protected static final int TINY_BYTES_MAX = 1 << 10;

    /** Up to this size, events need no backlog reserve. */
    protected static final int SHORT_BYTES_MAX = 16 << 10;

    /**
     * What a usual send queue holds before it is full. A stream with a short queue may send as much
     * ahead, so that its messages also share one write to the socket.
     */
    protected static final int QUEUE_BYTES = 32 << 10;

    /**
     * A connection gets no long message from the reserve while its long messages exceed an eighth
     * of the budget.
     */
    private static final int CONNECTION_BUDGET_DIVISOR = 8;

    /** A message for the JSON gateway is held as it is, as text, and in a buffer of the socket. */
    private static final int JSON_WEIGHT = 4;

    protected final MemoryBudget memory;

    /** Runs when {@link #tryReserve} may succeed again. */
    protected final Runnable retry;

    /** How many bytes are charged for each byte of a message. */
    protected final int weight;

    private final boolean hasShortQueue;
    private final AtomicLong unreadBytes = new AtomicLong();
    private final ConnectionBacklog connection;

    /** The part of {@link #unreadBytes} that also counts for the connection. */
    private final AtomicLong unreadLongBytes = new AtomicLong();

    private volatile boolean isClosed;

    /**
     * @param hasShortQueue the result of {@link Call#keepQueueShort}, or false if it was not called
     */
    protected ChargingWatchLimiter(
            MemoryBudget memory,
            ConnectionBacklog connection,
            Runnable retry,
            int weight,
            boolean hasShortQueue) {
        this.connection = connection;
        this.memory = memory;
        this.retry = retry;
        this.weight = weight;
        this.hasShortQueue = hasShortQueue;
    }

    protected static int weightOf(boolean isJson) {
        return isJson ? JSON_WEIGHT : 1;
    }

    protected static boolean isLong(long bytes) {
        return bytes > SHORT_BYTES_MAX;
    }

    /** Whether the connection may use the reserve. If not, {@link #retry} runs once it may. */
    protected final boolean hasConnectionRoom() {
        long bytesMax = memory.callBytesMax() / CONNECTION_BUDGET_DIVISOR;
        if (connection.hasRoomOrAddWaiter(bytesMax, retry)) {
            return true;
        }
        // The stream cannot use its turn for the reserve, so others must not wait for it.
        memory.backlog().forgetWaiter(retry);
        return false;
    }

    /**
     * Returns how much the previous key-value pairs may add to a message. Short events need no
     * reserve, so they must stay short while the budget is full.
     */
    @Override
    public final int prevKvBytesMax(WatchEvents events, int usualBytes) {
        long bytes = events.encodedBytes();
        return !isLong(bytes) && !memory.backlog().fits(usualBytes)
                ? prevKvBytesMaxWhenFull(bytes)
                : usualBytes;
    }

    protected static int prevKvBytesMaxWhenFull(long bytes) {
        long added = PREV_KV_RATIO_MAX * Math.max(bytes, TINY_BYTES_MAX);
        return (int) Math.min(added, SHORT_BYTES_MAX - bytes);
    }

    @Override
    public final void queued(long bytes) {
        if (isLong(bytes)) {
            connection.add(bytes);
            // It may have waited for the reserve, and then have found room elsewhere.
            memory.backlog().forgetWaiter(retry);
        }
    }

    @Override
    public void dequeued(long bytes, Grant grant) {
        if (isLong(bytes)) {
            connection.remove(bytes);
        }
    }

    protected final boolean hasLongUnread() {
        return unreadLongBytes.get() > 0;
    }

    /** Reports that a message is now charged, until {@link #onClientRead}. */
    protected void onUnread() {}

    /** How much room the backlog must have so that the stream {@link #maySendAhead}. */
    protected abstract long roomToSendAhead();

    @Override
    public final void sent(Call call, long bytes) {
        if (call.isReady()) {
            return;
        }
        long chargedBytes = weight * bytes;
        memory.backlog().charge(Use.WATCHES, chargedBytes);
        unreadBytes.addAndGet(chargedBytes);
        if (isLong(chargedBytes)) {
            connection.add(chargedBytes);
            unreadLongBytes.addAndGet(chargedBytes);
        }
        onUnread();
        if (isClosed) {
            // No client will read from a closed stream, so release the charge at once.
            onClientRead();
        }
    }

    @Override
    public final boolean isStalled() {
        return unreadBytes.get() > 0;
    }

    @Override
    public final boolean maySendAhead() {
        long bytes = unreadBytes.get();
        return hasShortQueue
                && bytes > 0
                && bytes < QUEUE_BYTES
                && memory.backlog().fits(roomToSendAhead());
    }

    /** An override also undoes {@link #onUnread}. */
    @Override
    public void onClientRead() {
        memory.backlog().release(Use.WATCHES, unreadBytes.getAndSet(0));
        connection.remove(unreadLongBytes.getAndSet(0));
    }

    @Override
    public void close() {
        isClosed = true;
        connection.removeWaiter(retry);
        memory.backlog().forgetWaiter(retry);
        onClientRead();
    }
}
