package dev.plinth.server.clients.api.lease;

import dev.plinth.mvcc.lease.LeaseTimeToLive;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.server.clients.api.shared.EarlyCommits;
import dev.plinth.server.clients.api.shared.Proposer;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.LeaseCalls;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.Clock;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.FutureTask;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.function.Function;

/**
 * Renews leases and tells their time to live from this member's own lessor. It serves this member's
 * clients and the requests that followers forward, and works only while this member is the leader.
 */
public final class LocalLeases implements LeaseCalls {
    /**
     * The most requests for a lease's keys that may wait or run on the read pool. This is enough
     * for four followers. Their own limits do not suffice, because a request stays queued here
     * after it has timed out on the follower. Followers try again after a refusal.
     */
    private static final int PENDING_KEY_LISTINGS_MAX = 16;

    private final Semaphore keyListingPermits = new Semaphore(PENDING_KEY_LISTINGS_MAX);
    private final LocalMember member;
    private final Lessor lessor;
    private final LeaseRenewal renewal;
    private final Executor readPool;
    private final Clock clock;

    /**
     * Creates an instance that lists a lease's keys on the calling thread. Use it only if that
     * thread is never an event loop.
     */
    public LocalLeases(
            LocalMember member,
            Lessor lessor,
            int requestBytesMax,
            Executor background,
            Clock clock) {
        this(member, lessor, requestBytesMax, background, Runnable::run, clock);
    }

    /**
     * @param requestBytesMax maximum size of a proposal
     * @param background continues requests that had to wait
     * @param readPool lists the keys of a lease
     */
    public LocalLeases(
            LocalMember member,
            Lessor lessor,
            int requestBytesMax,
            Executor background,
            Executor readPool,
            Clock clock) {
        this.member = member;
        this.readPool = readPool;
        this.lessor = lessor;
        this.clock = clock;
        this.renewal =
                new LeaseRenewal(
                        member,
                        lessor,
                        new Proposer(member, requestBytesMax, MemoryBudget.unbounded()),
                        background,
                        clock);
    }

    @Override
    public CompletionStage<Long> renew(long id) {
        CompletableFuture<Long> renewed = new CompletableFuture<>();
        renewal.renew(
                id,
                new LeaseRenewal.Callback() {
                    @Override
                    public void renewed(long ttlSeconds) {
                        if (ttlSeconds == 0) {
                            failed(RefusedException.of(EtcdError.LEASE_NOT_FOUND));
                        } else {
                            renewed.complete(ttlSeconds);
                        }
                    }

                    @Override
                    public void failed(RefusedException reason) {
                        renewed.completeExceptionally(reason);
                    }
                });
        return renewed;
    }

    @Override
    public CompletionStage<LeaseTimeToLive> timeToLive(long id, boolean withKeys) {
        return timeToLive(id, withKeys, found -> found);
    }

    @Override
    public <T> CompletionStage<T> timeToLive(
            long id, boolean withKeys, Function<LeaseTimeToLive, T> convert) {
        CompletableFuture<T> result = new CompletableFuture<>();
        Runnable find =
                () -> {
                    try {
                        result.complete(convert.apply(find(id, withKeys)));
                    } catch (RefusedException reason) {
                        result.completeExceptionally(reason);
                    }
                };
        // A follower may commit an entry before this leader does. So first wait for such entries,
        // if they could change the answer.
        EarlyCommits.awaitTimeToLive(
                id,
                withKeys,
                member,
                lessor,
                BarrierCallback.of(
                        withKeys ? () -> runOnPool(find, result) : find,
                        result::completeExceptionally));
        return result;
    }

    /**
     * Runs the work on the read pool. Fails {@code result} if too many listings of keys are
     * pending, the pool stops, or the work throws.
     */
    private void runOnPool(Runnable work, CompletableFuture<?> result) {
        if (!keyListingPermits.tryAcquire()) {
            result.completeExceptionally(RefusedException.of(EtcdError.TOO_MANY_REQUESTS));
            return;
        }
        // Use a FutureTask, because a pool that stops cancels the futures that it drops, and done()
        // then fails the result.
        FutureTask<Boolean> task =
                new FutureTask<>(work, true) {
                    @Override
                    protected void done() {
                        keyListingPermits.release();
                        if (isCancelled()) {
                            result.completeExceptionally(RefusedException.of(EtcdError.STOPPED));
                        } else if (state() == State.FAILED) {
                            result.completeExceptionally(RefusedException.of(exceptionNow()));
                        }
                    }
                };
        try {
            readPool.execute(task);
        } catch (RejectedExecutionException _) {
            task.cancel(false);
        }
    }

    private LeaseTimeToLive find(long id, boolean withKeys) throws RefusedException {
        LeaseTimeToLive found = lessor.timeToLive(id, withKeys, clock.monotonicNanos());
        if (found == null) {
            throw RefusedException.of(EtcdError.LEASE_NOT_FOUND);
        }
        if (!lessor.isPrimary()) {
            // Lease times are only tracked on the leader, so the caller must ask the new one.
            throw RefusedException.of(EtcdError.NOT_LEADER);
        }
        return found;
    }
}
