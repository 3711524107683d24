package dev.plinth.keyspaces.policy;

import dev.plinth.keyspaces.memory.OvercommitPool;
import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.server.clients.budget.ConnectionBacklog;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.policy.ChargingWatchLimiter;
import dev.plinth.server.rpc.Call;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Limits the memory of the messages that wait on one watch stream of a keyspace, since many unread
 * streams could fill the shared heap. The superclass says which messages are tiny, short or long.
 *
 * <p>A long message stays charged to the keyspace's memory budget until the client has read it.
 * Unread messages, the <i>backlog</i>, normally get a quarter of the budget. A second quarter is
 * the <i>reserve</i>. A long message may use the reserve only while its connection has few unread
 * long messages. So a client that has stopped reading leaves the reserve to others.
 *
 * <p>A <i>loan</i> is memory beyond the budget, from the process's {@link OvercommitPool}. A
 * message needs one if it exceeds the whole budget. Messages also get loans if many clients that
 * have stopped reading fill the reserve together, so that the other streams do not wait for ever.
 *
 * <p>A short message also stays charged if the call's send queue is full, but it only waits when
 * the whole budget is full. Tiny messages are not charged if the client reads them. Thread-safe.
 */
final class TenantWatchLimiter extends ChargingWatchLimiter {
    /** The heap that a waiting response without events takes, besides its encoded bytes. */
    private static final int RESPONSE_OVERHEAD_BYTES = 256;

    /** This many responses without events may wait on a stream although the budget is full. */
    private static final int RESPONSES_MAX_WHEN_FULL = 4;

    private final OvercommitPool.Account overcommit;

    /** The loan of a message that is sent but not read, if there is one. */
    private final AtomicReference<@Nullable Grant> unreadLoan = new AtomicReference<>();

    TenantWatchLimiter(
            Call call,
            ConnectionBacklog connection,
            MemoryBudget memory,
            OvercommitPool.Account overcommit,
            Runnable retry) {
        super(
                memory,
                connection,
                retry,
                weightOf(/* isJson= */ call.isLocal()),
                /* hasShortQueue= */ call.keepQueueShort());
        this.overcommit = overcommit;
    }

    /**
     * Returns the charge for events. Long events are charged their size in the heap, or, if that is
     * more, the size that they may reach with their previous key-value pairs ({@code prev_kv}).
     */
    @Override
    public long chargeOf(WatchEvents events, boolean withPrevKv) {
        long bytes = events.encodedBytes();
        if (!isLong(bytes)) {
            return bytes;
        }
        long sentBytes = withPrevKv ? (1 + PREV_KV_RATIO_MAX) * bytes : bytes;
        return Math.max(events.heapBytes(), sentBytes);
    }

    @Override
    public @Nullable Grant tryReserve(long bytes, boolean withPrevKv) {
        if (bytes <= TINY_BYTES_MAX) {
            return Grant.FREE;
        }
        if (!isLong(bytes)) {
            return fitOrBorrow(withPrevKv ? bytes + prevKvBytesMaxWhenFull(bytes) : bytes);
        }
        if (!hasConnectionRoom()) {
            return null;
        }
        if (memory.backlog().hasReserve(retry)) {
            return fitOrBorrow(bytes);
        }
        return memory.backlog().isReserveStuck() ? borrow(bytes) : null;
    }

    private @Nullable Grant fitOrBorrow(long bytes) {
        return memory.backlog().fits(bytes) ? Grant.FREE : borrow(bytes);
    }

    private @Nullable Grant borrow(long bytes) {
        OvercommitPool.Loan loan = overcommit.tryBorrow(bytes, retry);
        return loan == null ? null : loan::repay;
    }

    @Override
    public void responseQueued(int size) {
        memory.backlog().charge(Use.WATCHES, RESPONSE_OVERHEAD_BYTES + (long) size);
    }

    @Override
    public void responseDequeued(int size) {
        memory.backlog().release(Use.WATCHES, RESPONSE_OVERHEAD_BYTES + (long) size);
    }

    @Override
    public boolean mayQueueResponse(int queuedResponses) {
        return queuedResponses < RESPONSES_MAX_WHEN_FULL
                || memory.backlog().fits(RESPONSE_OVERHEAD_BYTES);
    }

    /**
     * Releases a message's loan, or keeps it until {@link #onClientRead} if the client has unread
     * messages.
     */
    @Override
    public void dequeued(long bytes, Grant grant) {
        super.dequeued(bytes, grant);
        if (!grant.equals(Grant.FREE)) {
            replaceLoan(grant);
            if (!isStalled()) {
                replaceLoan(null);
            }
        }
    }

    private void replaceLoan(@Nullable Grant next) {
        Grant before = unreadLoan.getAndSet(next);
        if (before != null) {
            before.release();
        }
    }

    @Override
    protected long roomToSendAhead() {
        return QUEUE_BYTES;
    }

    @Override
    public void onClientRead() {
        super.onClientRead();
        replaceLoan(null);
    }

    @Override
    public void close() {
        overcommit.forget(retry);
        super.close();
    }
}
