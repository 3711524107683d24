package dev.plinth.server.sim.operator;

import dev.plinth.server.sim.Violation;
import dev.plinth.server.sim.campaign.Outcome;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** One run: a cluster is founded, and its operator follows one procedure with at most one slip. */
public final class OperatorSimulation {
    /** What a run has done. Two runs of a seed give equal totals. */
    record Totals(long hash, SortedMap<String, Integer> counts) {}

    private enum Kind {
        DISASTER,
        SECOND_DISASTER,
        SHARED_TARGET,
        LOST_QUORUM,
        REPLACEMENT,
        REPLICAS,
        FLAG_CHANGE,
        MOVE_FROM_ETCD
    }

    /** Consecutive seeds take these in turn. Restores allow the most slips. */
    private static final List<Kind> KINDS =
            Stream.concat(
                            Stream.of(Kind.values()),
                            Stream.of(Kind.DISASTER, Kind.DISASTER, Kind.SHARED_TARGET))
                    .toList();

    private final World world;
    private final Kind kind;
    private final Cluster cluster;

    private OperatorSimulation(World world, long seed) {
        this.world = world;
        kind = KINDS.get(Math.floorMod(seed, KINDS.size()));
        cluster = new Cluster(world, "first", 1, flags());
    }

    /**
     * Runs one seed, or throws its first {@link Violation}.
     *
     * @param trace receives the readable trace; null for none
     */
    public static Outcome run(long seed, @Nullable Consumer<String> trace) {
        try (Tools tools = new Tools()) {
            World world = new World(seed, tools, trace);
            try {
                new OperatorSimulation(world, seed).run();
                return new Outcome(
                        world.simulatedNanos(), new Totals(world.time.hash(), world.counts()));
            } finally {
                world.processes().forEach(process -> process.machine.losePower());
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The first violation of a property among some seeds, with its seed, or an empty string. */
    public static String firstViolation(long first, int count, String property) {
        for (long seed = first; seed < first + count; seed++) {
            try {
                var _ = run(seed, null);
            } catch (Violation e) {
                if (e.property().matches(property)) {
                    return "seed " + seed + ": " + e.getMessage();
                }
            }
        }
        return "";
    }

    private Map<String, String> flags() {
        Map<String, String> flags = new HashMap<>();
        flags.put("data-dir", Machine.DATA_DIR.toString());
        flags.put("heartbeat-interval", "200");
        flags.put("election-timeout", "1000");
        flags.put("wal-write-path", "buffered+fdatasync");
        flags.put("initial-cluster-token", world.pick(List.of("etcd-cluster", "own")));
        if (world.random.nextBoolean()) {
            flags.put("snapshot-count", Integer.toString(3 + world.random.nextInt(20)));
            flags.put("snapshot-catchup-entries", "2");
            flags.put("catch-up-from-disk", Boolean.toString(world.random.nextBoolean()));
        }
        flags.put("backup-url", Tools.bucketUrl("backup"));
        flags.put("backup-buffer-bytes", "65536");
        flags.put("backup-interval", "200ms");
        flags.put("backup-retention-count", "1");
        if (world.random.nextInt(3) == 0) {
            flags.put("backup-key-file", world.tools.keyFile(1));
        }
        return flags;
    }

    private void run() {
        boolean needsThree = kind == Kind.LOST_QUORUM || kind == Kind.REPLACEMENT;
        boolean isFromEtcd = kind == Kind.MOVE_FROM_ETCD;
        boolean hasKeyspace = !isFromEtcd && world.random.nextInt(4) == 0;
        boolean runsOlderRelease = isFromEtcd || (!hasKeyspace && world.random.nextInt(4) == 0);
        cluster.plan(isFromEtcd || (!needsThree && world.random.nextInt(4) == 0) ? 1 : 3);
        cluster.machines.forEach(machine -> machine.runsOlderRelease = runsOlderRelease);
        try {
            cluster.machines.forEach(Machine::start);
            cluster.awaitStart(cluster.machines);
            cluster.write(1 + world.random.nextInt(3));
            var _ = world.ledger.awaitBackup(cluster);
            follow(hasKeyspace, /* hasSlip= */ world.random.nextInt(8) != 0);
            if (!world.ledger.awaitBackup(cluster)) {
                throw new Violation("backup", "the cluster does not report its newest state");
            }
        } catch (Cluster.CommandFailure e) {
            throw new Violation(world.hasSlipped() ? "advice" : "refusal", e.getMessage());
        }
        world.ledger.check();
        if (world.random.nextInt(4) == 0) {
            Aging.run(world, cluster.machines);
        }
        var _ = AgreementCheck.run(world);
        world.pass(0);
    }

    private void follow(boolean hasKeyspace, boolean hasSlip) {
        Disaster.Past past = kind == Kind.DISASTER ? Disaster.Past.of(cluster) : null;
        if (hasKeyspace) {
            world.count("keyspace");
            // The revision of the past ends before the keyspace exists, which has no backup at
            // first.
            cluster.write(1);
            cluster.createKeyspace();
            cluster.write(1);
            var _ = world.ledger.awaitBackup(cluster);
            past = past != null && world.random.nextBoolean() ? Disaster.Past.of(cluster) : past;
        }
        switch (kind) {
            case DISASTER -> new Disaster(cluster, true).run(hasSlip, past);
            case SECOND_DISASTER -> {
                boolean slipsFirst = world.random.nextBoolean();
                new Disaster(cluster, true).run(hasSlip && slipsFirst);
                var _ = world.ledger.awaitBackup(cluster);
                new Disaster(cluster, true).run(hasSlip && !slipsFirst);
            }
            case SHARED_TARGET -> new SharedTarget(cluster).run(hasSlip);
            case LOST_QUORUM -> new LostQuorum(cluster).run(hasSlip);
            case REPLACEMENT -> new Replacement(cluster).run(hasSlip);
            case REPLICAS -> new Replicas(cluster).run(hasSlip);
            case FLAG_CHANGE -> new FlagChange(cluster).run(hasSlip);
            case MOVE_FROM_ETCD -> new MoveFromEtcd(cluster).run(hasSlip);
        }
    }
}
