package dev.plinth.server.replication.peer.endpoints;

import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.replication.peer.http.PeerExchange;
import dev.plinth.server.replication.peer.http.PeerHeaders;
import dev.plinth.server.replication.peer.http.RequestBody;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.walio.io.Clock;
import java.time.Instant;

/**
 * Serves information about this member and the cluster: {@code /members}, {@code /version}, {@code
 * /downgrade/enabled}, {@code /raft/probing}.
 */
public final class MemberEndpoints implements PeerRouter.Endpoint {
    private final LocalMember member;
    private final Clock clock;

    /**
     * @param member this member
     * @param clock time of day
     */
    public MemberEndpoints(LocalMember member, Clock clock) {
        this.member = member;
        this.clock = clock;
    }

    @Override
    public RequestBody begin(PeerExchange exchange) {
        return RequestBody.discardThen(() -> serve(exchange));
    }

    private void serve(PeerExchange exchange) {
        switch (exchange.path()) {
            case "/members" -> {
                exchange.setResponseHeader(PeerHeaders.CLUSTER, MemberIds.text(member.clusterId()));
                if (requireGet(exchange)) {
                    exchange.respond(
                            200, PeerExchange.JSON, MemberJson.writeList(member.members()));
                }
            }
            case "/version" -> {
                if (requireGet(exchange)) {
                    exchange.respond(200, PeerExchange.JSON, version());
                }
            }
            case "/downgrade/enabled" -> {
                exchange.setResponseHeader(PeerHeaders.CLUSTER, MemberIds.text(member.clusterId()));
                if (requireGet(exchange)) {
                    serveDowngradeEnabled(exchange);
                }
            }
            default -> exchange.refuse(404, "404 page not found");
        }
    }

    /** Returns true for GET and HEAD. Responds to any other method with an error. */
    private static boolean requireGet(PeerExchange exchange) {
        if (exchange.method().equals("GET") || exchange.method().equals("HEAD")) {
            return true;
        }
        exchange.refuseMethod("GET");
        return false;
    }

    private void serveDowngradeEnabled(PeerExchange exchange) {
        member.readBarrier(
                BarrierCallback.of(
                        () ->
                                exchange.respond(
                                        200,
                                        "text/plain",
                                        Boolean.toString(member.downgradeTarget() != null)),
                        reason ->
                                exchange.refuse(
                                        500, "failed linearized read: " + reason.getMessage())));
    }

    private String version() {
        String cluster = member.clusterVersion();
        String storage = member.storageVersion();
        StringBuilder json = new StringBuilder("{\"etcdserver\":\"");
        json.append(member.versionForLeader());
        json.append("\",\"etcdcluster\":\"").append(cluster == null ? "not_decided" : cluster);
        // In 3.5, this response has no storage version.
        if (!member.runsAs(CompatVersion.V3_5)) {
            json.append("\",\"storage\":\"").append(storage == null ? "unknown" : storage);
        }
        // Only Plinth has this field, and etcd ignores it.
        if (!member.highestVersion().equals(member.serverVersion())) {
            json.append("\",\"highest\":\"").append(member.highestVersion());
        }
        return json.append("\"}").toString();
    }

    /**
     * Serves {@code /raft/probing}. {@link PeerRouter} calls this method directly, instead of
     * {@link #begin}.
     */
    void serveProbe(PeerExchange exchange) {
        String now = Instant.ofEpochMilli(clock.wallMillis()).toString();
        exchange.respond(200, PeerExchange.TEXT, "{\"OK\":true,\"Now\":\"" + now + "\"}\n");
    }
}
