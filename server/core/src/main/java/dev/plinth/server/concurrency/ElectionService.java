package dev.plinth.server.concurrency;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.api.v3electionpb.CampaignRequest;
import dev.plinth.api.v3electionpb.CampaignResponse;
import dev.plinth.api.v3electionpb.ElectionGrpc;
import dev.plinth.api.v3electionpb.LeaderKey;
import dev.plinth.api.v3electionpb.LeaderRequest;
import dev.plinth.api.v3electionpb.LeaderResponse;
import dev.plinth.api.v3electionpb.ProclaimRequest;
import dev.plinth.api.v3electionpb.ProclaimResponse;
import dev.plinth.api.v3electionpb.ResignRequest;
import dev.plinth.api.v3electionpb.ResignResponse;
import dev.plinth.server.queue.ContenderKeys;
import io.grpc.Channel;
import io.grpc.Context;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.Executor;

/**
 * Elections by name. The candidate whose key was created first is the leader, and the key's value
 * is what the leader proclaims.
 */
final class ElectionService extends ElectionGrpc.ElectionImplBase {
    private static final String LEADER_MISSING = "\"leader\" field must be provided";

    private final Channel own;
    private final Executor background;

    /** Uses the member's own services. */
    ElectionService(Channel own, Executor background) {
        this.own = own;
        this.background = background;
    }

    @Override
    public void campaign(CampaignRequest request, StreamObserver<CampaignResponse> observer) {
        ConcurrencyCalls.answer(own, observer, channel -> campaign(request, channel));
    }

    private static CampaignResponse campaign(CampaignRequest request, Channel channel)
            throws StatusException, InterruptedException {
        Contenders candidates = new Contenders(channel, request.getName());
        long lease = Contenders.session(channel, request.getLease());
        ByteString key = candidates.keys().key(lease);
        TxnResponse entered =
                candidates.enter(ContenderKeys.entry(key, request.getValue(), lease).build());
        LeaderKey.Builder leader =
                LeaderKey.newBuilder()
                        .setName(request.getName())
                        .setKey(key)
                        .setLease(lease)
                        .setRev(ContenderKeys.createRevision(entered));
        if (!entered.getSucceeded()) {
            // The caller's lease already has a key in this election, perhaps with another value.
            KeyValue present = entered.getResponses(0).getResponseRange().getKvs(0);
            if (!present.getValue().equals(request.getValue())) {
                proclaimAgain(candidates, leader.build(), request.getValue());
            }
        }
        awaitOffice(candidates, leader.build());
        return CampaignResponse.newBuilder()
                .setHeader(entered.getHeader())
                .setLeader(leader)
                .build();
    }

    private static void proclaimAgain(Contenders candidates, LeaderKey leader, ByteString value)
            throws StatusException {
        try {
            proclaim(candidates, leader, leader.getLease(), value);
        } catch (StatusException | StatusRuntimeException e) {
            ConcurrencyCalls.withdraw(candidates, own -> resign(own, leader));
            throw e;
        }
    }

    private static void awaitOffice(Contenders candidates, LeaderKey leader)
            throws StatusException, InterruptedException {
        RangeResponse own;
        try {
            var _ = candidates.queue().awaitTurn(leader.getRev());
            own = candidates.range(RangeRequest.newBuilder().setKey(leader.getKey()).build());
        } catch (StatusException | StatusRuntimeException | InterruptedException e) {
            if (ConcurrencyCalls.isCallerGone()) {
                ConcurrencyCalls.withdraw(candidates, gone -> resign(gone, leader));
            }
            throw e;
        }
        if (own.getKvsCount() == 0 || own.getKvs(0).getCreateRevision() != leader.getRev()) {
            // Its lease has ended meanwhile, and someone else may lead.
            throw ConcurrencyCalls.unknown("election: session is expired");
        }
    }

    @Override
    public void proclaim(ProclaimRequest request, StreamObserver<ProclaimResponse> observer) {
        ConcurrencyCalls.answer(
                own,
                observer,
                channel -> {
                    if (!request.hasLeader()) {
                        throw ConcurrencyCalls.unknown(LEADER_MISSING);
                    }
                    LeaderKey leader = request.getLeader();
                    long lease = Contenders.session(channel, leader.getLease());
                    Contenders candidates = new Contenders(channel, leader.getName());
                    return ProclaimResponse.newBuilder()
                            .setHeader(proclaim(candidates, leader, lease, request.getValue()))
                            .build();
                });
    }

    private static ResponseHeader proclaim(
            Contenders candidates, LeaderKey leader, long lease, ByteString value)
            throws StatusException {
        TxnResponse response =
                candidates.txn(
                        TxnRequest.newBuilder()
                                .addCompare(ContenderKeys.created(leader.getKey(), leader.getRev()))
                                .addSuccess(ContenderKeys.put(leader.getKey(), value, lease))
                                .build());
        if (!response.getSucceeded()) {
            throw ConcurrencyCalls.unknown("election: not leader");
        }
        return response.getHeader();
    }

    @Override
    public void resign(ResignRequest request, StreamObserver<ResignResponse> observer) {
        ConcurrencyCalls.answer(
                own,
                observer,
                channel -> {
                    if (!request.hasLeader()) {
                        throw ConcurrencyCalls.unknown(LEADER_MISSING);
                    }
                    LeaderKey leader = request.getLeader();
                    // Without a lease, etcd grants one here too, although nothing uses it.
                    long _ = Contenders.session(channel, leader.getLease());
                    Contenders candidates = new Contenders(channel, leader.getName());
                    return ResignResponse.newBuilder()
                            .setHeader(resign(candidates, leader))
                            .build();
                });
    }

    /** Does nothing if the caller is not the leader. */
    private static ResponseHeader resign(Contenders candidates, LeaderKey leader)
            throws StatusException {
        return candidates
                .txn(
                        TxnRequest.newBuilder()
                                .addCompare(ContenderKeys.created(leader.getKey(), leader.getRev()))
                                .addSuccess(ContenderKeys.deletion(leader.getKey()))
                                .build())
                .getHeader();
    }

    @Override
    public void leader(LeaderRequest request, StreamObserver<LeaderResponse> observer) {
        ConcurrencyCalls.answer(
                own,
                observer,
                channel -> {
                    Contenders candidates = new Contenders(channel, request.getName());
                    RangeResponse oldest = candidates.range(candidates.keys().oldest());
                    if (oldest.getKvsCount() == 0) {
                        throw ConcurrencyCalls.unknown("election: no leader");
                    }
                    return response(oldest.getHeader(), oldest.getKvs(0));
                });
    }

    private static LeaderResponse response(ResponseHeader header, KeyValue leader) {
        return LeaderResponse.newBuilder().setHeader(header).setKv(leader).build();
    }

    @Override
    public void observe(LeaderRequest request, StreamObserver<LeaderResponse> observer) {
        PacedObserver<LeaderResponse> paced =
                new PacedObserver<>((ServerCallStreamObserver<LeaderResponse>) observer);
        // The call's own executor must remain free to report when the caller accepts more data.
        Context.currentContextExecutor(background)
                .execute(() ->
                        ConcurrencyCalls.end(observer, () -> observe(request.getName(), paced)));
    }

    private void observe(ByteString name, PacedObserver<LeaderResponse> observer)
            throws StatusException, InterruptedException {
        new Contenders(ConcurrencyCalls.onBehalfOfCaller(own), name)
                .queue()
                .observe(leader -> observer.send(response(leader.getHeader(), leader.getKvs(0))));
    }
}
