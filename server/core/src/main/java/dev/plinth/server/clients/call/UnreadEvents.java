package dev.plinth.server.clients.call;

import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.memory.Overdrafts;
import dev.plinth.server.rpc.Call;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Limits the long messages of a keyspace's watch stream, since many unread streams could fill the
 * shared heap. Such a message stays charged until the client has read it. Beyond the quarter for
 * backlog, it is only accepted while the budget has a reserve and its connection holds little. So a
 * frozen client leaves the reserve to others. Beyond the whole budget, it also needs a loan from
 * the process's {@link Overdrafts}. A loan also replaces a reserve that many frozen connections
 * hold, so that the streams that read do not wait for ever.
 *
 * <p>Short messages also stay charged once the call's queue holds more than a trifle, but they only
 * wait when the whole budget is full. Thread-safe; tiny messages that are read cost nothing.
 */
public final class UnreadEvents {
    /** How many times the size of events their previous pairs may add to a plain message. */
    public static final int PREVIOUS_RATIO_MAX = 2;

    /** Up to this size, a stream that can send gets events whatever the others hold. */
    private static final int TINY_BYTES_MAX = 1 << 10;

    /** Up to this size, events need no reserve, and do not count for their connection. */
    private static final int SHORT_BYTES_MAX = 16 << 10;

    /** While the budget has room, so much may be sent ahead, so that messages share a write. */
    private static final int AHEAD_BYTES_MAX = 32 << 10;

    /** The objects of a response that waits to be sent, without its bytes. */
    private static final int RESPONSE_BYTES = 256;

    /** So many of those may wait on a stream although the budget is full. */
    private static final int TIGHT_RESPONSES_MAX = 4;

    private static final int CONNECTION_BUDGET_PARTS = 8;

    /** Allows events to exceed the quarter, with a loan if they exceed the budget too. */
    public record Permit(Overdrafts.@Nullable Loan loan) {
        public static final Permit WITHOUT_LOAN = new Permit(null);
    }

    /** The long messages of all streams on a connection, queued or sent. */
    static final class OfConnection {
        private final Set<Runnable> waiters = new LinkedHashSet<>();
        private long bytes;
        private long latestBytesMax;

        synchronized boolean isWithin(long bytesMax, Runnable waiter) {
            latestBytesMax = bytesMax;
            if (bytes > bytesMax) {
                waiters.add(waiter);
            }
            return bytes <= bytesMax;
        }

        synchronized void forget(Runnable waiter) {
            waiters.remove(waiter);
        }

        synchronized void add(long more) {
            bytes += more;
        }

