package dev.plinth.server.clients.api.lease;

import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.server.clients.activity.CallObservers;
import dev.plinth.server.clients.activity.EndedCall;
import dev.plinth.server.clients.api.shared.LeaderMonitor;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.CallGuard;
import dev.plinth.server.clients.call.Callers;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.RequestReader;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.clients.encoding.RequestDecoder;
import dev.plinth.server.clients.fair.CallScheduler;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.fair.Costs;
import dev.plinth.server.observability.Counter;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.LeaseCalls;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.auth.RequestRights;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import dev.plinth.walio.io.Clock;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Serves the gRPC call {@code LeaseKeepAlive}, a stream of lease renewals. It responds to each
 * request in order, one at a time.
 *
 * <p>Each response has the store's revision from before the renewal. We read the next request once
 * the previous one is answered and the client has received its responses, so flow control slows
 * down a client that sends too many.
 *
 * <p>If the user's permissions for the lease's keys have to be checked, that runs on the pool for
 * reads, and not on the event loop.
 */
public final class LeaseKeepAliveStream implements Call.Handler {
    private static final RequestDecoder<LeaseKeepAliveRequest> REQUESTS =
            RequestDecoder.of(LeaseGrpc.getLeaseKeepAliveMethod());

    private final LocalMember member;
    private final KeyValueStore store;
    private final LeaseCalls leases;
    private final Lessor lessor;
    private final Executor reads;
    private final Log log;

    private final LeaderMonitor leaderMonitor;
    private final Callers callers;
    private final Counter renewals;
    private final AuthStore auth;
    private final RequestRights rights;
    private final CallObservers observers;
    private final Clock clock;
    private final MemoryBudget memory;
    private final CallScheduler scheduler;

    public LeaseKeepAliveStream(
            ServiceContext context, LeaderMonitor leaderMonitor, Callers callers) {
        this.callers = callers;
        this.memory = context.memory();
        this.scheduler = context.scheduler();
        this.renewals =
                context.measurements()
                        .metrics()
                        .counter(
                                "etcd_debugging_lease_renewed_total",
                                "The number of renewed leases seen by the leader.");
        this.auth = context.state().auth();
        this.rights = new RequestRights(context.state().auth(), context.state().lessor());
        this.member = context.state().member();
        this.store = context.state().store();
        this.leases = context.cluster().leases();
        this.lessor = context.state().lessor();
        this.reads = context.threads().reads();
        this.log = context.measurements().log();

        this.leaderMonitor = leaderMonitor;
        this.observers = context.measurements().observers();
        this.clock = context.measurements().clock();
    }

    @Override
    public Call.Listener start(Call call) {
        Stream stream = new Stream(call);
        if (CallGuard.requiresLeader(call.headers())) {
            stream.unregister =
                    leaderMonitor.register(() -> stream.close(EtcdError.NO_LEADER.status()));
        }
        call.sendHeaders();
        call.request(1);
        return stream;
    }

    /** Whether {@link RequestRights#checkLease} would pass without looking at a key. */
    private boolean needsNoPermissionCheck(long id, Caller caller) {
        // The lessor remembers which callers have passed the check. That counts only for a caller
        // with the current auth revision.
        return !auth.isEnabled()
                || auth.isRoot(caller)
                || lessor.needsNoCheck(
                        id, caller.authRevision() == auth.revision() ? caller : Caller.NOBODY);
    }

    /**
     * One client's stream. The fields {@code call} and {@code permit} are inherited. The permit
     * tracks the call's memory and its turn in the scheduler.
     */
    private final class Stream extends RequestReader {
        /** Removes this stream from the {@link LeaderMonitor}. */
        private Runnable unregister = () -> {};

        /** Whether a request has arrived and has no response yet. */
        private boolean busy;

        /**
         * The request that is being answered; null unless an observer, such as the audit log, wants
         * it.
         */
        private @Nullable LeaseKeepAliveRequest observedRequest;

        private long observedArrivalNanos;

        private long leaseId;

        /** The user of the latest request; null until it is known. */
        private volatile @Nullable String user;

        /** Whether to read the next request as soon as the client takes more responses. */
        private boolean wantsNextRequest;

        /** The latest renewal, which may be waiting for a connection to the leader. */
        private volatile @Nullable CompletionStage<Long> renewal;

        private boolean halfClosed;
        private boolean closed;

