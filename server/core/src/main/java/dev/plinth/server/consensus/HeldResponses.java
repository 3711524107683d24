package dev.plinth.server.consensus;

import dev.plinth.server.apply.Waiters;
import dev.plinth.server.member.ApplyResult;
import java.util.ArrayList;
import java.util.List;

/**
 * Collects the results of a batch of entries, and completes their waiters in groups. If each
 * response went out at once, a socket's thread would wake up and send a packet for nearly every
 * transaction.
 *
 * <p>A waiter stays registered while its result is held, so its deadline and a shutdown still reach
 * it. Only for the apply loop, which calls {@link #release} at the end of each batch.
 */
final class HeldResponses implements Waiters {
    static final int GROUP_MAX = 64;

    /** Keeps groups small if the entries are slow. */
    static final long HOLD_NANOS_MAX = 2_000_000;

    private final Waiters waiters;
    private final long[] ids = new long[GROUP_MAX];
    private final List<ApplyResult> results = new ArrayList<>(GROUP_MAX);
    private long firstStartNanos;

    HeldResponses(Waiters waiters) {
        this.waiters = waiters;
    }

    @Override
    public boolean isWaiting(long requestId) {
        return waiters.isWaiting(requestId);
    }

    @Override
    public void complete(long requestId, ApplyResult result) {
        release();
        waiters.complete(requestId, result);
    }

    @Override
    public void completeSoon(long requestId, ApplyResult result, long startNanos) {
        if (results.isEmpty()) {
            firstStartNanos = startNanos;
        }
        ids[results.size()] = requestId;
        results.add(result);
        if (results.size() == GROUP_MAX || startNanos - firstStartNanos >= HOLD_NANOS_MAX) {
            release();
        }
    }

    @Override
    public void release() {
        for (int i = 0; i < results.size(); i++) {
            waiters.complete(ids[i], results.get(i));
        }
        results.clear();
    }
}
