package dev.plinth.server.clients.api.kv;

import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.ReadView;
import dev.plinth.server.clients.api.kv.Admission.Step;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.CallBarrier;
import dev.plinth.server.clients.call.Callers;
import dev.plinth.server.clients.call.Permit;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.context.ServiceLimits;
import dev.plinth.server.clients.fair.CallScheduler;
import dev.plinth.server.clients.fair.RateLimitMatcher;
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
    private static final int RATE_LIMITED_BUDGET_DIVISOR = 8;

    private final Admission admission;
    private final LocalMember member;
    private final KeyValueStore store;
    private final MemoryBudget memory;
    private final CallScheduler scheduler;
    private final Callers callers;
    private final ResponseCharging charging;
    private final ResponseSizes sizes;

    /**
     * Limits how many writes run at a time without an estimate of their response's size. Only
     * simple writes skip the estimate: they are not decoded, and the estimate would require that.
     */
    private final Semaphore unestimatedWriteSlots;

    private final Runnable releaseUnestimatedSlot;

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
        this.unestimatedWriteSlots = new Semaphore(charging.unestimatedWritesMax());
        this.releaseUnestimatedSlot = unestimatedWriteSlots::release;
    }

    /**
     * Under contention, makes a long write wait for its turn before its bytes are received and take
     * memory. This comes before the first step of the admission.
     */
    boolean takeEarlyTurnOrWait(KvCall call, int bytes) {
        Flow flow = scheduler.isContended() ? scheduler.flowOf(call.call()) : null;
        if (flow == null) {
            return true;
        }
        call.permit().markRequestPending();
        return scheduler.takeTurnOrWait(call.permit(), flow, Resource.WRITES, Costs.ofWrite(bytes));
    }

    /**
     * Refuses a call whose client has not logged in, before its request is decoded. The call waits
     * if this member has not applied the entry with its token yet.
     */
    boolean passLoginOrWait(KvCall call) throws RefusedException {
        if (call.hasWaitedForLogin || callers.tryCheckLogin(call.call())) {
            return true;
        }
        call.hasWaitedForLogin = true;
        callers.identify(call, _ -> call.call().runLater(call::resumeAfterLogin));
        return false;
    }

    /** Sets {@code call.flow}, and makes the call wait while its client exceeds a rate limit. */
    boolean passRateLimitsOrWait(KvCall call) {
        // Looking up the flow may check a token. So it is done here and not in the step TURN, which
        // may run within the raft loop.
        call.flow = scheduler.flowOf(call.call());
        if (!scheduler.hasLimits()) {
            return true;
        }
        long heldMax =
                memory.isBounded()
                        ? memory.limitBytes() / RATE_LIMITED_BUDGET_DIVISOR
                        : Long.MAX_VALUE;
        return scheduler.passLimitsOrWait(call.permit(), call::message, call.bytes(), heldMax);
    }

    /**
     * Makes a linearizable read wait until this member has applied all that was committed before
     * it.
     */
    boolean passReadBarrierOrWait(KvCall call) {
        if (!call.isRead() || isSerializable(call)) {
            return true;
        }
        AfterBarrier barrier = new AfterBarrier(call, isShort(call));
        // The pin keeps the call's memory charged while the barrier holds it, even if it is
        // cancelled.
        call.permit().pin();
        member.readBarrier(barrier);
        barrier.requestingThread = null;
        return false;
    }

    private static boolean isSerializable(KvCall read) {
        return read.message() instanceof RangeRequest range
                ? range.getSerializable()
                : RequestValidator.isSerializable((TxnRequest) read.message());
    }

    /**
     * Continues a linearizable read after its read barrier. If the callback comes before {@code
     * member.readBarrier} has returned, and on the same thread, the read goes on at once. Any other
     * callback comes from the raft or apply loop, which must not run a client's read. A short read
     * then moves to its connection's event loop, which has to wake up for the response anyway.
     */
    private final class AfterBarrier implements BarrierCallback, Runnable {
        private final KvCall call;
        private final boolean isShort;

        /**
         * The thread that is inside {@code member.readBarrier}; null once that call has returned.
         * It need not be volatile: a thread only compares it with itself, so a stale value misleads
         * no other thread.
         */
        private @Nullable Thread requestingThread = Thread.currentThread();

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
                // the read pool, for which isOnReadPool must be false.
                call.isOnReadPool = false;
                run();
            } else if (Thread.currentThread().equals(requestingThread)) {
                run();
            } else {
                call.call().runLater(this);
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
    boolean takeTurnOrWait(KvCall call) {
        if (!call.isRead()) {
            call.beginWaiting();
        }
        Flow flow = call.flow;
        if (flow == null) {
            return true;
        }
        Permit permit = call.permit();
        if (call.isRead() && isShort(call)) {
            // Health checks and the reads that prepare a compaction are exempt.
            boolean isExempt = RateLimitMatcher.isExempt(call.message());
            return scheduler.admitShortOrWait(permit, flow, Costs.SHORT_CALL, isExempt);
        }
        call.isLongRead = call.isRead();
        long cost = call.isRead() ? flow.estimatedReadCost() : call.writeCost();
        if (permit.tryKeepTurn(cost)) {
            return true;
        }
        if (call.isRead()) {
            return scheduler.takeTurnOrWait(permit, flow, Resource.READS, cost);
        }
        // Without contention, writes are sampled: one takes a turn with the cost of several. The
        // others get the cost 0, and need no turn.
        long sampledCost = flow.sampleWrite(cost);
        return sampledCost == 0
                || scheduler.takeTurnOrWait(permit, flow, Resource.WRITES, sampledCost);
    }

    boolean moveToPoolIfLong(KvCall call) {
        return call.isSimple() || call.isOnReadPool || isShort(call) || moveToPool(call);
    }

    /**
     * Moves the call to the read pool, which continues it. Always returns false, because it must
     * not continue on this thread.
     */
    boolean moveToPool(KvCall call) {
        admission.proceedOnPool(call);
        return false;
    }

    /**
     * Whether the work is short enough for an event loop. For a write, that work is checking it and
     * estimating its response.
     */
    private boolean isShort(KvCall call) {
        return switch (call.message()) {
            case RangeRequest range -> range.getRangeEnd().isEmpty();
            case DeleteRangeRequest delete -> !memory.isBounded() || delete.getRangeEnd().isEmpty();
            case TxnRequest txn -> !call.isRead() && !ResponseSizes.hasKeyRanges(txn);
            default -> true;
        };
    }

    /**
     * Makes a call that returns pairs wait while its client has too many unread responses. For such
     * a call that was cancelled, this returns false and nothing resumes it.
     */
    boolean passBackpressureOrWait(KvCall call) {
        if (!call.returnsPairs()) {
            return true;
        }
        // Asking isClientBehind first avoids allocating the retry task in the usual case.
        Permit permit = call.permit();
        if (call.isCancelled()) {
            return false;
        }
        if (!permit.isClientBehind()) {
            return true;
        }
        call.withdraw();
        return permit.checkClientKeepsUpOrWait(retryOf(call));
    }

    private Runnable retryOf(KvCall call) {
        return () -> admission.retryFrom(Step.TURN, call);
    }

    /** Reserves the estimated memory for the stored pairs that a write will return or copy. */
    boolean reserveResponseOrWait(KvCall call) throws RefusedException {
        if (call.isRead() || !call.copiesPairs() || !memory.isBounded()) {
            return true;
        }
        if (call.isSimple() && unestimatedWriteSlots.tryAcquire()) {
            call.permit().whenClosed(releaseUnestimatedSlot);
            return true;
        }
        if (!call.isCaughtUp && charging.mustCatchUp(call.message())) {
            catchUp(call, Step.TURN);
            return false;
        }
        try (ReadView view = call.viewOf(store)) {
            long bytes =
                    switch (call.message()) {
                        case PutRequest put -> sizes.responseBytes(put, view);
                        case DeleteRangeRequest delete -> sizes.responseBytes(delete, view);
                        default -> sizes.responseBytes((TxnRequest) call.message(), view, call);
                    };
            call.keptValueBytes = charging.keptValueBytes(call.message());
            return charging.reserveOrWait(call.permit(), bytes, call.keptValueBytes, retryOf(call));
        }
    }

    /**
     * Adjusts the reservation of {@link #reserveResponseOrWait} to the real size while the write is
     * applied, since the estimate may be outdated. Returns whether the response may be built.
     */
    boolean tryResizeResponseReservation(KvCall call, long bytes) {
        return charging.mayBuildResponse(call.permit(), call.keptValueBytes + bytes);
    }

    /**
     * Sets {@code call.caller}. The call waits if this member has not applied the entry with its
     * token yet.
     */
    boolean identifyUserOrWait(KvCall call) throws RefusedException {
        Caller known = callers.tryIdentify(call.call());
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
        call.recordUser(known.user());
        return true;
    }

    /** Waits until this member has applied all that is committed now, and then repeats a step. */
    void catchUp(KvCall call, Step step) {
        call.isCaughtUp = true;
        member.readBarrier(CallBarrier.pinning(call, () -> admission.retryFrom(step, call)));
    }
}
