package dev.plinth.proxy;

import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.MemberListRequest;
import dev.plinth.api.etcdserverpb.MemberListResponse;
import dev.plinth.server.observability.Log;
import dev.plinth.server.outbound.Endpoint;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.EtcdClient;
import io.grpc.Deadline;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Updates the servers that the gRPC proxy uses from the cluster's member list, for {@code
 * --endpoints-auto-sync-interval}. It leaves out learners, and members that have never started and
 * therefore have no name.
 */
record EndpointSync(EtcdClient client, Log log) {
    private static final long LIST_TIMEOUT_SECONDS = 5;

    /** Updates the servers after each pause, until the thread is interrupted. */
    void syncPeriodically(long pauseNanos) throws InterruptedException {
        while (true) {
            TimeUnit.NANOSECONDS.sleep(pauseNanos);
            try {
                sync();
            } catch (CallFailure | IllegalArgumentException e) {
                log.info("Auto sync endpoints failed.", "error", e.getMessage());
            }
        }
    }

    /**
     * Updates the servers once. It reads the member list linearizably, because a removed member
     * would report an old list for ever.
     */
    private void sync() throws CallFailure {
        MemberListResponse list =
                client.call(
                        ClusterGrpc.getMemberListMethod(),
                        MemberListRequest.newBuilder().setLinearizable(true).build(),
                        Deadline.after(LIST_TIMEOUT_SECONDS, TimeUnit.SECONDS));
        boolean hasTls = client.settings().tls() != null;
        List<Endpoint> before = client.servers();
        client.updateServers(
                list.getMembersList().stream()
                        .filter(member -> !member.getIsLearner() && !member.getName().isEmpty())
                        .flatMap(member -> member.getClientURLsList().stream())
                        .map(url -> Endpoint.of(url, hasTls))
                        .distinct()
                        .toList());
        List<Endpoint> now = client.servers();
        if (!now.equals(before)) {
            log.info(
                    "set etcd endpoints by autoSync",
                    "endpoints",
                    now.stream().map(Endpoint::text).toList());
        }
    }
}
