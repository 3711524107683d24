package dev.plinth.server.clients.api;

import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.ReadView;
import dev.plinth.server.clients.api.Admission.Step;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.CallBarrier;
import dev.plinth.server.clients.call.Callers;
import dev.plinth.server.clients.call.Permit;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.context.ServiceLimits;
import dev.plinth.server.clients.fair.CallScheduler;
import dev.plinth.server.clients.fair.RequestKeys;
import dev.plinth.server.clients.policy.ResponseCharging;
import dev.plinth.server.fair.Costs;
import dev.plinth.server.fair.Flow;
import dev.plinth.server.fair.Resource;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.apply.RequestValidator;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * The steps of {@link Admission} in which a call may wait. Each returns true if the call may go on
 * now. Otherwise, the call is resumed later, or refused because its wait would be too long. What
 * the call acquires belongs to its {@link Permit}, which releases it when the call ends. Any
 * thread.
 *
 * <p>A call's <em>turn</em> is its permission to run, which the scheduler gives fairly to each
 * <em>flow</em>: a keyspace, a user or a connection. A <em>pair</em> is a stored key with its
 * value.
 */
final class AdmissionWaits {
    /** Requests that wait for a rate limit may together hold an eighth of the memory budget. */
    private static final int DELAYED_BUDGET_PARTS = 8;

    private final Admission admission;
    private final LocalMember member;
    private final KeyValueStore store;
    private final MemoryBudget memory;
    private final CallScheduler scheduler;
    private final Callers callers;
    private final ResponseCharging charging;
    private final ResponseSizes sizes;

    /**
     * A write on the fast path is not decoded, and estimating the size of the pair that it may
     * return would decode it. This limits how many such writes run at a time without that estimate.
     */
    private final Semaphore unestimated;

    private final Runnable endUnestimated;

    AdmissionWaits(ServiceContext context, Callers callers, Admission admission) {
        this.admission = admission;
        this.member = context.state().member();
        this.store = context.state().store();
        this.memory = context.memory();
        this.scheduler = context.scheduler();
        this.callers = callers;
        // A stored pair may be larger than the request limit if that was lowered, so assume at
        // least the default limit.
        int pairBytes =
                Math.max(
                        context.limits().requestBytesMax(),
                        ServiceLimits.DEFAULT.requestBytesMax());
        this.charging = context.state().policy().newResponseCharging(memory, pairBytes);
        this.sizes =
                new ResponseSizes(
                        store.watchHub()::isWatched, memory.limitBytes(), charging.prepaidBytes());
        this.unestimated = new Semaphore(charging.unestimatedWritesMax());
        this.endUnestimated = unestimated::release;
    }

    /**
     * Under contention, makes a long write wait for its turn before its bytes are received and take
     * memory. This comes before the first step of the admission.
     */
    boolean earlyTurn(KvCall call, int bytes) {
        Flow flow = scheduler.isContended() ? scheduler.flowOf(call.call()) : null;
        if (flow == null) {
            return true;
        }
        call.permit().markRequestPending();
        return scheduler.takeTurnOrWait(call.permit(), flow, Resource.WRITES, Costs.ofWrite(bytes));
    }

    /** Sets {@code call.flow}, and makes the call wait while its client exceeds a rate limit. */
    boolean rateLimits(KvCall call) {
        // The flow is looked up here, because that may check a token, and the step TURN may run
        // within the raft loop.
        call.flow = scheduler.flowOf(call.call());
        if (!scheduler.hasLimits()) {
            return true;
        }
        long heldMax =
                memory.isBounded() ? memory.limitBytes() / DELAYED_BUDGET_PARTS : Long.MAX_VALUE;
        return scheduler.passLimitsOrWait(call.permit(), call::message, call.bytes(), heldMax);
    }

    /**
     * Makes a linearizable read wait until this member has applied all that was committed before
     * it.
     */
    boolean readBarrier(KvCall call) {
        if (!call.isRead() || isSerializable(call)) {
            return true;
        }
        AfterBarrier barrier = new AfterBarrier(call, isShort(call));
        // The pin keeps the call's memory charged while the barrier holds it, even if it is
        // cancelled.
        call.permit().pin();
        member.readBarrier(barrier);
        barrier.asker = null;
        return false;
    }

    private static boolean isSerializable(KvCall read) {
        return read.message() instanceof RangeRequest range
                ? range.getSerializable()
                : RequestValidator.isSerializable((TxnRequest) read.message());
    }

    /**
     * Continues a linearizable read after its read barrier. If the barrier is passed while the call
     * is still asking for it, the read goes on at once. A later callback comes from within a turn
     * of the raft or apply loop, even on the same thread, and must not read for clients. A short
     * read then moves to its connection's event loop, which has to wake up for the response anyway.
     */
    private final class AfterBarrier implements BarrierCallback, Runnable {
        private final KvCall call;
        private final boolean isShort;

        /**
         * The thread that is asking for the barrier; null once it has done so. It is not volatile,
         * because for other threads the old value means the same as null.
         */
        private @Nullable Thread asker = Thread.currentThread();

