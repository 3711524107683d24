package dev.plinth.server.clients.api.kv;

import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.ReadView;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.clients.api.shared.Proposer;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.Callers;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.apply.ApplyRecorder;
import dev.plinth.server.state.apply.NamespaceCheck;
import dev.plinth.server.state.apply.TxnExecutor;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.auth.RequestRights;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import dev.plinth.walio.io.Clock;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/**
 * Carries out compactions, and the reads that have passed the checks and waits of {@link
 * Admission}. If there is a memory budget, a response gets its memory before it is created.
 */
public final class KvService {

    /**
     * The response of a read-only transaction is built in memory if it takes at most a quarter of
     * the budget. A larger one is sent in pieces.
     */
    private static final int TXN_BUDGET_DIVISOR = 4;

    private final KeyValueStore store;

    private final Proposer proposer;
    private final TxnExecutor txnExecutor;

    private final Callers callers;
    private final AuthStore auth;
    private final RequestRights rights;

    private final MemoryBudget memory;

    /** For work that may block for long. */
    private final Executor blockingExecutor;

    private final ServiceContext context;
    private final Supplier<Backend> backend;
    private final ApplyRecorder recorder;
    private final Clock clock;

    public KvService(ServiceContext context, Proposer proposer, Callers callers) {
        this.callers = callers;
        this.auth = context.state().auth();
        this.rights = new RequestRights(context.state().auth(), context.state().lessor());

        this.store = context.state().store();

        this.proposer = proposer;

        this.recorder = context.measurements().recorder();
        this.txnExecutor =
                new TxnExecutor(
                        context.state().lessor(),
                        new NamespaceCheck(store.quotas()),
                        recorder.operations());
        txnExecutor.showLeasesIf(context.state().member()::showsLeasesOfKeys);

        this.memory = context.memory();

        this.blockingExecutor = context.threads().computations();
        this.context = context;
        this.backend = context.state().backend();
        this.clock = context.measurements().clock();
    }

    TxnExecutor txnExecutor() {
        return txnExecutor;
    }

    /**
     * Carries out a range or a read-only transaction, and responds.
     *
     * @param retry starts another attempt, once the call has got the memory that it waited for
     */
    void read(KvCall call, Runnable retry) throws RefusedException {
        if (!(call.message() instanceof RangeRequest range)) {
            readTxn((TxnRequest) call.message(), call.caller, call, retry);
            return;
        }
        rights.check(range, call.caller);
        if (!call.isCountedInMetrics) {
            call.isCountedInMetrics = true;
            // Count the range once, at its first attempt, because etcd also counts ranges that
            // fail.
            recorder.operations().recordRange();
        }
        new RangeRead(context, range, call.caller, call, retry).run();
    }

    private void readTxn(TxnRequest request, Caller caller, KvCall call, Runnable retry)
            throws RefusedException {
        rights.check(request, caller);
        long startNanos = clock.monotonicNanos();
        try (ReadView view = store.read()) {

            long bytes =
                    memory.isBounded()
                            ? ResponseSizes.readOnlyResponseBytes(request, view, call)
                            : 0;
            if (bytes > memory.limitBytes() / TXN_BUDGET_DIVISOR) {
                readTxnInPieces(request, caller, call, view, retry);
            } else if (call.permit().reserveOrWait(bytes, retry)) {
                ApplyResult.Done done = txnExecutor.read(request, view, call);
                auth.checkUnchanged(caller);
                recordRead(request, call, startNanos, done.body().size());
                call.respond(done.revision(), done.body());
            }
        }
    }

