package dev.plinth.server.clients.api.lease;

import dev.plinth.server.clients.call.Permit;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.clients.fair.CallScheduler;
import dev.plinth.server.fair.Flow;
import dev.plinth.server.fair.Resource;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Schedules the steps of one {@code LeaseTimeToLive} or {@code LeaseLeases} call, for {@link
 * LeaseService}. Each long step runs on the read pool, in a <em>turn</em> of its own: a permission
 * to run, which the scheduler shares fairly between clients. So the call holds no turn while it
 * waits for the log, the leader, memory or its client. Only one step runs at a time.
 */
final class LeaseQuery {
    interface Step {
        void run() throws RefusedException;
    }

    final UnaryCall unaryCall;
    private final CallScheduler scheduler;

    /** The client's share in the scheduler; null if calls are not scheduled. */
    private final @Nullable Flow flow;

    private final Executor readPool;
    private volatile @Nullable Turn turn;
    private volatile @Nullable CompletionStage<?> forwarded;
    private volatile boolean hasEnded;

    /**
     * Creates the query for a call. Do not call this on the raft or apply loop, because {@link
     * CallScheduler#flowOf} may check a token.
     */
    static LeaseQuery of(UnaryCall call, CallScheduler scheduler, Executor readPool) {
        LeaseQuery query = new LeaseQuery(call, scheduler, readPool);
        call.permit().whenClosed(query::onCallEnded);
        return query;
    }

    private LeaseQuery(UnaryCall unaryCall, CallScheduler scheduler, Executor readPool) {
        this.unaryCall = unaryCall;
        this.scheduler = scheduler;
        this.flow = scheduler.flowOf(unaryCall.call());
        this.readPool = readPool;
    }

    /**
     * Runs a step on the pool, once the scheduler gives it a turn. Does nothing if the call has
     * ended.
     */
    void runInTurn(long cost, Step step) {
        Turn own = new Turn(step);
        turn = own;
        if (hasEnded) {
            return;
        }
        if (flow == null || scheduler.takeTurnOrWait(own.permit, flow, Resource.READS, cost)) {
            // The step need not wait, so start it now.
            own.resumeAfterWait();
        }
    }

    /**
     * Gets the memory for the response. Returns false if the call was refused, or if it waits for
     * memory or for its client. After such a wait, {@code retry} runs.
     */
    boolean reserveOrWait(long bytes, Runnable retry) {
        return unaryCall.permit().checkClientKeepsUpOrWait(retry)
                && unaryCall.permit().reserveOrWait(bytes, retry);
    }

    /**
     * Registers a request that was forwarded to the leader. It is cancelled when the call ends, so
     * that no queue keeps the call in memory.
     */
    void cancelWithCall(CompletionStage<?> request) {
        forwarded = request;
        if (hasEnded) {
            onCallEnded();
        }
    }

    private void onCallEnded() {
        hasEnded = true;
        Turn latest = turn;
        if (latest != null) {
            latest.permit.close();
        }
        CompletionStage<?> request = forwarded;
        if (request != null) {
            request.toCompletableFuture().cancel(false);
        }
    }

    /**
     * One step and its turn. It has a permit of its own to hold that turn, because the next step
     * may begin before this turn has ended.
     */
    private final class Turn implements Permit.Holder {
        private final Permit permit;
        private final Step step;

        Turn(Step step) {
            this.permit = unaryCall.permit().forStep(this);
            this.step = step;
        }

        @Override
        public void refuse(RefusedException reason) {
            unaryCall.refuse(reason);
        }

        @Override
        public void resumeAfterWait() {
            try {
                unaryCall.permit().runOn(readPool, this::run);
            } catch (RejectedExecutionException stopped) {
                permit.giveUpTurn();
                unaryCall.failWith(stopped);
            }
        }

        private void run() {
            try {
                if (!hasEnded) {
                    step.run();
                }
            } catch (RefusedException | RuntimeException | Error fault) {
                unaryCall.failWith(fault);
            } finally {
                // If the call still has no response, this step has only begun a wait. Its duration
                // then says nothing about the machine's speed.
                permit.endTurn(/* isMeasured= */ !unaryCall.isAwaited());
            }
        }
    }
}
