package dev.plinth.steward;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.server.boot.extension.KeyspaceHost;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.boot.extension.StartPlan;
import dev.plinth.server.boot.extension.StartingMember;
import dev.plinth.server.clients.api.maintenance.Defragmenter;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.replication.peer.endpoints.PeerRouter;
import dev.plinth.server.replication.peer.http.PeerExchange;
import dev.plinth.server.replication.peer.http.PeerHeaders;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.peer.http.PeerUrl;
import dev.plinth.server.replication.peer.http.RequestBody;
import dev.plinth.server.replication.peer.http.WholeBody;
import dev.plinth.server.routes.Access;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.steward.autopilot.AutopilotService;
import dev.plinth.steward.repair.Scrub;
import dev.plinth.steward.rules.Joiner;
import dev.plinth.steward.statefulset.PodShutdownGuard;
import dev.plinth.steward.survey.Peers;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Runs the steward, the controller that repairs and maintains a member, in a server. A {@link
 * StewardAssembly} builds its parts, and this class gives them sockets and threads. If the process
 * must first join the cluster, this class delays the member's start until it has joined.
 */
final class StewardExtension implements MemberExtension {

    private static final int REQUEST_BYTES_MAX = 64 << 10;
    private static final int RESPONSE_BYTES_MAX = 1 << 20;

    private final ServerConfig config;
    private final StewardAssembly assembly;

    private volatile StewardAssembly.@Nullable Components components;

    StewardExtension(ServerConfig config, StewardAssembly assembly) {
        this.config = config;
        this.assembly = assembly;
    }

