package dev.plinth.server.clients.api;

import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.ReadView;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.StoreMemory;
import dev.plinth.server.clients.call.CallGuard;
import dev.plinth.server.clients.call.Callers;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.context.ServiceLimits;
import dev.plinth.server.clients.encoding.FastPathWrite;
import dev.plinth.server.clients.fair.CallScheduler;
import dev.plinth.server.clients.fair.RequestKeys;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.clients.policy.ResponseCharging;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.fair.Costs;
import dev.plinth.server.fair.Flow;
import dev.plinth.server.fair.Resource;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.apply.BackendQuota;
import dev.plinth.server.state.apply.NamespaceCheck;
import dev.plinth.server.state.apply.RequestValidator;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.auth.RequestRights;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * What a range, put, deletion or transaction has to pass before it is read or proposed.
 *
 * <p>The steps run on the call's event loop. A step that has to wait returns false, and sees to it
 * that {@link #proceed} runs again, perhaps on another thread. A step that refuses the call throws.
 */
final class Admission {
    /** The steps, in their order. Each one lets the calls pass that it does not concern. */
    private enum Step {
        /** The checks at the start of every call. */
        GUARD,
        /** The database, the index and the leases have room. */
        ROOM,
        /** The request is valid. */
        FORM,
        // A transaction with very many operations goes on only on the pool, and with its rights.
        EARLY_USER,
        EARLY_POOL,
        EARLY_RIGHTS,
        /** A transaction writes no key twice. */
        OVERLAP,
        /** The caller is within its limits per second. */
        LIMITS,
        /** A linearizable read waits for all that was committed before it. */
        BARRIER,
        /**
         * It is the caller's turn. A call that waits for its client or for memory gives that up.
         */
        TURN,
        /** Work on intervals leaves the event loop. */
        POOL,
        /** The client has taken most of its earlier responses. */
        UNREAD_RESPONSES,
        /**
         * A write has the memory for its response, and for the values that it keeps. A read gets
         * that once it knows the size.
         */
        RESPONSE_MEMORY,
        /** The user is known. */
        USER,
        /** Old members would execute a transaction in the same way; see {@link OldMemberCheck}. */
        OLD_MEMBERS,
        /** A write fits into the quotas of its key prefixes. */
        QUOTAS
    }

    private static final List<Step> STEPS = List.of(Step.values());

    /** Nested transactions may contain far more operations than {@code --max-txn-ops}. */
    static final int SHORT_TXN_OPERATIONS = 1024;

    /** Requests that wait for a limit may hold such a part of the budget. */
    private static final int DELAYED_BUDGET_PARTS = 8;

    private final LocalMember member;
    private final KeyValueStore store;
    private final AuthStore auth;
    private final StoreMemory storeMemory;
    private final MemoryBudget memory;
    private final Executor pool;
    private final int txnOperationsMax;
    private final ClientPolicy policy;
    private final ResponseCharging charging;
    private final CallGuard guard;
    private final SpaceCheck space;
    private final RequestValidator validator;
    private final Callers callers;
    private final RequestRights rights;
    private final ResponseSizes sizes;
    private final OldMemberCheck oldMembers;
    private final NamespaceCheck namespaces;
    private final Proposer proposer;
    private final KvService reads;
    private final CallScheduler scheduler;

    /** One permit for each write that may return a pair of unknown size. */
    private final Semaphore unestimated;

    private final Runnable endUnestimated;

    Admission(
            ServiceContext context,
            CallGuard guard,
            SpaceCheck space,
            Callers callers,
            Proposer proposer,
            KvService reads) {
        this.member = context.state().member();
        this.store = context.state().store();
        this.auth = context.state().auth();
        this.storeMemory = context.state().memory();
        this.memory = context.memory();
        this.pool = context.threads().reads();
        this.txnOperationsMax = context.limits().txnOperationsMax();
        this.guard = guard;
        this.space = space;
        this.validator = new RequestValidator(txnOperationsMax);
        this.callers = callers;
        this.rights = new RequestRights(auth, store.lessor());
        this.oldMembers = new OldMemberCheck(context.state(), rights, reads.executor());
        this.namespaces = new NamespaceCheck(store.quotas());
        this.proposer = proposer;
        this.reads = reads;
        this.scheduler = context.scheduler();
        // Values may be older than a limit that was lowered.
        int pairBytes =
                Math.max(
                        context.limits().requestBytesMax(),
                        ServiceLimits.DEFAULT.requestBytesMax());
        this.policy = context.state().policy();
        this.charging = policy.newResponseCharging(memory, pairBytes);
        this.sizes =
                new ResponseSizes(
                        store.watchHub()::isWatched, memory.limitBytes(), charging.prepaidBytes());
        this.unestimated = new Semaphore(charging.unestimatedWritesMax());
        this.endUnestimated = unestimated::release;
    }

    boolean hasUsers() {
        return auth.isEnabled();
    }

    int txnOperationsMax() {
        return txnOperationsMax;
    }

    Proposer proposer() {
        return proposer;
    }

    /** Takes a call through its remaining steps, and then carries it out. */
    void proceed(KvCall call) {
        try {
            while (call.nextStep < STEPS.size()) {
                if (!passes(STEPS.get(call.nextStep++), call)) {
                    return;
                }
            }
            if (call.isRead()) {
                reads.read(call, () -> repeat(Step.TURN, call));
            } else {
                propose(call);
            }
        } catch (RefusedException | RuntimeException | Error fault) {
            call.failWith(fault);
        }
    }

    /** Goes on after a wait for a limit or a turn. */
    void resume(KvCall call) {
        try {
            if (call.isOnPool) {
                var _ = moveToPool(call);
            } else {
                proceed(call);
            }
        } catch (RejectedExecutionException _) {
            call.refuse(RefusedException.of(EtcdError.STOPPED));
        }
    }

    /** During a flood, a long request waits for its turn before it takes memory. */
    boolean mayArrive(KvCall call, int bytes) {
        Flow flow = scheduler.isContended() ? scheduler.flowOf(call.call()) : null;
        if (flow == null) {
            return true;
        }
        call.markRequestPending();
        return scheduler.takeTurnOrWait(call, flow, Resource.WRITES, Costs.ofWrite(bytes));
    }

    private boolean checkLimits(KvCall call) {
        // Now, because the turn may be taken within the raft loop.
        call.flow = scheduler.flowOf(call.call());
        if (!scheduler.hasLimits()) {
            return true;
        }
        long heldMax =
                memory.isBounded() ? memory.limitBytes() / DELAYED_BUDGET_PARTS : Long.MAX_VALUE;
        return scheduler.passLimitsOrWait(call, call::message, call.bytes(), heldMax);
    }

    private boolean takeTurnOrWait(KvCall call) {
        Flow flow = call.flow;
        if (flow == null) {
            return true;
        }
        if (call.isRead() && isShort(call)) {
            boolean isExempt = RequestKeys.isExempt(call.message());
            return scheduler.admitShortOrWait(call, flow, Costs.SHORT_CALL, isExempt);
        }
        call.isLongRead = call.isRead();
        long cost = call.isRead() ? flow.readCost() : call.writeCost();
        if (call.tryKeepTurn(cost)) {
            return true;
        }
        if (call.isRead()) {
            return scheduler.takeTurnOrWait(call, flow, Resource.READS, cost);
        }
        long due = flow.sample(cost);
        return due == 0 || scheduler.takeTurnOrWait(call, flow, Resource.WRITES, due);
    }

    private boolean passes(Step step, KvCall call) throws RefusedException {
        return switch (step) {
            case GUARD -> checkGuard(call);
            case ROOM -> checkRoom(call);
            case FORM -> call.isFastPath() || checkForm(call);
            case EARLY_USER -> !call.hasManyOperations || identify(call);
            case EARLY_POOL -> !call.hasManyOperations || moveToPool(call);
            case EARLY_RIGHTS -> !call.hasManyOperations || checkRights(call);
            case OVERLAP -> call.isFastPath() || checkOverlap(call);
            case LIMITS -> checkLimits(call);
            case BARRIER -> !call.isRead() || isSerializable(call) || awaitBarrier(call);
            case TURN -> takeTurnOrWait(call);
            case POOL -> call.isFastPath() || call.isOnPool || isShort(call) || moveToPool(call);
            case UNREAD_RESPONSES -> !call.returnsPairs() || awaitClient(call);
            case RESPONSE_MEMORY -> call.isRead() || !call.copiesPairs() || reserveResponse(call);
            case USER -> identify(call);
            case OLD_MEMBERS -> call.isRead() || !oldMembers.appliesTo(call) || checkRanges(call);
            case QUOTAS -> call.isRead() || store.quotas().isEmpty() || checkQuotas(call);
        };
    }

    private void propose(KvCall call) throws RefusedException {
        call.finishEntry(member.nextRequestId());
        proposer.charge(call.entry(), call.entryLength());
        call.proposing();
        call.proposalBegins(/* requestBytes= */ 0);
        member.propose(call);
        call.proposed();
    }

    private boolean moveToPool(KvCall call) {
        call.isOnPool = true;
        call.runOn(pool, () -> proceed(call));
        return false;
    }

    /** Goes back to a step after a wait. Whoever ends that must not be kept. */
    private void repeat(Step step, KvCall call) {
        call.nextStep = STEPS.indexOf(step);
        var _ = moveToPool(call);
    }

    private boolean checkGuard(KvCall call) throws RefusedException {
        boolean isLocal =
                call.isRead()
                        && call.message() instanceof RangeRequest range
                        && range.getSerializable();
        guard.check(/* allowedOnLearner= */ isLocal, call.call().headers());
        return true;
    }

    private boolean checkRoom(KvCall call) throws RefusedException {
        if (call.isFastPath()) {
            space.check(FastPathWrite.chargeBytes(call.summary()));
            if (FastPathWrite.hasPut(call.summary())) {
                policy.checkPut();
                storeMemory.checkPut(FastPathWrite.hasLease(call.summary()));
            }
        } else if (call.message() instanceof PutRequest put) {
            space.check(BackendQuota.charge(put));
            policy.checkPut();
            storeMemory.check(put);
        } else if (call.message() instanceof TxnRequest txn) {
            space.check(BackendQuota.charge(txn));
            if (policy.arePutsRefused() && StoreMemory.hasPut(txn)) {
                policy.checkPut();
            }
            storeMemory.check(txn);
        }
        return true;
    }

    private boolean checkForm(KvCall call) throws RefusedException {
        switch (call.message()) {
            case RangeRequest range -> validator.check(range);
            case PutRequest put -> validator.check(put);
            case DeleteRangeRequest delete -> validator.check(delete);
            default -> {
                TxnRequest txn = (TxnRequest) call.message();
                call.hasManyOperations = validator.checkOperations(txn) > SHORT_TXN_OPERATIONS;
                policy.checkTxn(txn);
            }
        }
        return true;
    }

    private boolean checkRights(KvCall call) throws RefusedException {
        rights.check((TxnRequest) call.message(), call.caller);
        return true;
    }

    private boolean checkOverlap(KvCall call) throws RefusedException {
        if (call.message() instanceof TxnRequest txn) {
            validator.checkOverlap(txn);
        }
        return true;
    }

    private static boolean isSerializable(KvCall read) {
        return read.message() instanceof RangeRequest range
                ? range.getSerializable()
                : RequestValidator.isSerializable((TxnRequest) read.message());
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

    private boolean awaitBarrier(KvCall call) {
        AfterBarrier barrier = new AfterBarrier(call, isShort(call));
        call.pin();
        member.readBarrier(barrier);
        barrier.asker = null;
        return false;
    }

    /**
     * Goes on at once only if the barrier is passed at once. A later call comes from within a turn
     * of the raft or apply loop, even on the same thread, and must not read for clients. A short
     * read then goes to its connection's loop, which has to wake up for the response anyway.
     */
    private final class AfterBarrier implements BarrierCallback, Runnable {
        private final KvCall call;
        private final boolean isShort;

        /** Not volatile: for other threads, the old value means the same as null. */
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
                call.unpin();
            }
        }

        private void goOn() {
            if (!isShort) {
                // This only takes its turn, and then moves to the pool.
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
            proceed(call);
        }

        @Override
        public void failed(RefusedException reason) {
            call.unpin();
            call.refuse(reason);
        }
    }

    private boolean awaitClient(KvCall call) {
        return !call.isCancelled()
                && !(call.isClientBehind() && call.putOff(() -> repeat(Step.TURN, call)));
    }

    private boolean reserveResponse(KvCall call) throws RefusedException {
        if (!memory.isBounded()) {
            return true;
        }
        if (call.isFastPath() && unestimated.tryAcquire()) {
            call.whenEnded(endUnestimated);
            return true;
        }
        if (!call.isCaughtUp && charging.mustCatchUp(call.message())) {
            call.isCaughtUp = true;
            member.readBarrier(CallBarrier.pinning(call, () -> repeat(Step.TURN, call)));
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
            return charging.reserve(call, bytes, call.keptBytes, () -> repeat(Step.TURN, call));
        }
    }

    /** Other writes may have outdated the estimate. */
    boolean mayReturn(KvCall call, long bytes) {
        return charging.mayReturn(call, call.keptBytes + bytes);
    }

    private boolean identify(KvCall call) throws RefusedException {
        Caller known = callers.known(call.call());
        if (known == null) {
            callers.identify(
                    call,
                    late -> {
                        call.caller = late;
                        proceed(call);
                    });
            return false;
        }
        call.caller = known;
        call.madeBy(known.user());
        return true;
    }

    private boolean checkRanges(KvCall call) throws RefusedException {
        try {
            oldMembers.check((TxnRequest) call.message(), call.caller, call);
            return true;
        } catch (RefusedException refused) {
            return catchUpOrRefuse(Step.OLD_MEMBERS, call, refused);
        }
    }

    /** Only an early check, which keeps the log from filling. Applying the write decides. */
    private boolean checkQuotas(KvCall call) throws RefusedException {
        // The view and the usage counts must belong to the same revision.
        long counted = store.quotas().settledRevision();
        RefusedException refusal;
        try (ReadView view = store.read()) {
            if (view.revision() == counted && call.message() instanceof PutRequest put) {
                rights.check(put, call.caller);
                namespaces.check(put, view);
            } else if (view.revision() == counted && call.message() instanceof TxnRequest txn) {
                rights.check(txn, call.caller);
                namespaces.check(txn, view, call);
            }
            return true;
        } catch (RefusedException refused) {
            refusal = refused;
        }
        if (store.quotas().settledRevision() != counted) {
            return true;
        }
        if (call.isCaughtUp && refusal.error() == EtcdError.NAMESPACE_QUOTA_EXCEEDED) {
            store.quotas().refused();
        }
        return catchUpOrRefuse(Step.QUOTAS, call, refusal);
    }

    /**
     * This member may be behind, and somebody may just have raised a limit or granted a permission.
     * So a refusal counts only after everything that was committed before the request arrived.
     */
    private boolean catchUpOrRefuse(Step step, KvCall call, RefusedException refusal)
            throws RefusedException {
        if (call.isCaughtUp) {
            throw refusal;
        }
        call.isCaughtUp = true;
        member.readBarrier(CallBarrier.pinning(call, () -> repeat(step, call)));
        return false;
    }
}
