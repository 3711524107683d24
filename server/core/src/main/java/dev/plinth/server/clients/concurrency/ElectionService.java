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
        long lease = candidates.session(request.getLease());
        ContenderQueue<StatusException> queue = candidates.queue(request.getName());
        ContenderStore.Entered entered =
                candidates.enter(request.getName(), lease, request.getValue());
        Place place = entered.place();
        if (entered.hasOtherValue()) {
            try {
                var _ = leading(queue.proclaim(place, lease, request.getValue()));
            } catch (StatusException | StatusRuntimeException e) {
                candidates.withdraw(() -> queue.leave(place));
                throw e;
            }
        }
        awaitOffice(candidates, queue, entered);
        LeaderKey.Builder leader =
                LeaderKey.newBuilder()
                        .setName(request.getName())
                        .setKey(place.key())
                        .setLease(lease)
                        .setRev(place.createRevision());
        return CampaignResponse.newBuilder().setHeader(entered.header()).setLeader(leader).build();
    }

    /**
     * Blocks until the candidate is the leader. If its caller goes away first, this withdraws its
     * key.
     */
    private static void awaitOffice(
            ContenderStore candidates,
            ContenderQueue<StatusException> queue,
            ContenderStore.Entered entered)
            throws StatusException, InterruptedException {
        Place place = entered.place();
        try {
            if (queue.awaitTurn(place) == null) {
                // Its lease has ended meanwhile, and someone else may lead.
                throw ContenderStore.unknown("election: session is expired");
            }
        } catch (StatusException | StatusRuntimeException | InterruptedException e) {
            // A refused campaign must not win later. An older key may be that of a leader.
            boolean isRefused = Status.fromThrowable(e).getCode() == Status.Code.RESOURCE_EXHAUSTED;
            if (candidates.isCallerGone() || (isRefused && entered.isNew())) {
                candidates.withdraw(() -> queue.leave(place));
            }
            throw e;
        }
    }

    static ProclaimResponse proclaim(ProclaimRequest request, ContenderStore candidates)
            throws StatusException {
        LeaderKey leader = request.getLeader();
        Place place = place(request.hasLeader(), leader);
        long lease = candidates.session(leader.getLease());
        TxnResponse response =
                candidates.queue(leader.getName()).proclaim(place, lease, request.getValue());
        return ProclaimResponse.newBuilder().setHeader(leading(response)).build();
    }

    /**
     * Returns the header of a proclamation, and throws if it failed because the caller is not the
     * leader.
     */
    private static ResponseHeader leading(TxnResponse proclaimed) throws StatusException {
        if (!proclaimed.getSucceeded()) {
            throw ContenderStore.unknown("election: not leader");
        }
        return proclaimed.getHeader();
    }

    private static Place place(boolean hasLeader, LeaderKey leader) throws StatusException {
        if (!hasLeader) {
            throw ContenderStore.unknown("\"leader\" field must be provided");
        }
        return new Place(leader.getKey(), leader.getRev());
    }

    static ResignResponse resign(ResignRequest request, ContenderStore candidates)
            throws StatusException {
        LeaderKey leader = request.getLeader();
        Place place = place(request.hasLeader(), leader);
        // Without a lease, etcd grants one here too, although nothing uses it.
        long _ = candidates.session(leader.getLease());
        TxnResponse response = candidates.queue(leader.getName()).leave(place);
        return ResignResponse.newBuilder().setHeader(response.getHeader()).build();
    }

    static LeaderResponse leader(LeaderRequest request, ContenderStore candidates)
            throws StatusException {
        RangeResponse oldest = candidates.leader(request.getName());
        if (oldest.getKvsCount() == 0) {
            throw ContenderStore.unknown("election: no leader");
        }
        candidates.keeps(oldest);
        return response(oldest);
    }

    private static LeaderResponse response(RangeResponse leader) {
        return LeaderResponse.newBuilder()
                .setHeader(leader.getHeader())
                .setKv(leader.getKvs(0))
                .build();
    }

    /** Sends the leaders as fast as the receiver accepts them, until something fails. */
    static void observe(LeaderRequest request, ContenderStore candidates, SingleRequest receiver)
            throws StatusException, InterruptedException {
        candidates.observe(
                request.getName(),
                leader -> {
                    candidates.keeps(leader);
                    awaitRoom(receiver);
                    receiver.call().sendMessage(EncodedResponse.of(response(leader)));
                    // The value stays in memory until the client has read it.
                    awaitRoom(receiver);
                    candidates.keepsOnly(leader.getKvs(0).getKey());
                });
    }

    private static void awaitRoom(SingleRequest receiver) throws InterruptedException {
        if (!receiver.awaitRoom()) {
            throw Status.CANCELLED.asRuntimeException();
        }
    }
}
