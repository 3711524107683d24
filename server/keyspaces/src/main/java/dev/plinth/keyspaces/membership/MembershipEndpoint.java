package dev.plinth.keyspaces.membership;

import dev.plinth.keyspaces.local.LocalKeyspaces;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.replication.peer.http.PeerExchange;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.peer.http.PeerUrl;
import dev.plinth.server.replication.peer.http.RequestBody;
import dev.plinth.server.state.cluster.ClusterMember;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Connects the {@link MembershipController} to a running member. That controller keeps the
 * keyspaces' raft groups in step with the cluster's members. This class starts it once there are
 * keyspaces, serves this member's report on its replicas at the peer port, and fetches the reports
 * of the other members. At a shutdown, it has the controller hand over this member's leaderships.
 */
public final class MembershipEndpoint {
    private static final int REPORT_BYTES_MAX = 4 << 20;

    /**
     * How many election timeouts a stopping member waits for the transfers of its leaderships. Raft
     * gives up a transfer after one.
     */
    private static final int HANDOVER_ELECTION_TIMEOUTS = 2;

    private final RunningMember member;
    private volatile @Nullable MembershipController controller;

    private MembershipEndpoint(RunningMember member) {
        this.member = member;
    }

    /**
     * Adds the peer route at which other members fetch the report of this member, and starts
     * nothing. Call this in {@code MemberExtension.attach}.
     */
    public static MembershipEndpoint attach(RunningMember member) {
        MembershipEndpoint endpoint = new MembershipEndpoint(member);
        member.serve(
                PeerRoute.REPLICAS,
                exchange -> RequestBody.discardThen(() -> endpoint.respond(exchange)));
        return endpoint;
    }

    /**
     * Starts the controller. Call this once, as soon as the catalog is not empty. At a member's
     * start, that is in {@code MemberExtension.attach}.
     *
     * @param runner runs the controller on a thread until after {@link #handOver}, and returns the
     *     action that wakes it
     */
    public void start(LocalKeyspaces keyspaces, Function<Agent, Runnable> runner) {
        MembershipController started =
                MembershipController.attach(
                        keyspaces,
                        member.opened(),
                        member.services().cluster().members(),
                        new HttpPeers(member));
        controller = started;
        started.wakeWith(runner.apply(started));
    }

    /**
     * Hands over all leaderships of keyspaces, and waits for that. Call this during a shutdown:
     * after the steward has stopped delaying it, and before the replicas and their links close.
     */
    public void handOver() throws InterruptedException {
        MembershipController started = controller;
        if (started == null) {
            return;
        }
        long millis = member.opened().context().config().raft().electionMillis();
        try {
            started.handOverAll().get(HANDOVER_ELECTION_TIMEOUTS * millis, TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            member.opened()
                    .context()
                    .log()
                    .warn(
                            "not all keyspaces were handed over; the rest will elect a leader",
                            "error",
                            e instanceof TimeoutException ? "timed out" : e.getMessage());
        }
    }

    private void respond(PeerExchange exchange) {
        MembershipController started = controller;
        if (started == null) {
            exchange.refuse(404, "404 page not found");
        } else if (!exchange.method().equals("GET")) {
            exchange.refuseMethod("GET");
        } else {
            background(member)
                    .execute(() -> exchange.respond(200, PeerExchange.JSON, started.report()));
        }
    }

    /**
     * Returns the threads that write and parse reports. A report of a thousand keyspaces would hold
     * up an event loop.
     */
    private static Executor background(RunningMember member) {
        return member.services().threads().background();
    }

    private record HttpPeers(RunningMember member) implements MembershipController.Peers {
        @Override
        public boolean isConnected(long memberId) {
            return member.transport().connectedSinceNanos(memberId).isPresent();
        }

        @Override
        public boolean isCold(long memberId) {
            return member.transport().isCold(memberId);
        }

        /** Tries one URL after the other. */
        @Override
        public CompletionStage<String> fetchReport(ClusterMember other, long timeoutNanos) {
            CompletionStage<PeerHttp.Response> response =
                    CompletableFuture.failedStage(new IOException("no peer URL"));
            for (String url : other.peerUrls()) {
                response =
                        response.exceptionallyCompose(
                                _ -> get(url, timeoutNanos / other.peerUrls().size()));
            }
            return response.thenComposeAsync(
                    httpResponse ->
                            httpResponse.status() == 200
                                    ? CompletableFuture.completedStage(httpResponse.text())
                                    : CompletableFuture.failedStage(
                                            new IOException(httpResponse.text())),
                    background(member));
        }

        private CompletionStage<PeerHttp.Response> get(String url, long timeoutNanos) {
            String path = PeerRoute.REPLICAS.route().paths().getFirst();
            return member.http()
                    .get(PeerUrl.of(url), path, _ -> {}, timeoutNanos, REPORT_BYTES_MAX);
        }
    }
}
