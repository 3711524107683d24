package dev.plinth.server.sim.keyspaces;

import dev.plinth.keyspaces.controller.CatalogPeers;
import dev.plinth.keyspaces.membership.MembershipController;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.state.cluster.ClusterMember;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/** A member's requests for the reports of the others. */
record PeerCalls(KeyspaceProcess process) implements CatalogPeers, MembershipController.Peers {
    private static final long TIMEOUT_NANOS = 3 * SimulationOptions.SECOND;

    @Override
    public CompletionStage<Response> ask(String peerUrl, long clusterId) {
        return process.world.wires.request(
                process,
                process.world.machineAt(peerUrl),
                TIMEOUT_NANOS,
                other -> new Response(200, other.view().report(clusterId).toJson()));
    }

    @Override
    public boolean isConnected(long memberId) {
        SimulatedMember other = process.world.machineOf(memberId);
        return other != null && other.isUp() && !process.world.wires.isCut(process.machine, other);
    }

    @Override
    public boolean isCold(long memberId) {
        return process.machine.isUp() && process.machine.up().transport().isCold(memberId);
    }

    @Override
    public CompletionStage<String> fetchReport(ClusterMember member, long timeoutNanos) {
        return process.world
                .wires
                .request(
                        process,
                        process.world.machineAt(member.peerUrls().getFirst()),
                        timeoutNanos,
                        other ->
                                Optional.ofNullable(other.started())
                                        .map(parts -> parts.members().report()))
                .thenApply(Optional::orElseThrow);
    }
}
