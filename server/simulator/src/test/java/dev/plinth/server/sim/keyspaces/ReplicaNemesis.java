package dev.plinth.server.sim.keyspaces;

import dev.plinth.server.sim.Nemesis;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulatedMember.End;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.sim.CallKind;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/** Adds faults that aim at keyspaces to those of the {@link Nemesis}, which hit whole members. */
final class ReplicaNemesis {
    /** About as many as a replica's first files and its start take. */
    private static final int CALLS_OF_A_CHANGE = 120;

    private static final int FREE_BYTES_MAX = 256 << 10;
    private static final long HUGE_DISK_BYTES = 1L << 40;
    private static final List<CallKind> FAILING =
            List.of(
                    CallKind.WRITE,
                    CallKind.SYNC,
                    CallKind.SYNC,
                    CallKind.SYNC_DIRECTORY,
                    CallKind.RENAME);

    private final World world;
    private final RandomGenerator random;
    private final List<Consumer<SimulatedMember>> kinds = new ArrayList<>();
    private boolean isOver;

    ReplicaNemesis(World world) {
        this.world = world;
        this.random = world.newRandom();
        kinds.add(this::destroy);
        kinds.add(this::restartGently);
        kinds.add(this::reset);
        kinds.add(this::shortenDisk);
        if (world.options.faults().diskError()) {
            kinds.add(this::fill);
            kinds.add(this::failCall);
        }
    }

    void start() {
        world.time.after(
                random.nextLong(4 * world.options.faultPauseNanos()),
                () -> {
                    if (isOver) {
                        return;
                    }
                    SimulatedMember victim = SimulatedMember.any(world.machines, random);
                    if (victim.isUp()) {
                        kinds.get(random.nextInt(kinds.size())).accept(victim);
                    }
                    start();
                });
    }

    void stop() {
        isOver = true;
        Arrays.stream(world.machines).forEach(this::freeDisk);
    }

    /** May end a member within the work that an operator's call begins. Random times seldom do. */
    void interfere(SimulatedMember called) {
        SimulatedMember victim =
                random.nextBoolean() ? called : SimulatedMember.any(world.machines, random);
        if (!isOver && world.options.faults().crash() && victim.isUp() && random.nextInt(4) == 0) {
            victim.endWithinCall(
                    CALLS_OF_A_CHANGE, random.nextInt(3) == 0 ? End.KILL : End.POWER_LOSS);
            restartAfterEnd(victim);
        }
    }

    private void restartAfterEnd(SimulatedMember victim) {
        victim.onEnd(() ->
                world.time.after(
                        random.nextLong(2 * world.options.electionNanos()),
                        () -> {
                            if (!victim.isUp()) {
                                victim.start();
                            }
                        }));
    }

    private void tell(SimulatedMember victim, String what) {
        world.time.tell(() -> "member " + victim.index() + ": " + what);
    }

    private void reset(SimulatedMember victim) {
        tell(victim, "its links are reset");
        world.wires.reset(victim);
    }

    /** As after a signal. */
    private void restartGently(SimulatedMember victim) {
        KeyspaceProcess process = Objects.requireNonNull(world.process(victim));
        KeyspaceProcess.Parts parts = process.started();
        if (parts == null) {
            return;
        }
        tell(victim, "hands over its keyspaces");
        restartAfterEnd(victim);
        int life = victim.life();
        Runnable stop =
                () -> {
                    if (victim.life() == life) {
                        victim.end(End.STOP);
                    }
                };
        world.time.after(2 * world.options.electionNanos(), stop);
        process.run(() -> {
            var _ = parts.members().handOverAll().thenRun(() -> world.time.after(0, stop));
        });
    }

    /** Leaves so little that the keyspaces may reach the reserve, but no write fails. */
    private void shortenDisk(SimulatedMember victim) {
        world.shortenDisk(victim, (1 + random.nextInt(12)) * SmallEngines.SHORT_DISK_BYTES / 100);
        world.time.after(
                random.nextLong(8 * SimulationOptions.SECOND),
                () -> {
                    if (!isOver) {
                        freeDisk(victim);
                    }
                });
    }

    private void freeDisk(SimulatedMember machine) {
        if (world.freeBytes(machine) != null) {
            world.shortenDisk(machine, null);
        }
    }

    private void fill(SimulatedMember victim) {
        tell(victim, "its disk fills up");
        SimulatedDisk disk = victim.faultyDisk();
        restartAfterEnd(victim);
        victim.call(
                victim.life(),
                () -> {
                    disk.faults().capacity(HUGE_DISK_BYTES);
                    long used = HUGE_DISK_BYTES - disk.fileSystem(Path.of("/")).availableBytes();
                    disk.faults().capacity(used + random.nextInt(FREE_BYTES_MAX));
                    world.time.after(
                            random.nextLong(4 * SimulationOptions.SECOND),
                            () -> disk.faults().capacity(Long.MAX_VALUE));
                });
    }

    private void failCall(SimulatedMember victim) {
        CallKind kind = FAILING.get(random.nextInt(FAILING.size()));
        tell(victim, "a " + kind + " of a keyspace will fail");
        Path folder = folder(victim);
        victim.disk()
                .faults()
                .fail(kind, path -> path.startsWith(folder), 1 + random.nextInt(10), Errno.EIO);
    }

    /** Makes the next sync of a replica fail. */
    static void failSync(SimulatedMember victim, Tenant tenant) {
        Path directory = directory(victim, tenant);
        victim.disk()
                .faults()
                .fail(CallKind.SYNC, path -> path.startsWith(directory), 1, Errno.EIO);
    }

    static Path folder(SimulatedMember machine) {
        return machine.config().identity().dataDir().resolve("keyspaces");
    }

    static Path directory(SimulatedMember machine, Tenant tenant) {
        return folder(machine).resolve(tenant.toString());
    }

    private void destroy(SimulatedMember victim) {
        List<Tenant> able = world.active().stream().filter(Tenant::canLoseReplica).toList();
        if (!able.isEmpty()) {
            destroy(victim, able.get(random.nextInt(able.size())));
        }
    }

    /** Restarts a member without its replica of a keyspace. */
    void destroy(SimulatedMember victim, Tenant tenant) {
        tenant.damaged(tenant.slot(victim).member().memberId());
        restartAfterEnd(victim);
        victim.end(End.KILL);
        Path directory = directory(victim, tenant);
        int kind = random.nextInt(3);
        tell(
                victim,
                "loses the " + List.of("files", "log", "database").get(kind) + " of " + tenant);
        try {
            switch (kind) {
                case 0 -> lose(victim.disk(), directory);
                case 1 -> lose(victim.disk(), directory.resolve("member/wal"));
                default -> {
                    byte[] noise = new byte[32 << 10];
                    random.nextBytes(noise);
                    victim.disk().putDurableFile(directory.resolve("member/snap/db"), noise);
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        world.count("replica destroyed");
    }

    private void lose(SimulatedDisk disk, Path path) throws IOException {
        disk.rename(path, Path.of("/lost-" + world.nextNumber()));
        disk.syncDirectory(Objects.requireNonNull(path.getParent()));
    }
}
