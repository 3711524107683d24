package dev.plinth.server.sim.keyspaces;

import dev.plinth.server.boot.extension.StartPlan;
import dev.plinth.server.boot.formation.ClusterPlan;
import dev.plinth.server.boot.formation.NewCluster;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulatedMember.End;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.state.storage.DamageException;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.steward.StewardAssembly;
import dev.plinth.steward.StewardRoutes;
import dev.plinth.steward.rules.Joiner;
import dev.plinth.steward.survey.Peers;
import dev.plinth.walio.io.sim.PowerLossException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The process around a member that repairs itself. It outlives a damaged member, asks the others to
 * let it rejoin, and starts the next one. A service manager restarts it after every end.
 */
final class MemberSupervisor implements SimulatedMember.Supervisor {
    private static final long TURN_NANOS_MIN = 5 * SimulationOptions.MILLI;
    private static final long RESTART_NANOS = 6 * SimulationOptions.SECOND;

    private final World world;
    private final SimulatedMember machine;
    private final Log log;

    /** Null while no process runs. */
    private @Nullable StewardAssembly process;

    private @Nullable StewardRoutes routes;

    /** Changes whenever a process ends, or begins with its next member. */
    private int epoch;

    private boolean hasReplacedMember;
    private boolean hasFailedToOpen;
    private boolean isStartingAgain;

    MemberSupervisor(World world, SimulatedMember machine) {
        this.world = world;
        this.machine = machine;
        this.log = world.log(machine);
        boolean isFounder = machine.isEnrolled();
        machine.superviseBy(this);
        machine.enroll(isFounder);
    }

    StewardAssembly assembly() {
        return Objects.requireNonNull(process);
    }

    boolean hasReplacedMember() {
        return hasReplacedMember;
    }

    /** Null unless the process waits for its next member. */
    @Nullable StewardRoutes routes() {
        return routes;
    }

    @Override
    public void start() {
        if (process == null) {
            process = world.newStewardship(machine);
            arrive(null);
        }
    }

    private void arrive(@Nullable String damage) {
        int own = ++epoch;
        hasFailedToOpen = damage != null;
        Path dataDir = machine.config().identity().dataDir();
        machine.disk().makeDurableDirectory(dataDir);
        DataDir dir = new DataDir(machine.disk(), dataDir, null, log);
        Peers peers = new StewardCalls(world, machine, World.MAIN, task -> inEpoch(own, task));
        orExit(() -> {
            Joiner joiner = assembly().joiner(machine.disk(), dir, peers, damage);
            if (joiner == null) {
                open(dir.hasWal() ? null : new NewCluster(machine.config()).planFromFlags());
            } else {
                routes = assembly().routes(joiner);
                awaitPlan(joiner);
            }
        });
    }

    private void awaitPlan(Joiner joiner) throws StartException, IOException {
        StartPlan plan = joiner.turn();
        if (plan == null) {
            var _ =
                    joiner.nextTurn(this::timer)
                            .whenComplete(
                                    (_, _) -> later(0, () -> orExit(() -> awaitPlan(joiner))));
            return;
        }
        if (plan.cluster() != null) {
            if (world.members().members().containsKey(machine.memberId())) {
                world.fail(
                        new Violation(
                                "steward",
                                "member " + machine.index() + " gives up its files too early"));
            }
            world.count("steward replaces member");
            hasReplacedMember = true;
        }
        open(plan.cluster());
    }

    private CompletableFuture<?> timer(long nanos) {
        CompletableFuture<Void> passed = new CompletableFuture<>();
        later(Math.max(TURN_NANOS_MIN, nanos), () -> passed.complete(null));
        return passed;
    }

    private void open(@Nullable ClusterPlan plan) {
        epoch++;
        routes = null;
        machine.open(plan);
    }

    private interface Start {
        void run() throws StartException, IOException;
    }

    private void orExit(Start start) {
        try {
            start.run();
        } catch (StartException | IOException | PowerLossException e) {
            world.time.tell(() -> "member " + machine.index() + ": exits: " + e.getMessage());
            machine.endWithoutMember(End.POWER_LOSS);
        }
    }

    private void later(long nanos, Runnable action) {
        int own = epoch;
        world.time.after(nanos, () -> inEpoch(own, action));
    }

    private void inEpoch(int own, Runnable action) {
        if (own == epoch) {
            action.run();
        }
    }

    @Override
    public boolean failedToOpen(Exception failure) {
        if (!machine.isDamageExpected() || !DamageException.isDamage(failure)) {
            return false;
        }
        String damage = String.valueOf(failure.getMessage());
        world.time.tell(() -> "member " + machine.index() + ": cannot open its files: " + damage);
        isStartingAgain = !hasFailedToOpen;
        machine.endWithoutMember(End.KILL);
        if (process != null) {
            arrive(damage);
        }
        return true;
    }

    /** Stops the member, and starts the next one in the same process. */
    void startAgain() {
        later(
                0,
                () -> {
                    isStartingAgain = true;
                    machine.end(End.STOP);
                    later(0, () -> arrive(null));
                });
    }

    @Override
    public void removed() {
        if (assembly().onRemoved()) {
            startAgain();
        } else {
            world.fail(
                    new Violation(
                            "steward",
                            "member "
                                    + machine.index()
                                    + " is removed, and has asked for no repair"));
        }
    }

    @Override
    public void ended() {
        epoch++;
        routes = null;
        if (!isStartingAgain) {
            process = null;
            later(RESTART_NANOS, machine::start);
        }
        isStartingAgain = false;
    }
}
