package dev.plinth.server.replication.peer.endpoints;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import com.google.protobuf.UnsafeByteOperations;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveRequest;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveResponse;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.leasepb.LeaseInternalRequest;
import dev.plinth.api.leasepb.LeaseInternalResponse;
import dev.plinth.mvcc.lease.LeaseTimeToLive;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.LeaseCalls;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.replication.peer.http.PeerExchange;
import dev.plinth.server.replication.peer.http.RequestBody;
import dev.plinth.server.replication.peer.http.WholeBody;
import dev.plinth.server.state.result.RefusedException;

/**
 * Serves {@code /leases}, which renews a lease, and {@code /leases/internal}, which returns its
 * remaining time. Followers send these requests to the leader, because only the leader tracks the
 * leases' time.
 */
public final class LeaseEndpoint implements PeerRouter.Endpoint {
    private static final int REQUEST_BYTES_MAX = 64 << 10;
    private static final long APPLIED_WAIT_NANOS = 1_000_000_000L;
    private static final String PROTOBUF = "application/protobuf";

    private final LocalMember member;
    private final LeaseCalls localLeases;

    public LeaseEndpoint(LocalMember member, LeaseCalls localLeases) {
        this.member = member;
        this.localLeases = localLeases;
    }

    @Override
    public RequestBody begin(PeerExchange exchange) {
        boolean isRenewal = exchange.path().equals("/leases");
        if (!isRenewal && !exchange.path().equals("/leases/internal")) {
            return RequestBody.discardThen(() -> exchange.refuse(404, "404 page not found"));
        }
        if (!exchange.method().equals("POST")) {
            return RequestBody.discardThen(() -> exchange.refuse(405, "Method Not Allowed"));
        }
        return new WholeBody(
                REQUEST_BYTES_MAX,
                () -> exchange.refuse(413, "request body too large"),
                body -> {
                    try {
                        if (isRenewal) {
                            renew(exchange, LeaseKeepAliveRequest.parseFrom(body).getID());
                        } else {
                            timeToLive(
                                    exchange,
                                    LeaseInternalRequest.parseFrom(body)
                                            .getLeaseTimeToLiveRequest());
                        }
                    } catch (InvalidProtocolBufferException e) {
                        exchange.refuse(400, "error unmarshalling request");
                    }
                });
    }

    private void renew(PeerExchange exchange, long id) {
        whenApplied(
                exchange,
                () -> {
                    var _ =
                            localLeases
                                    .renew(id)
                                    .whenComplete((ttl, failure) -> {
                                        if (failure != null) {
                                            refuse(
                                                    exchange,
                                                    RefusedException.of(failure),
                                                    /* otherStatus= */ 400);
                                            return;
                                        }
                                        respond(
                                                exchange,
                                                LeaseKeepAliveResponse.newBuilder()
                                                        .setID(id)
                                                        .setTTL(ttl)
                                                        .build());
                                    });
                });
    }

    private void timeToLive(PeerExchange exchange, LeaseTimeToLiveRequest request) {
        long id = request.getID();
        whenApplied(
                exchange,
                () -> {
                    var _ =
                            localLeases
                                    .timeToLive(
                                            id,
                                            request.getKeys(),
                                            found -> encodeTimeToLive(id, found))
                                    .whenComplete((body, failure) -> {
                                        if (failure != null) {
                                            refuse(
                                                    exchange,
                                                    RefusedException.of(failure),
                                                    /* otherStatus= */ 500);
                                            return;
                                        }
                                        exchange.respond(200, PROTOBUF, body);
                                    });
                });
    }

    private static byte[] encodeTimeToLive(long id, LeaseTimeToLive found) {
        LeaseTimeToLiveResponse.Builder response =
                LeaseTimeToLiveResponse.newBuilder()
                        .setHeader(ResponseHeader.getDefaultInstance())
                        .setID(id)
                        .setTTL(found.remainingSeconds())
                        .setGrantedTTL(found.grantedTtlSeconds());
        found.keys().forEach(key -> response.addKeys(UnsafeByteOperations.unsafeWrap(key)));
        return LeaseInternalResponse.newBuilder()
                .setLeaseTimeToLiveResponse(response)
                .build()
                .toByteArray();
    }

    /**
     * Runs an action once everything committed so far is applied. Otherwise, a lease that another
     * member has just granted could still be unknown here.
     */
    private void whenApplied(PeerExchange exchange, Runnable action) {
        member.awaitApplied(
                member.committedIndex(),
                APPLIED_WAIT_NANOS,
                new BarrierCallback() {
                    @Override
                    public void passed() {
                        action.run();
                    }

                    @Override
                    public void failed(RefusedException reason) {
                        exchange.refuse(
                                408,
                                "waiting for node to catch up its applied index has timed out");
                    }
                });
    }

    /**
     * Responds with etcd's status and text. {@code otherStatus} is for all errors except an unknown
     * lease; in etcd, it depends on the path.
     */
    private static void refuse(PeerExchange exchange, RefusedException reason, int otherStatus) {
        if (reason.error() == EtcdError.LEASE_NOT_FOUND) {
            exchange.refuse(404, "lease not found");
        } else if (reason.error() == EtcdError.NOT_LEADER) {
            exchange.refuse(otherStatus, LeaseForwarder.NOT_PRIMARY);
        } else {
            exchange.refuse(otherStatus, String.valueOf(reason.getMessage()));
        }
    }

    private static void respond(PeerExchange exchange, MessageLite message) {
        exchange.respond(200, PROTOBUF, message.toByteArray());
    }
}