        Stream(Call call) {
            super(call, memory);
        }

        @Override
        protected void received(byte[] array, int offset, int length) {
            LeaseKeepAliveRequest request;
            try {
                request = REQUESTS.decode(array, offset, length);
            } catch (StatusRuntimeException malformed) {
                close(malformed.getStatus());
                return;
            }
            synchronized (this) {
                busy = true;
                if (observers.isActive()) {
                    observedRequest = request;
                    observedArrivalNanos = clock.monotonicNanos();
                }
            }
            leaseId = request.getID();
            if (scheduler.admitShortOrWait(permit, Costs.SHORT_CALL, /* isExempt= */ true)) {
                resume();
            }
        }

        /** Handles the request for {@code leaseId}, once the scheduler lets it run. */
        @Override
        protected void resume() {
            long id = leaseId;
            long revision = store.currentRevision();
            callers.identify(
                    permit,
                    caller -> {
                        user = caller.user();
                        auth.checkUser(caller);
                        if (needsNoPermissionCheck(id, caller)) {
                            renew(id, revision);
                        } else {
                            checkOnPool(id, revision, caller);
                        }
                    },
                    reason -> close(ErrorMapping.status(reason)));
        }

        private void checkOnPool(long id, long revision, Caller caller) {
            try {
                permit.runOn(reads, () -> checkAndRenew(id, revision, caller));
            } catch (RejectedExecutionException _) {
                close(EtcdError.STOPPED.status());
            }
        }

        private void checkAndRenew(long id, long revision, Caller caller) {
            try {
                if (!call.isCancelled()) {
                    rights.checkLease(id, caller);
                    renew(id, revision);
                }
            } catch (RefusedException reason) {
                close(ErrorMapping.status(reason));
            } catch (RuntimeException | Error fault) {
                close(CallGuard.statusOfFailure(call, fault, log));
            }
        }

        private void renew(long id, long revision) {
            CompletionStage<Long> asked = leases.renew(id);
            renewal = asked;
            var _ =
                    asked.whenComplete((ttlSeconds, failure) -> {
                        if (failure == null) {
                            renewals.increment();
                            respond(id, ttlSeconds, revision);
                        } else if (failure instanceof RefusedException reason
                                && reason.error() != EtcdError.LEASE_NOT_FOUND) {
                            close(ErrorMapping.status(reason));
                        } else {
                            // 0 seconds tell the client that there is no such lease.
                            respond(id, /* ttlSeconds= */ 0, revision);
                        }
                    });
        }

        private synchronized void respond(long id, long ttlSeconds, long revision) {
            if (closed) {
                return;
            }
            LeaseKeepAliveResponse response =
                    LeaseKeepAliveResponse.newBuilder().setID(id).setTTL(ttlSeconds).build();
            EncodedResponse encoded =
                    EncodedResponse.of(
                            member.clusterId(),
                            member.memberId(),
                            revision,
                            member.raftTerm(),
                            ResponseBody.of(response));
            call.sendMessage(encoded);
            if (observedRequest != null) {
                report(encoded.asResult());
            }
            busy = false;
            if (halfClosed) {
                close(Status.OK);
            } else {
                wantsNextRequest = true;
                readNextRequestIfReady();
            }
        }

        private void report(EndedCall.Result result) {
            observers.reportCall(
                    new EndedCall(
                            call,
                            Client.of(call).origin(),
                            user,
                            observedRequest,
                            observedArrivalNanos,
                            result));
            observedRequest = null;
        }

        private void readNextRequestIfReady() {
            if (wantsNextRequest && call.isReady()) {
                wantsNextRequest = false;
                call.request(1);
            }
        }

        @Override
        public synchronized void onReady() {
            readNextRequestIfReady();
        }

        @Override
        public synchronized void onHalfClose() {
            halfClosed = true;
            if (!busy) {
                close(Status.OK);
            }
        }

        @Override
        public void fail(Status status) {
            close(status);
        }

        private synchronized void close(Status status) {
            if (!closed) {
                closed = true;
                call.close(status);
                unregister.run();
                if (observedRequest != null) {
                    report(EndedCall.Result.of(status));
                }
            }
        }

        @Override
        public synchronized void closed() {
            closed = true;
            unregister.run();
            CompletionStage<Long> latest = renewal;
            if (latest != null) {
                latest.toCompletableFuture().cancel(false);
            }
        }
    }
}
