package dev.plinth.server.sim.steward;

import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.sim.SimulatedNetwork;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.steward.StewardRoutes;
import dev.plinth.steward.survey.Peers;
import dev.plinth.steward.survey.Reports;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Carries the stewards' requests, as text, over the links of a {@link SimulatedNetwork}. */
final class SimulatedPeerPorts {
    private record Call(SimulatedPod to, CompletableFuture<Peers.Response> response) {}

    private final StewardSimulation world;
    private final RandomGenerator random;
    private final List<Call> open = new ArrayList<>();

    SimulatedPeerPorts(StewardSimulation world) {
        this.world = world;
        this.random = SimulationOptions.generator(world.options.seed(), 600);
    }

    boolean isCut(SimulatedPod one, SimulatedPod other) {
        return world.network.isCut(one.slot.index(), other.slot.index())
                || world.network.isCut(other.slot.index(), one.slot.index());
    }

    /** The requests of a pod. */
    Peers of(SimulatedPod from) {
        return (url, route, body, timeoutNanos) -> {
            CompletableFuture<Peers.Response> result = new CompletableFuture<>();
            SimulatedPod to = world.podAt(url);
            int epoch = from.epoch();
            Consumer<Runnable> deliver =
                    end ->
                            from.slot.whenAwake(() -> {
                                if (from.epoch() == epoch && !result.isDone()) {
                                    end.run();
                                }
                            });
            // No step rests on the hasty requests of a leader that must go.
            Consumer<StepCheck.Sighting> sees =
                    timeoutNanos < Reports.TIMEOUT_NANOS
                            ? _ -> {}
                            : sighting -> world.steps.sees(from, to, sighting);
            Consumer<Throwable> fail =
                    failure ->
                            deliver.accept(() -> {
                                sees.accept(StepCheck.Sighting.NONE);
                                result.completeExceptionally(failure);
                            });
            Runnable joiner =
                    () -> {
                        StepCheck.Sighting truth = world.steps.truthOf(to);
                        world.wrongKeys.reports(to);
                        Consumer<Peers.Response> succeed =
                                response ->
                                        deliver.accept(() -> {
                                            sees.accept(truth);
                                            if (route == PeerRoute.MEMBERS
                                                    && response.status() == 200) {
                                                from.gotMembers(
                                                        MemberJson.readList(response.text()));
                                            }
                                            result.complete(response);
                                        });
                        var _ =
                                serve(to, route, body)
                                        .whenComplete((response, failure) ->
                                                travel(
                                                        to,
                                                        from,
                                                        failure == null
                                                                ? () -> succeed.accept(response)
                                                                : () -> fail.accept(failure)));
                    };
            world.time.after(timeoutNanos, () -> fail.accept(new TimeoutException()));
            travel(from, to, () -> to.slot.whenAwake(joiner));
            return result;
        };
    }

    private void travel(SimulatedPod from, SimulatedPod to, Runnable joiner) {
        world.time.after(
                random.nextLong(4 * world.options.delayNanos()),
                () -> {
                    if (!isCut(from, to)) {
                        joiner.run();
                    }
                });
    }

    private CompletableFuture<Peers.Response> serve(
            SimulatedPod to, PeerRoute route, @Nullable String body) {
        StewardRoutes routes = to.routes();
        if (routes == null) {
            return CompletableFuture.failedFuture(new IOException("connection refused"));
        }
        if (route == PeerRoute.MEMBERS && to.slot.isUp()) {
            return CompletableFuture.completedFuture(
                    new Peers.Response(200, MemberJson.writeList(to.slot.up().member().members())));
        }
        Call call =
                new Call(
                        to, routes.respond(route, "", Objects.requireNonNullElse(body, "")).copy());
        open.removeIf(each -> each.response().isDone());
        open.add(call);
        return call.response();
    }

    /** Fails the requests that a pod has not responded to. */
    void closeConnections(SimulatedPod pod) {
        for (Call call : List.copyOf(open)) {
            if (call.to() == pod) {
                call.response().completeExceptionally(new IOException("connection reset"));
            }
        }
    }
}
