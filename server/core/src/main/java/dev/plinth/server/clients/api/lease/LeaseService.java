package dev.plinth.server.clients.api.lease;

import com.google.protobuf.UnsafeByteOperations;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseLeasesRequest;
import dev.plinth.api.etcdserverpb.LeaseLeasesResponse;
import dev.plinth.api.etcdserverpb.LeaseRevokeRequest;
import dev.plinth.api.etcdserverpb.LeaseStatus;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveRequest;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveResponse;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.lease.LeaseTimeToLive;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.lease.Lessor.KeysSize;
import dev.plinth.server.clients.api.shared.EarlyCommits;
import dev.plinth.server.clients.api.shared.Proposer;
import dev.plinth.server.clients.api.shared.SpaceCheck;
import dev.plinth.server.clients.budget.StoreMemory;
import dev.plinth.server.clients.call.CallBarrier;
import dev.plinth.server.clients.call.Callers;
import dev.plinth.server.clients.call.Permit;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.fair.CallScheduler;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.fair.Costs;
import dev.plinth.server.replication.member.LeaseCalls;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.apply.BackendQuota;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.auth.RequestRights;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import dev.plinth.walio.io.Clock;
import io.grpc.Status;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Implements etcd's gRPC service {@code Lease}: grant, revoke, time to live, and the list of
 * leases. {@link LeaseKeepAliveStream} handles renewals. Only the leader knows a lease's remaining
 * time, so a follower forwards that question.
 *
 * <p>Listing keys or leases may take long. A {@link LeaseQuery} runs that work on the read pool
 * when the scheduler gives it a <em>turn</em>, and the work starts over if it has to wait for
 * memory.
 */
public final class LeaseService {
    /**
     * The memory that a key takes besides its bytes while a response is built: a wrapper, and its
     * places in some lists.
     */
    private static final int LISTED_KEY_BYTES = 64;

    /** The memory that a lease takes while the list of leases is built. */
    private static final int LISTED_LEASE_BYTES = 96;

    /**
     * How many copies of a lease's keys a follower holds: the leader's response, the decoded keys,
     * and its own response.
     */
    private static final int FORWARDED_COPIES = 3;

    /**
     * The cost of sorting and encoding a key or a lease, in the scheduler's unit of work; see
     * {@link Costs}.
     */
    private static final int ITEM_COST = 128;

    private final LocalMember member;
    private final KeyValueStore store;
    private final Lessor lessor;
    private final LeaseCalls leaderLeases;
    private final SpaceCheck space;
    private final StoreMemory memory;
    private final Proposer proposer;
    private final Clock clock;
    private final Callers callers;
    private final AuthStore auth;
    private final RequestRights permissions;
    private final Executor readPool;
    private final CallScheduler scheduler;

    public LeaseService(
            ServiceContext context, Proposer proposer, SpaceCheck space, Callers callers) {
        this.callers = callers;
        this.auth = context.state().auth();
        this.permissions = new RequestRights(context.state().auth(), context.state().lessor());
        this.member = context.state().member();
        this.store = context.state().store();
        this.lessor = context.state().lessor();
        this.leaderLeases = context.cluster().leases();
        this.space = space;
        this.memory = context.state().memory();
        this.proposer = proposer;
        this.clock = context.measurements().clock();
        this.readPool = context.threads().reads();
        this.scheduler = context.scheduler();
    }

    public void grant(LeaseGrantRequest request, UnaryCall call) throws RefusedException {
        space.check(BackendQuota.LEASE_CHARGE_BYTES);
        memory.checkGrant();
        // The response promises this member's shortest lifetime, and the leader's may be shorter.
        LeaseGrantRequest withId =
                request.toBuilder()
                        .setTTL(Math.max(request.getTTL(), lessor.minTtlSeconds()))
                        .build();
        // 0 lets the server choose the id, which must be positive.
        while (withId.getID() == 0) {
            withId = withId.toBuilder().setID(member.nextRequestId() & Long.MAX_VALUE).build();
        }
        LeaseGrantRequest entry = withId;
        callers.identify(
                call,
                caller -> {
                    auth.checkUser(caller);
                    proposer.propose(
                            InternalRaftRequest.LEASE_GRANT_FIELD_NUMBER, entry, caller, call);
                });
    }

