package dev.plinth.server.sim.steward;

import dev.plinth.server.sim.Nemesis;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.sim.files.FileDamage;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.steward.statefulset.ClusterRecord;
import dev.plinth.steward.statefulset.Kubernetes;
import dev.plinth.steward.statefulset.StatefulSetSize;
import dev.plinth.walio.io.sim.PowerLossException;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * What happens to a StatefulSet beside the faults of the {@link Nemesis}: it is scaled, pods are
 * deleted, volumes are lost or damaged, disks hang, keys are wrong, and the API server is away. It
 * also is that API server.
 */
final class SetNemesis implements Kubernetes.Api {
    /** In one of so many runs, faults may take away the intact majority. */
    private static final int RECKLESS_ODDS = 5;

    private final StewardSimulation world;
    private final Timeline time;
    private final RandomGenerator random;
    private final long pauseNanosMax;
    private final boolean isReckless;
    private ClusterRecord record = new ClusterRecord("", "");
    private long apiBackAt = Long.MIN_VALUE / 2;
    private boolean isOver;
    int voters;
    int replicas;

    SetNemesis(StewardSimulation world) {
        this.world = world;
        this.time = world.time;
        this.random = SimulationOptions.generator(world.options.seed(), 601);
        this.pauseNanosMax = (2 + random.nextInt(5)) * SimulationOptions.SECOND;
        this.isReckless =
                SimulationOptions.generator(world.options.seed(), 603).nextInt(RECKLESS_ODDS) == 0;
        if (world.isStatefulSet) {
            this.voters = random.nextInt(4) == 0 ? anySize() : 3;
            this.replicas = random.nextInt(2);
        } else {
            this.voters = random.nextInt(4) == 0 ? 5 : 3;
        }
    }

    int anySize() {
        return 1 + random.nextInt(StewardSimulation.VOTERS_MAX);
    }

    void start() {
        time.after(
                random.nextLong(pauseNanosMax),
                () -> {
                    if (!isOver) {
                        strike();
                        start();
                    }
                });
    }

    void stop() {
        isOver = true;
    }

    private void strike() {
        List<SimulatedPod> running = world.pods.stream().filter(SimulatedPod::isRunning).toList();
        if (running.isEmpty()) {
            return;
        }
        SimulatedPod victim = running.get(random.nextInt(running.size()));
        int fault = random.nextInt(14);
        boolean needsSet = fault < 2 || (fault >= 5 && fault <= 7);
        switch (needsSet && !world.isStatefulSet ? -1 : fault) {
            case 0, 1 -> {
                voters = random.nextBoolean() ? 3 : anySize();
                replicas = random.nextInt(2);
                time.tell(() -> "scaled to %s pods and %s replicas".formatted(voters, replicas));
            }
            case 2 -> victim.delete();
            case 3 ->
                    running.stream()
                            .filter(_ -> random.nextBoolean())
                            .forEach(SimulatedPod::delete);
            case 4 -> victim.kill(SimulatedMember.End.POWER_LOSS);
            case 5 -> apiBackAt = time.now() + random.nextLong(5 * SimulationOptions.SECOND);
            case 6, 7 -> {
                if (mayHurt(victim, 20)) {
                    victim.loseVolume();
                }
            }
            case 12 -> hang(victim, random.nextLong(25 * SimulationOptions.SECOND));
            case 13 -> world.wrongKeys.strike(victim, random.nextInt(4) != 0);
            default -> {
                if (victim.slot.isUp() && mayHurt(victim, 20)) {
                    damage(victim);
                    SimulatedPod second = running.get(random.nextInt(running.size()));
                    if (random.nextInt(3) == 0 && second.slot.isUp() && mayHurt(second, 2)) {
                        damage(second);
                    }
                }
            }
        }
    }

    /** A repair has removed a member, and has not added it yet. Either side may fail just then. */
    void removedForRepair(SimulatedPod helper, SimulatedPod damaged) {
        for (SimulatedPod victim : List.of(helper, damaged)) {
            if (!world.isStatefulSet && !isOver && random.nextInt(victim == helper ? 2 : 4) == 0) {
                long nanos = random.nextLong(40 * SimulationOptions.SECOND);
                time.after(0, () -> victim.stayDown(nanos));
                world.steps.count(victim == helper ? "helper fails" : "repaired member fails");
            }
        }
    }

    /**
     * Mostly the cluster can bear it. Otherwise the stewards must refuse, and the run cannot heal.
     * A run has dozens of faults, so odds for each fault alone would end half of all runs that way.
     */
    private boolean mayHurt(SimulatedPod victim, int oddsOfTooMuch) {
        return world.hasIntactMajorityWithout(victim)
                || (random.nextInt(oddsOfTooMuch) == 0 && isReckless);
    }

    /** Lets a pod's disk hang. The member notices that only when it has something to store. */
    void hang(SimulatedPod victim, long nanos) {
        time.tell(() -> "%s: its disk hangs for %.3f s".formatted(victim.name, nanos / 1e9));
        victim.disk.hang(nanos);
    }

    void damage(SimulatedPod victim) {
        DataDir dir = victim.slot.up().opened().context().dir();
        int kind = random.nextInt(6);
        if (kind < 2) {
            victim.kill(SimulatedMember.End.STOP);
        }
        time.tell(() -> victim.name + ": files damaged, kind " + kind);
        victim.isInjured = true;
        victim.slot.expectDamage();
        SimulatedDisk disk = victim.slot.disk();
        try {
            if (kind == 0) {
                FileDamage.toLog(disk, dir);
            } else {
                FileDamage.toPages(disk, dir, random);
            }
        } catch (IOException | PowerLossException _) {
            // Another fault was planned for this disk, and has come first.
            victim.kill(SimulatedMember.End.POWER_LOSS);
        }
    }

    // --- the API server ---

    /** Whether it has responded to all recent requests. */
    boolean wasUp() {
        return time.now() > apiBackAt + StewardSimulation.RECENT_NANOS;
    }

    private void requireUp() throws IOException {
        if (time.now() < apiBackAt) {
            throw new IOException("connection refused");
        }
    }

    @Override
    public StatefulSetSize voterSetSize() throws IOException {
        requireUp();
        return new StatefulSetSize(
                voters,
                (int)
                        world.pods.stream()
                                .filter(pod -> pod.isRunning() && !pod.isReplica())
                                .count());
    }

    @Override
    public int readReplicaCount() throws IOException {
        requireUp();
        return replicas;
    }

    @Override
    public ClusterRecord record() throws IOException {
        requireUp();
        return record;
    }

    @Override
    public void replaceRecord(ClusterRecord expected, ClusterRecord next) throws IOException {
        if (!record().equals(expected)) {
            throw new IOException("conflict");
        }
        record = next;
    }
}