    @Override
    public StartPlan plan(StartingMember member) throws StartException {
        try {
            Joiner joiner =
                    assembly.joiner(
                            member.disk(), member.dir(), peers(member.http()), member.damage());
            return joiner == null
                    ? assembly.planWithExistingFiles()
                    : awaitStartPlan(joiner, member);
        } catch (IOException e) {
            throw inaccessible(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new StartException("interrupted while asking the other members", e);
        }
    }

    /**
     * Runs the joiner, which gets a member ID from the cluster, until it has a plan for the start.
     * Meanwhile, the peer port serves only the steward's routes. The metrics ports that have no TLS
     * serve only the kubelet's health probes.
     */
    private StartPlan awaitStartPlan(Joiner joiner, StartingMember member)
            throws StartException, IOException, InterruptedException {
        StewardRoutes routes = assembly.routes(joiner);
        String refusal = StewardRoutes.refusal(joiner.report()).text();
        PeerRouter.Endpoint peerPort =
                exchange -> {
                    PeerRoute route = PeerRoute.of(exchange.path());
                    return route != null && StewardRoutes.ALL.contains(route)
                            ? serve(routes, route, exchange)
                            : RequestBody.discardThen(() -> exchange.refuse(503, refusal));
                };
        // /livez succeeds while the process waits. Otherwise the kubelet would restart the pod, and
        // hold it back for minutes.
        PeerRouter.Endpoint probes =
                exchange -> {
                    boolean isLive = exchange.path().equals("/livez");
                    // Closing makes the client reconnect, so that it reaches the member's own
                    // listener later.
                    return RequestBody.discardThen(() ->
                            exchange.respondAndClose(isLive ? 200 : 503, isLive ? "ok" : refusal));
                };
        List<ListenUrl> probeUrls =
                config.listeners().metrics().stream().filter(url -> !url.isSecure()).toList();
        try (StartingMember.Listening _ = member.listen(config.listeners().peer(), peerPort);
                StartingMember.Listening _ = member.listen(probeUrls, probes)) {
            Semaphore mayContinue = new Semaphore(0);
            StartPlan plan;
            while ((plan = joiner.turn()) == null) {
                var _ =
                        joiner.nextTurn(StewardExtension::completeAfter)
                                .whenComplete((_, _) -> mayContinue.release());
                mayContinue.acquire();
            }
            return plan;
        }
    }

    private static CompletableFuture<?> completeAfter(long nanos) {
        return new CompletableFuture<>().completeOnTimeout(null, nanos, TimeUnit.NANOSECONDS);
    }

    @Override
    public void opened(OpenedMember member) throws StartException {
        try {
            assembly.onFilesOpened(member);
        } catch (IOException e) {
            throw inaccessible(e);
        }
    }

    @Override
    public void attach(RunningMember member) throws StartException {
        StewardAssembly.Components parts;
        try {
            parts = assembly.components(member.opened(), new Host(member), peers(member.http()));
        } catch (IOException e) {
            throw inaccessible(e);
        }
        components = parts;
        AutopilotService.attach(member, parts.overview());
        for (PeerRoute route : StewardRoutes.ALL) {
            if (isEnabled(route)) {
                member.serve(route, exchange -> serve(parts.routes(), route, exchange));
            }
        }
    }

    @Override
    public MemberExtension forKeyspace(KeyspaceHost keyspace) {
        return new KeyspaceExtension(keyspace);
    }

    /** The steward's extension for one replica of a keyspace. */
    private final class KeyspaceExtension implements MemberExtension {
        private final KeyspaceHost keyspace;
        private volatile @Nullable KeyspaceSteward keyspaceSteward;

        KeyspaceExtension(KeyspaceHost keyspace) {
            this.keyspace = keyspace;
        }

        @Override
        public void attach(RunningMember replica) throws StartException {
            KeyspaceSteward steward;
            try {
                steward =
                        assembly.keyspaceSteward(
                                replica.opened(), new Host(replica), peers(replica.http()));
            } catch (IOException e) {
                throw inaccessible(e);
            }
            keyspaceSteward = steward;
            AutopilotService.attach(replica, steward.components().overview());
            replica.serve(
                    PeerRoute.STATE,
                    exchange -> serve(steward.components().routes(), PeerRoute.STATE, exchange));
        }

        @Override
        public void start(RunningMember replica) {
            Objects.requireNonNull(keyspaceSteward).start(replica, keyspace);
        }

        @Override
        public void stopping(boolean isSignalled) {
            Objects.requireNonNull(keyspaceSteward).components().steward().stop();
        }
    }

    private boolean isEnabled(PeerRoute route) {
        return switch (route) {
            case REPAIR, REJOIN, VOTE -> config.steward().repairsItself();
            case AUTOPILOT -> config.steward().hasAutopilot();
            case POD -> config.steward().isPod();
            default -> true;
        };
    }

    @Override
    public void start(RunningMember member) {
        StewardAssembly.Components parts = Objects.requireNonNull(components);
        if (parts.steward().hasReconcilers()) {
            parts.steward().wakeWith(member.startAgent(parts.steward()));
        }
        Scrub scrub = parts.scrub();
        if (scrub != null) {
            member.opened().parts().onClose("scrub's files", scrub);
            var _ = member.startAgent(scrub);
        }
    }

    @Override
    public CompletionStage<Set<Long>> membersFitToLead() {
        return Objects.requireNonNull(components).steward().eligibleSuccessors();
    }

    @Override
    public boolean onRemoved() {
        return assembly.onRemoved();
    }

    @Override
    public void stopping(boolean isSignalled) {
        StewardAssembly.Components parts = Objects.requireNonNull(components);
        PodShutdownGuard shutdownGuard = parts.shutdownGuard();
        if (isSignalled && shutdownGuard != null) {
            shutdownGuard.requestShutdown().join();
        }
        parts.steward().stop();
    }

    private static StartException inaccessible(IOException e) {
        return new StartException("cannot access member directory: " + e.getMessage(), e);
    }

    private static RequestBody serve(StewardRoutes routes, PeerRoute route, PeerExchange exchange) {
        // A route with the access CONFIRMED asks for a change, so it takes a POST.
        String method = route.route().access() == Access.CONFIRMED ? "POST" : "GET";
        if (!exchange.method().equals(method)) {
            return RequestBody.discardThen(() -> exchange.refuseMethod(method));
        }
        return new WholeBody(
                REQUEST_BYTES_MAX,
                () -> exchange.refuse(400, "error reading body"),
                body -> {
                    var _ =
                            routes.respond(route, exchange.path(), new String(body, UTF_8))
                                    .thenAccept(response -> send(response, route, exchange));
                });
    }

    private static void send(Peers.Response response, PeerRoute route, PeerExchange exchange) {
        if (!response.clusterId().isEmpty()) {
            exchange.setResponseHeader(PeerHeaders.CLUSTER, response.clusterId());
        }
        if (response.status() == 200) {
            exchange.respond(
                    200,
                    route == PeerRoute.REPAIR ? PeerExchange.TEXT : PeerExchange.JSON,
                    response.text());
        } else {
            exchange.refuse(response.status(), response.text());
        }
    }

    private static Peers peers(PeerHttp http) {
        return (url, route, body, timeoutNanos) -> {
            PeerUrl to = PeerUrl.of(url);
            String path = route.route().paths().getFirst();
            var response =
                    body == null
                            ? http.get(to, path, _ -> {}, timeoutNanos, RESPONSE_BYTES_MAX)
                            : http.post(
                                    to,
                                    path,
                                    Unpooled.copiedBuffer(body, UTF_8),
                                    _ -> {},
                                    timeoutNanos,
                                    RESPONSE_BYTES_MAX);
            return response.thenApply(httpResponse ->
                    new Peers.Response(
                            httpResponse.status(),
                            httpResponse.text(),
                            httpResponse.headers().get(PeerHeaders.CLUSTER, "")));
        };
    }

    private record Host(RunningMember member) implements StewardAssembly.Host {
        @Override
        public PeerTransport transport() {
            return member.transport();
        }

        @Override
        public ClusterCalls cluster() {
            return member.services().cluster().members();
        }

        @Override
        public Executor computations() {
            return member.services().threads().computations();
        }

        @Override
        public void defragment(long timeBudgetNanos) throws RefusedException {
            new Defragmenter(member.services()).run(timeBudgetNanos);
        }

        @Override
        public void startAgain(boolean isRepair) {
            member.startAgain(isRepair);
        }

        @Override
        public void fail(Throwable cause) {
            member.fail(cause);
        }
    }
}
