package dev.plinth.server.replication.proposals;

import dev.plinth.server.state.apply.Waiters;
import dev.plinth.server.state.result.ApplyResult;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * Collects the results of a batch of entries, and completes their waiters in groups. If each
 * response went out at once, a socket's thread would wake up and send a packet for nearly every
 * transaction.
 *
 * <p>A waiter stays registered while its result is held, so its deadline and a shutdown still reach
 * it. The apply loop calls {@link #releaseHeldResults} at the end of each batch and before an entry
 * that may be slow. If an entry is unexpectedly slow, another thread calls {@link
 * #releaseFromOtherThread}. All other methods are only for the apply loop.
 */
public final class ResponseBatcher implements Waiters {
    static final int GROUP_MAX = 64;

    /** A group is released after this time, which keeps groups small if the entries are slow. */
    static final long HOLD_NANOS_MAX = 2_000_000;

    private final Waiters waiters;
    private final long[] ids = new long[GROUP_MAX];

    /**
     * The held results. The apply loop and {@link #releaseFromOtherThread} may both complete the
     * same waiter, and only the first call reaches it.
     */
    private final AtomicReferenceArray<@Nullable ApplyResult> results =
            new AtomicReferenceArray<>(GROUP_MAX);

    private int count;
    private long firstStartNanos;

    public ResponseBatcher(Waiters waiters) {
        this.waiters = waiters;
    }

    @Override
    public boolean isWaiting(long requestId) {
        return waiters.isWaiting(requestId);
    }

    @Override
    public boolean hasMemoryForResponse(long requestId, long bytes) {
        return waiters.hasMemoryForResponse(requestId, bytes);
    }

    @Override
    public void complete(long requestId, ApplyResult result) {
        releaseHeldResults();
        waiters.complete(requestId, result);
    }

    @Override
    public void completeSoon(long requestId, ApplyResult result, long startNanos) {
        if (count == 0) {
            firstStartNanos = startNanos;
        }
        ids[count] = requestId;
        results.setRelease(count++, result);
        if (count == GROUP_MAX || startNanos - firstStartNanos >= HOLD_NANOS_MAX) {
            releaseHeldResults();
        }
    }

    @Override
    public void releaseHeldResults() {
        for (int i = 0; i < count; i++) {
            ApplyResult result = results.getAndSet(i, null);
            if (result != null) {
                waiters.complete(ids[i], result);
            }
        }
        count = 0;
    }

    /** Completes the held waiters while the apply loop is busy with a later entry. Any thread. */
    public void releaseFromOtherThread() {
        for (int i = 0; i < GROUP_MAX; i++) {
            ApplyResult result = results.get(i);
            long id = ids[i];
            // The compareAndSet changes nothing. It only checks that the slot was not reused while
            // the id was read: each entry has its own result object, so if that is still there, the
            // id belongs to it.
            if (result != null && results.compareAndSet(i, result, result)) {
                // Complete the waiter before clearing the slot. Otherwise, the apply loop could
                // find the slot empty while the waiter is still registered, take the proposal for
                // lost, and propose it again.
                waiters.complete(id, result);
                var _ = results.compareAndSet(i, result, null);
            }
        }
    }
}