    /** Sends the response of a read-only transaction in pieces; see {@link PacedTxn}. */
    private void readTxnInPieces(
            TxnRequest request, Caller caller, KvCall call, ReadView view, Runnable retry)
            throws RefusedException {
        long startNanos = clock.monotonicNanos();
        // The outline is the same transaction, but its ranges only count their keys.
        TxnRequest outline = PacedTxn.outline(request);
        long pieceBytes =
                Math.min(
                        PacedRange.memoryPerPiece(context.limits().requestBytesMax()),
                        memory.limitBytes() / TXN_BUDGET_DIVISOR);
        long outlineBytes = ResponseSizes.readOnlyResponseBytes(outline, view, call);
        if (!call.permit().reserveOrWait(outlineBytes + pieceBytes, retry)) {
            return;
        }
        TxnResponse outlineResponse = txnExecutor.readAsMessage(outline, view, call);
        auth.checkUnchanged(caller);
        long revision = view.revision();
        PacedTxn body = PacedTxn.of(context, request, outlineResponse, view, call);
        if (body == null) {
            // A revision was compacted just now.
            retry.run();
        } else if (call.refuseIfTooLarge(revision, body.sizeAsLong())) {
            body.close();
        } else {
            // A slow client may hold this memory for long, so shrink it from the worst case to the
            // real need.
            long heldBytes = outlineBytes + Math.min(pieceBytes, body.memoryPerPiece());
            call.permit().shrinkResponseTo(heldBytes);
            call.permit().countUnread(Math.clamp(heldBytes, 0, Integer.MAX_VALUE));
            recordRead(request, call, startNanos, body.size());
            context.threads().background().execute(() -> call.respond(revision, body));
        }
    }

    private void recordRead(TxnRequest request, UnaryCall call, long startNanos, int bytes) {
        long doneNanos = clock.monotonicNanos();
        call.recordReadTimes(startNanos, doneNanos);
        recorder.recordRead(
                "txn",
                request,
                request.getSuccessCount(),
                bytes,
                doneNanos - startNanos,
                /* isSuccess= */ true);
    }

    public void compact(CompactionRequest request, UnaryCall call) {
        callers.identify(
                call,
                caller -> {
                    auth.checkAdmin(caller);
                    proposer.propose(
                            InternalRaftRequest.COMPACTION_FIELD_NUMBER,
                            request,
                            caller,
                            new CompactionResponder(request.getPhysical(), call));
                });
    }

    /**
     * Responds when the compaction is accepted or, if the caller has asked for a physical
     * compaction, when the old revisions are deleted.
     */
    private final class CompactionResponder implements Proposer.Outcome {
        private final boolean physical;
        private final UnaryCall call;

        CompactionResponder(boolean physical, UnaryCall call) {
            this.physical = physical;
            this.call = call;
        }

        @Override
        public void applied(ApplyResult result) {
            switch (result) {
                case ApplyResult.Compacted(long revision, CompletionStage<Void> done) ->
                        respondWhenDone(done, () -> call.respond(revision, ResponseBody.EMPTY));
                case ApplyResult.Refused(RefusedException reason)
                        when reason.error() == EtcdError.COMPACTED ->
                        // The earlier compaction may still be freeing its space.
                        respondWhenDone(store.compactionBarrier(), () -> call.refuse(reason));
                case ApplyResult.Refused(RefusedException reason) -> call.refuse(reason);
                case ApplyResult.Done(long revision, ResponseBody body) ->
                        call.respond(revision, body);
            }
        }

        @Override
        public UnaryCall call() {
            return call;
        }

        @Override
        public boolean isAwaited() {
            return call.isAwaited();
        }

        /** Responds at once or, for a physical compaction, after the stage has completed. */
        private void respondWhenDone(CompletionStage<Void> stage, Runnable response) {
            if (physical) {
                // The pin keeps the call's memory charged during the wait, even if it is cancelled.
                call.permit().pin();
                stage.whenCompleteAsync(
                        (_, failure) -> {
                            call.permit().unpin();
                            if (failure != null
                                    && failure.getCause()
                                            instanceof DatabaseException.Corrupted damage) {
                                call.failWith(damage);
                            } else {
                                commitThen(response);
                            }
                        },
                        blockingExecutor);
            } else {
                response.run();
            }
        }

        /**
         * Makes the end of the compaction durable, so that it does not start again after a crash.
         */
        private void commitThen(Runnable response) {
            try {
                backend.get().forceCommit();
            } catch (RuntimeException | Error fault) {
                // No one else would end the call.
                call.failWith(fault);
                return;
            }
            response.run();
        }

        @Override
        public void failed(RefusedException reason) {
            call.refuse(reason);
        }
    }
}
