package dev.plinth.server.sim.keyspaces;

import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.steward.StewardRoutes;
import dev.plinth.steward.survey.Peers;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The requests of a steward to those of the same store. Either process may be without a member.
 *
 * @param caller runs a task in the calling process, unless that has ended
 */
record StewardCalls(World world, SimulatedMember from, long clusterId, Executor caller)
        implements Peers {
    @Override
    public CompletableFuture<Response> send(
            String url, PeerRoute route, @Nullable String body, long timeoutNanos) {
        CompletableFuture<Response> result = new CompletableFuture<>();
        world.time.after(
                timeoutNanos,
                () -> {
                    if (!result.isDone()) {
                        caller.execute(() -> result.completeExceptionally(new TimeoutException()));
                    }
                });
        SimulatedMember to = world.machineAt(url);
        if (to != null) {
            travel(
                    to,
                    () -> to.whenAwake(() -> arrive(to, route, body == null ? "" : body, result)));
        }
        return result;
    }

    private void travel(SimulatedMember to, Runnable joiner) {
        world.time.after(
                world.wires.delay(),
                () -> {
                    if (!world.wires.isCut(from, to)) {
                        joiner.run();
                    }
                });
    }

    private void arrive(
            SimulatedMember to, PeerRoute route, String body, CompletableFuture<Response> result) {
        Consumer<CompletableFuture<Response>> reply =
                response -> {
                    var _ =
                            response.whenComplete((_, _) ->
                                    travel(to, () -> caller.execute(() -> pass(response, result))));
                };
        KeyspaceProcess process = world.process(to);
        if (process == null) {
            MemberSupervisor supervisor = world.supervisor(to);
            reply.accept(
                    serve(
                            supervisor == null || clusterId != World.MAIN
                                    ? null
                                    : supervisor.routes(),
                            route,
                            body));
        } else if (route == PeerRoute.MEMBERS) {
            reply.accept(
                    CompletableFuture.completedFuture(
                            new Response(200, MemberJson.writeList(to.member().members()))));
        } else {
            process.run(
                    () -> reply.accept(serve(process.steward().routes(clusterId), route, body)));
        }
    }

    private static CompletableFuture<Response> serve(
            @Nullable StewardRoutes routes, PeerRoute route, String body) {
        return routes == null
                ? CompletableFuture.failedFuture(new IOException("connection refused"))
                : routes.respond(route, "", body);
    }

    private static void pass(CompletableFuture<Response> done, CompletableFuture<Response> result) {
        if (done.isCompletedExceptionally()) {
            result.completeExceptionally(done.exceptionNow());
        } else {
            result.complete(done.resultNow());
        }
    }
}
