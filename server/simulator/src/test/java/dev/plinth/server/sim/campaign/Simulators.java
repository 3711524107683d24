package dev.plinth.server.sim.campaign;

import dev.plinth.raft.sim.RaftSeed;
import dev.plinth.server.sim.ServerSimulationCampaign;
import dev.plinth.server.sim.admission.AdmissionSimulation;
import dev.plinth.server.sim.availability.DiskTwinSimulation;
import dev.plinth.server.sim.availability.TwinSimulation;
import dev.plinth.server.sim.keyspaces.KeyspaceSimulation;
import dev.plinth.server.sim.operator.OperatorSimulation;
import dev.plinth.server.sim.steward.StewardSeed;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The simulators that a campaign runs. To add one, add a line to {@link #ALL}. */
final class Simulators {
    /** Name, weight, seeds in the gate, and entry point. The gate has a minute for all of them. */
    static final List<Simulator> ALL =
            List.of(
                    new Simulator("raft", 1, 50, Simulators::raft),
                    new Simulator("server", 10, 10, ServerSimulationCampaign::run),
                    new Simulator("twin", 2, 10, TwinSimulation::run),
                    new Simulator("twin-disk", 2, 4, DiskTwinSimulation::run),
                    new Simulator("steward", 3, 1, StewardSeed::inStatefulSet),
                    new Simulator("steward-machines", 1, 1, StewardSeed::onMachines),
                    new Simulator("admission", 2, 10, AdmissionSimulation::outcome),
                    new Simulator("keyspaces", 3, 1, KeyspaceSimulation::run),
                    new Simulator("operator", 3, 11, OperatorSimulation::run));

    private Simulators() {}

    private static Outcome raft(long seed, @Nullable Consumer<String> trace) {
        RaftSeed result = RaftSeed.run(seed, trace);
        return new Outcome(result.simulatedNanos(), result);
    }
}
