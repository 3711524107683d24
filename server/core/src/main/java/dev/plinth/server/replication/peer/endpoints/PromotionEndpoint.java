package dev.plinth.server.replication.peer.endpoints;

import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.replication.peer.http.PeerExchange;
import dev.plinth.server.replication.peer.http.PeerHeaders;
import dev.plinth.server.replication.peer.http.RequestBody;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Serves {@code POST /members/promote/ID}. Only the leader can promote a learner, so the other
 * members forward their clients' requests here.
 */
public final class PromotionEndpoint implements PeerRouter.Endpoint {
    static final String PREFIX = "/members/promote/";
    static final String NOT_READY =
            "can only promote a learner member which is in sync with leader";

    /** Decides whether a caller may change the membership. */
    public interface Permission {
        /**
         * Throws if the token's user does not have the permission.
         *
         * @param token empty if there is none
         */
        void check(String token) throws RefusedException;
    }

    private final LocalMember member;
    private final ClusterCalls cluster;
    private final Permission permission;

    /**
     * @param member this member
     * @param cluster does the promotion
     * @param permission checks the caller
     */
    public PromotionEndpoint(LocalMember member, ClusterCalls cluster, Permission permission) {
        this.member = member;
        this.cluster = cluster;
        this.permission = permission;
    }

    @Override
    public RequestBody begin(PeerExchange exchange) {
        return RequestBody.discardThen(() -> serve(exchange));
    }

    private void serve(PeerExchange exchange) {
        if (!exchange.method().equals("POST")) {
            exchange.refuseMethod("POST");
            return;
        }
        exchange.setResponseHeader(PeerHeaders.CLUSTER, MemberIds.text(member.clusterId()));
        String text = exchange.path().substring(PREFIX.length());
        long id;
        try {
            id = Long.parseUnsignedLong(text);
        } catch (NumberFormatException e) {
            exchange.refuse(404, "member " + text + " not found in cluster");
            return;
        }
        try {
            permission.check(
                    Objects.requireNonNullElse(exchange.headers().get("Authorization"), ""));
        } catch (RefusedException reason) {
            refuse(exchange, reason);
            return;
        }
        var _ =
                cluster.promoteAsLeader(id)
                        .whenComplete((members, failure) -> respond(exchange, members, failure));
    }

    private static void respond(
            PeerExchange exchange,
            @Nullable List<ClusterMember> members,
            @Nullable Throwable failure) {
        if (members != null) {
            exchange.respond(200, PeerExchange.JSON, MemberJson.writeList(members));
        } else if (failure != null) {
            refuse(exchange, RefusedException.of(failure));
        }
    }

    private static void refuse(PeerExchange exchange, RefusedException reason) {
        EtcdError error = reason.error();
        switch (error) {
            case MEMBER_NOT_FOUND -> exchange.refuse(404, "membership: ID not found");
            case MEMBER_NOT_LEARNER ->
                    exchange.refuse(412, "membership: can only promote a learner member");
            case LEARNER_NOT_READY -> exchange.refuse(412, "etcdserver: " + NOT_READY);
            default ->
                    exchange.respond(
                            500, PeerExchange.JSON, "{\"message\":\"Internal Server Error\"}");
        }
    }
}