    public void revoke(LeaseRevokeRequest request, UnaryCall call) {
        callers.identify(
                call,
                caller -> {
                    auth.checkUser(caller);
                    proposer.propose(
                            InternalRaftRequest.LEASE_REVOKE_FIELD_NUMBER, request, caller, call);
                });
    }

    public void timeToLive(LeaseTimeToLiveRequest request, UnaryCall call) {
        Permit permit = call.permit();
        // If the client has too many unread responses, wait and then start again.
        if (!permit.checkClientKeepsUpOrWait(
                () -> permit.runOn(readPool, () -> timeToLive(request, call)))) {
            return;
        }
        long id = request.getID();
        LeaseQuery query = LeaseQuery.of(call, scheduler, readPool);
        Callers.Action answer =
                caller -> {
                    auth.checkUser(caller);
                    if (request.getKeys()) {
                        scheduleTtlWithKeys(id, caller, query);
                    } else {
                        serveTtl(id, caller, query);
                    }
                };
        // Other members may already have acknowledged entries about this lease. Wait until this
        // member has applied them.
        EarlyCommits.awaitTimeToLive(
                id,
                request.getKeys(),
                member,
                lessor,
                CallBarrier.pinning(call, () -> callers.identify(call, answer)));
    }

    private void serveTtl(long id, Caller caller, LeaseQuery query) throws RefusedException {
        if (member.leaderId() == member.memberId()) {
            LeaseTimeToLive found =
                    lessor.timeToLive(id, /* withKeys= */ false, clock.monotonicNanos());
            auth.checkUnchanged(caller);
            respond(id, found, query.unaryCall);
        } else {
            forward(id, /* withKeys= */ false, query, found -> respond(id, found, query.unaryCall));
        }
    }

    /** Asks the scheduler for a turn in which {@link #serveTtlWithKeys} runs. */
    private void scheduleTtlWithKeys(long id, Caller caller, LeaseQuery query) {
        KeysSize size = lessor.keysSize(id);
        query.runInTurn(
                cost(size.count(), size.bytes()), () -> serveTtlWithKeys(id, caller, query));
    }

    private void serveTtlWithKeys(long id, Caller caller, LeaseQuery query)
            throws RefusedException {
        boolean isLeader = member.leaderId() == member.memberId();
        long bytes = memoryForKeys(lessor.keysSize(id), isLeader ? 1 : FORWARDED_COPIES);
        if (!query.reserveOrWait(bytes, () -> scheduleTtlWithKeys(id, caller, query))) {
            return;
        }
        permissions.checkLeaseRead(id, caller);
        if (isLeader) {
            LeaseTimeToLive found =
                    lessor.timeToLive(id, /* withKeys= */ true, clock.monotonicNanos());
            auth.checkUnchanged(caller);
            respondWithKeys(id, found, sizeOf(found), caller, query);
        } else {
            forward(
                    id,
                    /* withKeys= */ true,
                    query,
                    found -> keysArrived(id, found, caller, query));
        }
    }

    /** Continues on a follower when the leader's response with the keys has arrived. */
    private void keysArrived(
            long id, @Nullable LeaseTimeToLive found, Caller caller, LeaseQuery query) {
        KeysSize size = sizeOf(found);
        Permit permit = query.unaryCall.permit();
        // Reserve the memory now, because the keys stay on the heap while the call waits for its
        // next turn.
        if (permit.reserveOrWait(
                memoryForKeys(size, /* copies= */ 2),
                () -> scheduleTtlWithKeys(id, caller, query))) {
            query.runInTurn(
                    cost(size.count(), size.bytes()),
                    () -> respondWithKeys(id, found, size, caller, query));
        }
    }

