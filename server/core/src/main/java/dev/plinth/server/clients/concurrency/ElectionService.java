package dev.plinth.server.clients.concurrency;

import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.api.v3electionpb.CampaignRequest;
import dev.plinth.api.v3electionpb.CampaignResponse;
import dev.plinth.api.v3electionpb.LeaderKey;
import dev.plinth.api.v3electionpb.LeaderRequest;
import dev.plinth.api.v3electionpb.LeaderResponse;
import dev.plinth.api.v3electionpb.ProclaimRequest;
import dev.plinth.api.v3electionpb.ProclaimResponse;
import dev.plinth.api.v3electionpb.ResignRequest;
import dev.plinth.api.v3electionpb.ResignResponse;
import dev.plinth.server.clients.call.SingleRequest;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.locks.ContenderQueue;
import dev.plinth.server.locks.ContenderQueue.Place;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;

/**
 * Implements etcd's gRPC service {@code Election}. The candidate whose key was created first is the
 * leader, and the key's value is what the leader proclaims.
 */
final class ElectionService {
    private ElectionService() {}

    static CampaignResponse campaign(CampaignRequest request, ContenderStore candidates)
            throws StatusException, InterruptedException {
        long lease = candidates.leaseOrGrant(request.getLease());
        ContenderQueue<StatusException> queue = candidates.queue(request.getName());
        ContenderStore.Contender candidate =
                candidates.enter(request.getName(), lease, request.getValue());
        Place place = candidate.place();
        if (candidate.hasOtherValue()) {
            try {
                // The lease has a key already, with another value. Replace that value.
                var _ = headerOrThrowNotLeader(queue.proclaim(place, lease, request.getValue()));
            } catch (StatusException | StatusRuntimeException e) {
                // A call that is sent away has changed nothing, and its key may be the leader's.
                if (!ErrorMapping.isSentAway(Status.fromThrowable(e))) {
                    candidates.withdraw(() -> queue.leave(place));
                }
                throw e;
            }
        }
        awaitLeadership(candidates, queue, candidate);
        LeaderKey.Builder leader =
                LeaderKey.newBuilder()
                        .setName(request.getName())
                        .setKey(place.key())
                        .setLease(lease)
                        .setRev(place.createRevision());
        return CampaignResponse.newBuilder()
                .setHeader(candidate.header())
                .setLeader(leader)
                .build();
    }

    /**
     * Blocks until the candidate is the leader. If the caller goes away first, the candidate's key
     * is deleted. If the wait is refused for lack of resources, the key is deleted only if this
     * call has created it.
     */
    private static void awaitLeadership(
            ContenderStore candidates,
            ContenderQueue<StatusException> queue,
            ContenderStore.Contender candidate)
            throws StatusException, InterruptedException {
        Place place = candidate.place();
        try {
            if (candidates.awaitTurn(queue, place) == null) {
                // Its lease has ended meanwhile, and someone else may lead.
                throw ContenderStore.unknownError("election: session is expired");
            }
        } catch (StatusException | StatusRuntimeException | InterruptedException e) {
            // A refused campaign must not win later. But a key that existed before this call stays,
            // because it may be that of the leader.
            boolean isRefused = Status.fromThrowable(e).getCode() == Status.Code.RESOURCE_EXHAUSTED;
            if (candidates.isCallerGone() || (isRefused && candidate.isNew())) {
                candidates.withdraw(() -> queue.leave(place));
            }
            throw e;
        }
    }

    static ProclaimResponse proclaim(ProclaimRequest request, ContenderStore candidates)
            throws StatusException {
        LeaderKey leader = request.getLeader();
        Place place = place(request.hasLeader(), leader);
        long lease = candidates.leaseOrGrant(leader.getLease());
        TxnResponse response =
                candidates.queue(leader.getName()).proclaim(place, lease, request.getValue());
        return ProclaimResponse.newBuilder().setHeader(headerOrThrowNotLeader(response)).build();
    }

    /**
     * Returns the header of a proclamation, and throws if it failed because the caller is not the
     * leader.
     */
    private static ResponseHeader headerOrThrowNotLeader(TxnResponse proclaimed)
            throws StatusException {
        if (!proclaimed.getSucceeded()) {
            throw ContenderStore.unknownError("election: not leader");
        }
        return proclaimed.getHeader();
    }

    /**
     * The key that a request's field {@code leader} names. Throws if the request lacks that field.
     */
    private static Place place(boolean hasLeader, LeaderKey leader) throws StatusException {
        if (!hasLeader) {
            throw ContenderStore.unknownError("\"leader\" field must be provided");
        }
        return new Place(leader.getKey(), leader.getRev());
    }

    static ResignResponse resign(ResignRequest request, ContenderStore candidates)
            throws StatusException {
        LeaderKey leader = request.getLeader();
        Place place = place(request.hasLeader(), leader);
        // Without a lease, etcd grants one here too, although nothing uses it.
        long _ = candidates.leaseOrGrant(leader.getLease());
        TxnResponse response = candidates.queue(leader.getName()).leave(place);
        return ResignResponse.newBuilder().setHeader(response.getHeader()).build();
    }

    static LeaderResponse leader(LeaderRequest request, ContenderStore candidates)
            throws StatusException {
        RangeResponse oldest = candidates.leader(request.getName());
        if (oldest.getKvsCount() == 0) {
            throw ContenderStore.unknownError("election: no leader");
        }
        // Charge the memory of the response, which this call keeps, to the quota.
        candidates.chargeRetainedResponse(oldest);
        return response(oldest);
    }

    private static LeaderResponse response(RangeResponse leader) {
        return LeaderResponse.newBuilder()
                .setHeader(leader.getHeader())
                .setKv(leader.getKvs(0))
                .build();
    }

    /**
     * Sends the current leader and each change of it, as fast as the receiver accepts them. It ends
     * only with an exception.
     */
    static void observe(LeaderRequest request, ContenderStore candidates, SingleRequest receiver)
            throws StatusException, InterruptedException {
        candidates.observe(
                request.getName(),
                leader -> {
                    candidates.chargeRetainedResponse(leader);
                    awaitRoom(receiver);
                    receiver.call().sendMessage(EncodedResponse.of(response(leader)));
                    // The value stays in memory until the client has read it.
                    awaitRoom(receiver);
                    candidates.chargeOnlyKey(leader.getKvs(0).getKey());
                });
    }

    private static void awaitRoom(SingleRequest receiver) throws InterruptedException {
        if (!receiver.awaitRoom()) {
            throw Status.CANCELLED.asRuntimeException();
        }
    }
}