        AfterBarrier(KvCall call, boolean isShort) {
            this.call = call;
            this.isShort = isShort;
        }

        @Override
        public void passed() {
            try {
                goOn();
            } finally {
                call.permit().unpin();
            }
        }

        private void goOn() {
            if (!isShort) {
                // A long read only asks for its turn on this thread. The step POOL then moves it to
                // the read pool, for which isOnPool must be false.
                call.isOnPool = false;
                run();
            } else if (Thread.currentThread().equals(asker)) {
                run();
            } else {
                call.call().later(this);
            }
        }

        @Override
        public void run() {
            admission.proceed(call);
        }

        @Override
        public void failed(RefusedException reason) {
            call.permit().unpin();
            call.refuse(reason);
        }
    }

    /** Asks the scheduler for a turn, on the resource and with the cost that suit the call. */
    boolean turn(KvCall call) {
        Flow flow = call.flow;
        if (flow == null) {
            return true;
        }
        Permit permit = call.permit();
        if (call.isRead() && isShort(call)) {
            // Health checks and the reads that prepare a compaction are exempt.
            boolean isExempt = RequestKeys.isExempt(call.message());
            return scheduler.admitShortOrWait(permit, flow, Costs.SHORT_CALL, isExempt);
        }
        call.isLongRead = call.isRead();
        long cost = call.isRead() ? flow.readCost() : call.writeCost();
        if (permit.tryKeepTurn(cost)) {
            return true;
        }
        if (call.isRead()) {
            return scheduler.takeTurnOrWait(permit, flow, Resource.READS, cost);
        }
        // Without contention, one write takes a turn for several, and the others get 0 here.
        long due = flow.sample(cost);
        return due == 0 || scheduler.takeTurnOrWait(permit, flow, Resource.WRITES, due);
    }

    boolean poolIfLong(KvCall call) {
        return call.isFastPath() || call.isOnPool || isShort(call) || pool(call);
    }

    /** Moves the call to the read pool, where it goes on. Always returns false. */
    boolean pool(KvCall call) {
        admission.proceedOnPool(call);
        return false;
    }

    /** Whether an event loop may read this, or check this write and estimate its response. */
    private boolean isShort(KvCall call) {
        return switch (call.message()) {
            case RangeRequest range -> range.getRangeEnd().isEmpty();
            case DeleteRangeRequest delete -> !memory.isBounded() || delete.getRangeEnd().isEmpty();
            case TxnRequest txn -> !call.isRead() && !ResponseSizes.isLong(txn);
            default -> true;
        };
    }

    /**
     * Makes a call that returns pairs wait while its client has too many unread responses. For such
     * a call that was cancelled, this returns false and nothing resumes it.
     */
    boolean unreadResponses(KvCall call) {
        if (!call.returnsPairs()) {
            return true;
        }
        // Asking isClientBehind first avoids allocating the retry task in the usual case.
        Permit permit = call.permit();
        return !call.isCancelled()
                && (!permit.isClientBehind() || permit.passUnreadOrWait(retryOf(call)));
    }

    private Runnable retryOf(KvCall call) {
        return () -> admission.retryFrom(Step.TURN, call);
    }

    /** Reserves the estimated memory for the stored pairs that a write will return or copy. */
    boolean responseMemory(KvCall call) throws RefusedException {
        if (call.isRead() || !call.copiesPairs() || !memory.isBounded()) {
            return true;
        }
        if (call.isFastPath() && unestimated.tryAcquire()) {
            call.permit().whenClosed(endUnestimated);
            return true;
        }
        if (!call.isCaughtUp && charging.mustCatchUp(call.message())) {
            catchUp(call, Step.TURN);
            return false;
        }
        try (ReadView view = store.read()) {
            long bytes =
                    switch (call.message()) {
                        case PutRequest put -> sizes.responseBytes(put, view);
                        case DeleteRangeRequest delete -> sizes.responseBytes(delete, view);
                        default -> sizes.responseBytes((TxnRequest) call.message(), view, call);
                    };
            call.keptBytes = charging.keptBytes(call.message());
            return charging.reserveOrWait(call.permit(), bytes, call.keptBytes, retryOf(call));
        }
    }

    /**
     * Adjusts the reservation of {@link #responseMemory} to the real size while the write is
     * applied, since the estimate may be outdated. Returns whether the response may be built.
     */
    boolean mayReturn(KvCall call, long bytes) {
        return charging.mayReturn(call.permit(), call.keptBytes + bytes);
    }

    /**
     * Sets {@code call.caller}. The call waits if this member has not applied the entry with its
     * token yet.
     */
    boolean user(KvCall call) throws RefusedException {
        Caller known = callers.known(call.call());
        if (known == null) {
            callers.identify(
                    call,
                    identified -> {
                        call.caller = identified;
                        admission.proceed(call);
                    });
            return false;
        }
        call.caller = known;
        call.madeBy(known.user());
        return true;
    }

    /** Waits until this member has applied all that is committed now, and then repeats a step. */
    void catchUp(KvCall call, Step step) {
        call.isCaughtUp = true;
        member.readBarrier(CallBarrier.pinning(call, () -> admission.retryFrom(step, call)));
    }
}
