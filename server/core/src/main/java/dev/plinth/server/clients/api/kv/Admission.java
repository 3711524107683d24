package dev.plinth.server.clients.api.kv;

import dev.plinth.pagestore.error.NotCachedException;
import dev.plinth.server.clients.api.shared.Proposer;
import dev.plinth.server.clients.api.shared.SpaceCheck;
import dev.plinth.server.clients.call.CallGuard;
import dev.plinth.server.clients.call.Callers;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.fair.LoadShedder;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;

/**
 * Takes a range, put, deletion or transaction through the checks and waits that come before it is
 * read or proposed, and then starts the read or the proposal. The first check that fails determines
 * the error.
 *
 * <p>A step is either a check or a wait. The {@link AdmissionChecks} throw to refuse the call. The
 * {@link AdmissionWaits} return false, and make {@link #proceed} run again when the wait is over.
 * The steps begin on the call's event loop. After a wait, they may continue on another thread. That
 * is often a thread of the <em>read pool</em>, which does the work that is too long for an event
 * loop, or needs a page that is not in memory.
 */
public final class Admission {
    /**
     * The steps, in their order. Each comment says what the step ensures. A call skips each step
     * that does not concern it.
     */
    enum Step {
        /** The checks at the start of every call. */
        PRECONDITIONS,
        /** The database, the index and the leases have room. */
        SPACE,
        /** The request is valid. */
        VALIDATION,
        // These three concern only a transaction with very many operations. Its user is identified,
        // it moves to the read pool, and its permissions are checked, before any costly work.
        EARLY_USER,
        EARLY_POOL,
        EARLY_PERMISSIONS,
        /** A transaction writes no key twice. */
        OVERLAP,
        /** The caller is within its rate limits. */
        RATE_LIMITS,
        /** A linearizable read waits for all that was committed before it. */
        READ_BARRIER,
        /**
         * The scheduler, which shares the member fairly between clients, has given the call its
         * <em>turn</em>: the permission to run. A call that waits for its client or for memory
         * gives the turn up, and returns to this step afterwards.
         */
        TURN,
        /** Work on ranges of keys moves from the event loop to the read pool. */
        POOL,
        /** The client has read most of its earlier responses. */
        UNREAD_RESPONSES,
        /**
         * A write has reserved the memory for its response, and for the stored values that its puts
         * with {@code ignore_value} write again. A read reserves its memory later, once it knows
         * the size.
         */
        RESPONSE_MEMORY,
        /** The user is known. */
        USER,
        /**
         * Members that run etcd before 3.7 would execute the transaction in the same way as this
         * member; see {@link OldMemberCheck}.
         */
        OLD_MEMBERS,
        /** A write fits into the quotas of its key prefixes. */
        QUOTAS
    }

    private static final List<Step> STEPS = List.of(Step.values());

    /**
     * A transaction with more operations than this takes the early steps. Nested transactions may
     * contain far more operations than {@code --max-txn-ops}.
     */
    static final int SHORT_TXN_OPERATIONS = 1024;

    private final LocalMember member;
    private final AuthStore auth;
    private final Executor readPool;
    private final int txnOperationsMax;
    private final int txnItemsMax;
    private final AdmissionChecks checks;
    private final AdmissionWaits waits;
    private final LoadShedder shedder;
    private final Proposer proposer;
    private final KvService kvService;

    public Admission(
            ServiceContext context,
            CallGuard guard,
            SpaceCheck space,
            Callers callers,
            Proposer proposer,
            KvService kvService) {
        this.member = context.state().member();
        this.auth = context.state().auth();
        this.readPool = context.threads().reads();
        this.txnOperationsMax = context.limits().txnOperationsMax();
        this.txnItemsMax = context.memory().txnItemsMax();
        this.checks = new AdmissionChecks(context, guard, space, kvService.txnExecutor());
        this.waits = new AdmissionWaits(context, callers, this);
        this.shedder =
                new LoadShedder(
                        context.measurements().clock(),
                        member::appliedIndex,
                        member::lastLeaderLossNanos,
                        context.limits().requestTimeoutNanos(),
                        context.measurements().metrics(),
                        context.measurements().log());
        this.proposer = proposer;
        this.kvService = kvService;
    }

    boolean isAuthEnabled() {
        return auth.isEnabled();
    }

    boolean enforcesPrefixQuotas(KvCall call) {
        return checks.enforcesPrefixQuotas(call);
    }

