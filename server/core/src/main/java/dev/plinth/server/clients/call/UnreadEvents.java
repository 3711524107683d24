package dev.plinth.server.clients.call;

import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.shared.memory.Overdrafts;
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
 * the process's {@link Overdrafts}. Thread-safe; short messages cost nothing.
 */
public final class UnreadEvents {
    /** How many times the size of events their previous pairs may add to a plain message. */
    public static final int PREVIOUS_RATIO_MAX = 2;

    /** Up to this size, a stream that can send gets events whatever the others hold. */
    private static final int SHORT_BYTES_MAX = 16 << 10;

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
    private final OfConnection connection;
    private final Runnable retry;

    /** What is charged for a message that is sent, but not read. */
    private final AtomicLong stalledBytes = new AtomicLong();

    /** The loan for that message, if it has one. */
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
        this.retry = retry;
    }

    /** Whether a message of this size counts here. */
    public boolean isLimited(long bytes) {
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
    public @Nullable Permit tryReserve(long bytes) {
        if (!isLimited(bytes)) {
            return Permit.WITHOUT_LOAN;
        }
        if (!connection.isWithin(memory.largestBytes() / CONNECTION_BUDGET_PARTS, retry)
                || !memory.hasBacklogReserve(retry)) {
            return null;
        }
        Overdrafts.Account overdrafts = memory.share().overdrafts();
        if (overdrafts == null || memory.fitsBacklog(bytes)) {
            return Permit.WITHOUT_LOAN;
        }
        Overdrafts.Loan loan = overdrafts.tryBorrow(bytes, retry);
        return loan == null ? null : new Permit(loan);
    }

    /**
     * How much previous pairs may add to events without waiting for memory. Short events pass
     * whatever the others hold, so they must stay short while the budget is full.
     */
    public int addedBytesMax(WatchEvents events, int usualBytes) {
        long bytes = events.encodedBytes();
        return isTenant && !isLimited(bytes) && !memory.fitsBacklog(usualBytes)
                ? (int) (SHORT_BYTES_MAX - bytes)
                : usualBytes;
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

    /** Charges a long message until {@link #wasRead}. */
    public void stalled(long bytes) {
        memory.chargeBacklog(Use.WATCHES, bytes);
        connection.add(bytes);
        stalledBytes.addAndGet(bytes);
        if (isClosed) {
            wasRead();
        }
    }

    public boolean isStalled() {
        return stalledBytes.get() > 0;
    }

    /** May wake other streams. */
    public void wasRead() {
        long bytes = stalledBytes.getAndSet(0);
        memory.releaseBacklog(Use.WATCHES, bytes);
        connection.remove(bytes);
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
