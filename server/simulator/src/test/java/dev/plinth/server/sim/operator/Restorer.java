package dev.plinth.server.sim.operator;

import static dev.plinth.server.sim.SimulationOptions.SECOND;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.pagestore.TransferCopy;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.snapshot.SavedSnapshot;
import dev.plinth.tools.backup.SnapshotArchive;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.jspecify.annotations.Nullable;

/** Runs the restore of each member, and does what its output says. */
final class Restorer {
    private static final int ATTEMPTS = 4;
    private static final long BUMP = 1_000_000_000;
    private static final Pattern LARGER_BUMP = Pattern.compile("with --bump-revision (\\d+)");
    private static final Pattern CLUSTER_ID = Pattern.compile("as cluster (\\w+)");

    /** The flags that all members get, by name. */
    final SortedMap<String, String> flags = new TreeMap<>();

    private final Cluster cluster;
    private final World world;
    private final @Nullable String snapshot;
    private final Map<String, List<String>> histories;
    private final SortedSet<String> chosenHistories = new TreeSet<>();

    /**
     * Prepares the restores of a cluster's members.
     *
     * @param snapshot the name of the file; null for the continuous backup
     * @param histories those that the operator knows as the cluster's own, by store
     */
    Restorer(Cluster cluster, @Nullable String snapshot, Map<String, List<String>> histories) {
        this.cluster = cluster;
        this.world = cluster.world;
        this.snapshot = snapshot;
        this.histories = histories;
        flags.put("initial-cluster", Cluster.listOf(cluster.machines));
        if (world.random.nextInt(4) != 0) {
            flags.put("bump-revision", Long.toString(BUMP));
            flags.put("mark-compacted", "true");
        }
        if (snapshot == null) {
            flags.put("from", cluster.usualFlags.get("backup-url"));
            flags.compute("key-file", (_, _) -> cluster.usualFlags.get("backup-key-file"));
        }
    }

    /** Runs the command once, and reads nothing of its output. */
    Tools.Result run(Machine machine, Map<String, String> differences, int killedAtCall) {
        SortedMap<String, String> own = new TreeMap<>(flags);
        own.put("data-dir", Tools.dataDirOf(machine));
        own.put("name", machine.name);
        own.put("initial-advertise-peer-urls", machine.url);
        own.putAll(differences);
        List<String> words = new ArrayList<>();
        words.addAll(List.of(snapshot == null ? "backup" : "snapshot", "restore"));
        if (snapshot != null) {
            words.add(Objects.requireNonNullElse(own.remove("file"), snapshot));
        }
        own.forEach((name, value) -> words.add("--" + name + "=" + value));
        chosenHistories.forEach(history -> words.add("--history=" + history));
        Tools.Result result = world.tools.run(List.of(machine), words, killedAtCall);
        if (!result.isSuccess()) {
            world.refused("a restore fails: " + result.output());
        }
        return result;
    }

    /** Restores a member, and repeats the command as its output says. Returns the last result. */
    Tools.Result restore(Machine machine) {
        for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
            Tools.Result result = run(machine, Map.of(), Tools.NOT_INTERRUPTED);
            if (!adjustFlags(result)) {
                return result;
            }
            if (result.isSuccess() || result.output().contains("The member can start")) {
                machine.replaceDirectory(DirectoryCopy.empty());
            }
        }
        throw new Violation("advice", "following the output of a restore does not end");
    }

    /** Changes the flags if the output asks for that, and returns whether it has. */
    private boolean adjustFlags(Tools.Result result) {
        String output = result.output();
        Matcher bump = LARGER_BUMP.matcher(output);
        if (bump.find()) {
            flags.put("mark-compacted", "true");
            return !bump.group(1).equals(flags.put("bump-revision", bump.group(1)));
        }
        boolean namesKeyspace = output.contains("at keyspace " + Cluster.KEYSPACE);
        List<String> own = histories.get(namesKeyspace ? Cluster.KEYSPACE : Catalog.MAIN);
        // A warning only offers another history. The line "using" shows which one was taken.
        boolean hasTakenOwn =
                result.isSuccess()
                        && output.lines()
                                .anyMatch(line ->
                                        line.startsWith("using") && line.endsWith(own.getFirst()));
        if (hasTakenOwn || !output.contains("--history")) {
            return false;
        }
        world.refused("a restore asks for --history: " + output);
        world.count("history chosen");
        return chosenHistories.add(
                own.stream().filter(output::contains).findFirst().orElse(own.getFirst()));
    }

    /** Restores a member whose directory nothing should block. */
    String requireRestore(Machine machine) {
        Tools.Result result = restore(machine);
        if (!result.isSuccess()) {
            throw new Violation("advice", "the restore keeps failing: " + result.output());
        }
        Matcher id = CLUSTER_ID.matcher(result.output());
        return id.find() ? id.group(1) : "";
    }

    /** Stops, restores and starts all members, without a slip. */
    void restoreAll() {
        cluster.machines.forEach(machine -> machine.replaceDirectory(DirectoryCopy.empty()));
        Set<String> ids = new TreeSet<>();
        for (Machine machine : cluster.machines) {
            machine.runsOlderRelease = false;
            ids.add(requireRestore(machine));
        }
        if (ids.size() > 1) {
            throw new Violation("refusal", "equal restores print the cluster IDs " + ids);
        }
        cluster.machines.forEach(Machine::start);
        cluster.awaitStart(cluster.machines);
    }

    /** Saves all stores of a member as {@code snapshot save} does. Returns the file's name. */
    static String saveSnapshot(Cluster cluster, Machine machine) {
        World world = cluster.world;
        String name = "snapshot-" + world.nextNumber();
        world.tell("operator: snapshot save " + name);
        var _ = world.await(SECOND, () -> cluster.hasItsKeys(machine));
        byte[] main = snapshotOf(machine.process().main());
        OpenedMember keyspace = machine.process().store(Cluster.KEYSPACE);
        if (keyspace == null) {
            var _ = world.tools.write(name, main);
            return name;
        }
        ByteArrayOutputStream archive = new ByteArrayOutputStream();
        try (ZipOutputStream zip = SnapshotArchive.newOutputStream(archive)) {
            zip.putNextEntry(new ZipEntry(SnapshotArchive.MAIN));
            zip.write(main);
            zip.putNextEntry(
                    SnapshotArchive.entryOf(
                            Cluster.KEYSPACE, MemberIds.text(keyspace.membership().clusterId())));
            zip.write(snapshotOf(keyspace));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        var _ = world.tools.write(name, archive.toByteArray());
        return name;
    }

    private static byte[] snapshotOf(OpenedMember store) {
        ByteArrayOutputStream file = new ByteArrayOutputStream();
        try (TransferCopy copy = store.backend().get().indexSupport().beginTransfer()) {
            copy.writeTo(Channels.newChannel(file), 0);
            file.write(SavedSnapshot.sha256().digest(file.toByteArray()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return file.toByteArray();
    }
}