        void remove(long less) {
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

    private final MemoryBudget memory;
    private final boolean isTenant;
    private final boolean hasShortQueue;
    private final OfConnection connection;
    private final Runnable retry;

    /** What is charged for messages that are sent, but not read. */
    private final AtomicLong stalledBytes = new AtomicLong();

    /** How much of that counts for the connection. */
    private final AtomicLong stalledLongBytes = new AtomicLong();

    /** The loan for the first of them, if it has one. */
    private final AtomicReference<Overdrafts.@Nullable Loan> stalledLoan = new AtomicReference<>();

    private volatile boolean isClosed;

    /**
     * @param isTenant false for the main store, where this limits nothing
     * @param retry runs when {@link #tryReserve} may succeed again; must not take long
     */
    public UnreadEvents(Call call, MemoryBudget memory, boolean isTenant, Runnable retry) {
        UnreadResponses responses = Client.of(call).unread();
        this.connection = responses == null ? new OfConnection() : responses.events;
        this.memory = memory;
        this.isTenant = isTenant && memory.isBounded();
        this.hasShortQueue = this.isTenant && call.keepQueueShort();
        this.retry = retry;
    }

    private boolean isLimited(long bytes) {
        return isTenant && bytes > SHORT_BYTES_MAX;
    }

    /** What to charge for queued events. Long ones pay for their heap, or what sending may add. */
    public long chargeOf(WatchEvents events, boolean previousPairs) {
        long bytes = events.encodedBytes();
        if (!isLimited(bytes)) {
            return bytes;
        }
        long sentBytes = previousPairs ? (1 + PREVIOUS_RATIO_MAX) * bytes : bytes;
        return Math.max(events.heapBytes(), sentBytes);
    }

    /**
     * Returns null if events with this charge may not exceed the quarter now. Otherwise the caller
     * must queue them.
     */
    public @Nullable Permit tryReserve(long bytes, boolean previousPairs) {
        if (!isTenant || bytes <= TINY_BYTES_MAX) {
            return Permit.WITHOUT_LOAN;
        }
        if (!isLimited(bytes)) {
            return fitOrBorrow(previousPairs ? bytes + tightAddedBytes(bytes) : bytes);
        }
        if (!connection.isWithin(memory.largestBytes() / CONNECTION_BUDGET_PARTS, retry)) {
            return null;
        }
        if (memory.hasBacklogReserve(retry)) {
            return fitOrBorrow(bytes);
        }
        Overdrafts.Account overdrafts = memory.share().overdrafts();
        return overdrafts != null && memory.isReserveStuck() ? borrow(overdrafts, bytes) : null;
    }

    private @Nullable Permit fitOrBorrow(long bytes) {
        Overdrafts.Account overdrafts = memory.share().overdrafts();
        if (overdrafts == null || memory.fitsBacklog(bytes)) {
            return Permit.WITHOUT_LOAN;
        }
        return borrow(overdrafts, bytes);
    }

    private @Nullable Permit borrow(Overdrafts.Account overdrafts, long bytes) {
        Overdrafts.Loan loan = overdrafts.tryBorrow(bytes, retry);
        return loan == null ? null : new Permit(loan);
    }

    /**
     * How much previous pairs may add to events without waiting for memory. Short events need no
     * reserve, so they must stay short while the budget is full.
     */
    public int addedBytesMax(WatchEvents events, int usualBytes) {
        long bytes = events.encodedBytes();
        return isTenant && !isLimited(bytes) && !memory.fitsBacklog(usualBytes)
                ? tightAddedBytes(bytes)
                : usualBytes;
    }

    private static int tightAddedBytes(long bytes) {
        long added = PREVIOUS_RATIO_MAX * Math.max(bytes, TINY_BYTES_MAX);
        return (int) Math.min(added, SHORT_BYTES_MAX - bytes);
    }

    /** Charges a response without events until {@link #responseDequeued}. */
    public void responseQueued(int size) {
        if (isTenant) {
            memory.chargeBacklog(Use.WATCHES, RESPONSE_BYTES + (long) size);
        }
    }

    /** May wake other streams. */
    public void responseDequeued(int size) {
        if (isTenant) {
            memory.releaseBacklog(Use.WATCHES, RESPONSE_BYTES + (long) size);
        }
    }

    /** Whether the budget allows another response beside so many. */
    public boolean fitsResponse(int waiting) {
        return !isTenant || waiting < TIGHT_RESPONSES_MAX || memory.fitsBacklog(RESPONSE_BYTES);
    }

    /** Counts events for the connection. The caller charges the budget. */
    public void queued(long bytes) {
        if (isLimited(bytes)) {
            connection.add(bytes);
        }
    }

    /** Undoes {@link #queued}. A stalled message keeps its loan. May wake other streams. */
    public void dequeued(long bytes, Permit permit) {
        if (isLimited(bytes)) {
            connection.remove(bytes);
        }
        if (permit.loan() != null) {
            replaceLoan(permit.loan());
            if (!isStalled()) {
                replaceLoan(null);
            }
        }
    }

    private void replaceLoan(Overdrafts.@Nullable Loan next) {
        Overdrafts.Loan before = stalledLoan.getAndSet(next);
        if (before != null) {
            before.repay();
        }
    }

    /** Call this after sending a message. Charges it until {@link #wasRead}, if it has to wait. */
    public void sent(Call call, long bytes) {
        if (!isTenant || call.isReady()) {
            return;
        }
        memory.chargeBacklog(Use.WATCHES, bytes);
        if (isLimited(bytes)) {
            connection.add(bytes);
            stalledLongBytes.addAndGet(bytes);
        }
        stalledBytes.addAndGet(bytes);
        if (isClosed) {
            wasRead();
        }
    }

    public boolean isStalled() {
        return stalledBytes.get() > 0;
    }

    /** Whether another message may follow those that wait, although the call is not ready. */
    public boolean maySendAhead() {
        long bytes = stalledBytes.get();
        return hasShortQueue
                && bytes > 0
                && bytes < AHEAD_BYTES_MAX
                && memory.fitsBacklog(AHEAD_BYTES_MAX);
    }

    /** May wake other streams. */
    public void wasRead() {
        memory.releaseBacklog(Use.WATCHES, stalledBytes.getAndSet(0));
        connection.remove(stalledLongBytes.getAndSet(0));
        replaceLoan(null);
    }

    /** Call this when the call is over, and no more events are offered. */
    public void close() {
        isClosed = true;
        connection.forget(retry);
        memory.forgetBacklogWaiter(retry);
        Overdrafts.Account overdrafts = memory.share().overdrafts();
        if (overdrafts != null) {
            overdrafts.forget(retry);
        }
        wasRead();
    }
}