    int txnOperationsMax() {
        return txnOperationsMax;
    }

    int txnItemsMax() {
        return txnItemsMax;
    }

    Proposer proposer() {
        return proposer;
    }

    LoadShedder shedder() {
        return shedder;
    }

    AdmissionWaits waits() {
        return waits;
    }

    /** Takes a call through its remaining steps, and then carries it out. */
    void proceed(KvCall call) {
        int step = call.nextStep;
        try {
            for (; step < STEPS.size(); step = call.nextStep) {
                call.nextStep++;
                if (!passOrWait(STEPS.get(step), call)) {
                    return;
                }
            }
            if (call.isRead()) {
                kvService.read(call, () -> retryFrom(Step.TURN, call));
            } else {
                propose(call);
            }
        } catch (NotCachedException _) {
            call.nextStep = step;
            call.isOnReadPool = true;
            resume(call);
        } catch (RefusedException | RuntimeException | Error fault) {
            call.failWith(fault);
        }
    }

    /**
     * Runs one step. Returns false if the call waits or has been refused, and throws if a check
     * fails.
     */
    private boolean passOrWait(Step step, KvCall call) throws RefusedException {
        boolean goesOn = true;
        switch (step) {
            case PRECONDITIONS -> checks.checkPreconditions(call);
            case SPACE -> checks.checkSpace(call);
            case VALIDATION -> checks.validate(call);
            case EARLY_USER -> goesOn = !call.hasManyOperations || waits.identifyUserOrWait(call);
            case EARLY_POOL -> goesOn = !call.hasManyOperations || waits.moveToPool(call);
            case EARLY_PERMISSIONS -> checks.checkPermissionsEarly(call);
            case OVERLAP -> checks.checkOverlap(call);
            case RATE_LIMITS -> goesOn = waits.passRateLimitsOrWait(call);
            case READ_BARRIER -> goesOn = waits.passReadBarrierOrWait(call);
            case TURN -> goesOn = waits.takeTurnOrWait(call);
            case POOL -> goesOn = waits.moveToPoolIfLong(call);
            case UNREAD_RESPONSES -> goesOn = waits.passBackpressureOrWait(call);
            case RESPONSE_MEMORY -> goesOn = waits.reserveResponseOrWait(call);
            case USER -> goesOn = waits.identifyUserOrWait(call);
            case OLD_MEMBERS, QUOTAS -> goesOn = checkOrCatchUp(step, call);
        }
        return goesOn;
    }

    /**
     * Runs a check that depends on the stored state. If it fails for the first time, the call waits
     * until this member has applied everything that is committed, and repeats the check. This
     * member may be behind, and somebody may just have raised a limit or granted a permission.
     */
    private boolean checkOrCatchUp(Step step, KvCall call) throws RefusedException {
        try {
            if (step == Step.OLD_MEMBERS) {
                checks.checkOldMembers(call);
            } else {
                checks.checkPrefixQuotas(call);
            }
            return true;
        } catch (RefusedException refusal) {
            if (call.isCaughtUp) {
                throw refusal;
            }
            waits.catchUp(call, step);
            return false;
        }
    }

    /** Turns the request into a log entry, charges that to the memory budget, and proposes it. */
    private void propose(KvCall call) throws RefusedException {
        int length = call.finishEntry(member.nextRequestId(), member.appliedIndex());
        proposer.charge(call.entry(), length);
        call.recordProposalTime();
        call.permit().beginProposal(/* requestBytes= */ 0, /* keepsTurn= */ true);
        member.propose(call);
        // The request has become the entry, which is charged above, so release its own charge.
        call.permit().releaseRequest();
    }

    /** Goes on after a wait for a rate limit or a turn. */
    void resume(KvCall call) {
        try {
            if (call.isOnReadPool) {
                proceedOnPool(call);
            } else {
                proceed(call);
            }
        } catch (RejectedExecutionException _) {
            call.refuse(RefusedException.of(EtcdError.STOPPED));
        }
    }

    void proceedOnPool(KvCall call) {
        call.isOnReadPool = true;
        call.permit().runOn(readPool, () -> proceed(call));
    }

    /**
     * Takes a call back to an earlier step. It goes on in the read pool, since the thread that ends
     * a wait has other work.
     */
    void retryFrom(Step step, KvCall call) {
        call.nextStep = STEPS.indexOf(step);
        proceedOnPool(call);
    }
}