    /**
     * Reserves memory for the keys that were found, which may be more than expected, and responds.
     * If the call has to wait for that memory, the lookup starts over.
     */
    private void respondWithKeys(
            long id,
            @Nullable LeaseTimeToLive found,
            KeysSize size,
            Caller caller,
            LeaseQuery query) {
        Permit permit = query.unaryCall.permit();
        if (permit.reserveOrWait(
                memoryForKeys(size, /* copies= */ 1),
                () -> scheduleTtlWithKeys(id, caller, query))) {
            respond(id, found, query.unaryCall);
        }
    }

    private static KeysSize sizeOf(@Nullable LeaseTimeToLive found) {
        List<byte[]> keys = found == null ? List.of() : found.keys();
        return new KeysSize(keys.size(), keys.stream().mapToLong(key -> key.length).sum());
    }

    private static long memoryForKeys(KeysSize size, int copies) {
        return (long) size.count() * LISTED_KEY_BYTES + copies * size.bytes();
    }

    private static long cost(long items, long bytes) {
        return Costs.ofRead(bytes, /* nanos= */ 0) + items * ITEM_COST;
    }

    /**
     * Asks the leader for the time to live. {@code answered} gets null if there is no such lease.
     */
    private void forward(
            long id,
            boolean withKeys,
            LeaseQuery query,
            Consumer<@Nullable LeaseTimeToLive> answered) {
        CompletionStage<LeaseTimeToLive> request = leaderLeases.timeToLive(id, withKeys);
        query.cancelWithCall(request);
        var _ =
                request.whenComplete((found, failure) -> {
                    if (failure instanceof RefusedException reason
                            && reason.error() != EtcdError.LEASE_NOT_FOUND) {
                        query.unaryCall.refuse(reason);
                    } else if (failure instanceof CancellationException) {
                        query.unaryCall.fail(Status.CANCELLED);
                    } else {
                        answered.accept(found);
                    }
                });
    }

    /**
     * Responds with a lease's time to live, and its keys if they were asked for.
     *
     * @param found null if there is no such lease, which clients recognize by the TTL -1
     */
    private void respond(long id, @Nullable LeaseTimeToLive found, UnaryCall call) {
        LeaseTimeToLiveResponse.Builder response = LeaseTimeToLiveResponse.newBuilder().setID(id);
        if (found == null) {
            response.setTTL(-1);
        } else {
            response.setTTL(found.remainingSeconds()).setGrantedTTL(found.grantedTtlSeconds());
            for (byte[] key : found.keys()) {
                response.addKeys(UnsafeByteOperations.unsafeWrap(key));
            }
        }
        send(ResponseBody.of(response.build()), call);
    }

    private void send(ResponseBody body, UnaryCall call) {
        call.respond(store.currentRevision(), body);
    }

    public void leases(LeaseLeasesRequest request, UnaryCall call) {
        LeaseQuery query = LeaseQuery.of(call, scheduler, readPool);
        callers.identify(
                call,
                caller -> {
                    auth.checkUser(caller);
                    scheduleListLeases(caller, query);
                });
    }

    private void scheduleListLeases(Caller caller, LeaseQuery query) {
        // The permission check may visit all attached keys, so its cost is unknown.
        long cost = Costs.UNKNOWN + cost(lessor.leaseCount(), /* bytes= */ 0);
        query.runInTurn(cost, () -> respondLeases(caller, query));
    }

    private void respondLeases(Caller caller, LeaseQuery query) throws RefusedException {
        long bytes = (long) lessor.leaseCount() * LISTED_LEASE_BYTES;
        if (!query.reserveOrWait(bytes, () -> scheduleListLeases(caller, query))) {
            return;
        }
        LeaseLeasesResponse.Builder response = LeaseLeasesResponse.newBuilder();
        for (long id : lessor.leases()) {
            permissions.checkLeaseRead(id, caller);
            response.addLeases(LeaseStatus.newBuilder().setID(id));
        }
        send(ResponseBody.of(response.build()), query.unaryCall);
    }
}
