package dev.plinth.tools.util;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.cli.Console;
import dev.plinth.cli.ToolFailure;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.replica.StoppedReplicas;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.tools.backup.DatabaseBuilder;
import dev.plinth.tools.backup.KeyspaceSource;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Restores of the keyspaces that stop, and are repeated in the same directory. */
class KeyspaceRestoreTest {
    private static final int MANY = Integer.getInteger("plinth.restore.keyspaces", 8);

    @TempDir private Path folder = Path.of("");

    private final Set<String> written = ConcurrentHashMap.newKeySet();
    private final AtomicInteger listings = new AtomicInteger();
    private volatile String fullAt = "";
    private volatile String lacking = "";

    /** Has empty keyspaces, and requires that the earlier replica has made room for each. */
    private final class Source implements KeyspaceSource {
        @Override
        public KeyspaceData find(Keyspace keyspace) throws MissingDataException {
            String name = keyspace.name();
            if (name.equals(lacking)) {
                throw new MissingDataException("it is damaged");
            }
            return new KeyspaceData() {
                @Override
                public String contentId() {
                    return name;
                }

                @Override
                public State writeTo(Path database) throws IOException {
                    if (name.equals(fullAt)) {
                        throw new IOException("No space left on device");
                    }
                    if (name.equals("k1")) {
                        assertThat(replicasIn("data")).doesNotContain(name);
                    }
                    try (DatabaseBuilder builder =
                            new DatabaseBuilder(
                                    new LinuxDisk(), database, StoppedReplicas.DATABASE_OPTIONS)) {
                        builder.finish(new Moment(1, 0, 1, 0));
                    }
                    written.add(name);
                    return State.of(name);
                }
            };
        }

        @Override
        public String backupSourceFlags() {
            return "URL";
        }
    }

    /** The keyspace of each replica's folder, in the data directory or beside the logs. */
    private List<String> replicasIn(String parent) throws IOException {
        Path replicas = folder.resolve(parent).resolve("keyspaces");
        if (!Files.exists(replicas)) {
            return List.of();
        }
        try (Stream<Path> all = Files.list(replicas)) {
            return all.map(each -> String.valueOf(each.getFileName()).split("\\.", 2)[0]).toList();
        }
    }

    private Disk countingDisk() {
        Disk disk = new LinuxDisk();
        return (Disk)
                Proxy.newProxyInstance(
                        Disk.class.getClassLoader(),
                        new Class<?>[] {Disk.class},
                        (_, method, arguments) -> {
                            if (method.getName().equals("list")
                                    && ((Path) arguments[0]).endsWith("keyspaces")) {
                                listings.incrementAndGet();
                            }
                            try {
                                return method.invoke(disk, arguments);
                            } catch (InvocationTargetException e) {
                                throw e.getTargetException();
                            }
                        });
    }

    private KeyspaceRestore.Result restore(int count, long bump, String... skipped)
            throws IOException, ToolFailure {
        written.clear();
        listings.set(0);
        OutputStream nowhere = OutputStream.nullOutputStream();
        UtilContext context =
                new UtilContext(
                        countingDisk(),
                        new SystemClock(),
                        folder,
                        Console.of(InputStream.nullInputStream(), nowhere, nowhere));
        ClusterMember self = new ClusterMember(1, "a", List.of("http://a:1"), List.of(), false);
        ClusterView members =
                new ClusterView(new TreeMap<>(Map.of(1L, self)), Set.of(), null, null);
        return new KeyspaceRestore(
                        context,
                        new Source(),
                        new KeyspaceRestore.Plan(
                                new RestoredCluster(members, 1, 7),
                                KeyspaceSource.State.of("main"),
                                bump,
                                CompatVersion.V3_7),
                        new StoppedReplicas(
                                context.disk(),
                                context.clock(),
                                folder.resolve("data"),
                                Files.createDirectories(folder.resolve("wal")),
                                context.log()),
                        Files.createDirectories(folder.resolve("data/scratch")))
                .run(
                        IntStream.rangeClosed(1, count)
                                .mapToObj(KeyspaceRestoreTest::keyspace)
                                .toList(),
                        List.of(skipped));
    }

    private static Keyspace keyspace(int id) {
        return new Keyspace("k" + id, id, Keyspace.State.ACTIVE, Address.NONE, 0, 1, Map.of(), 0);
    }

    @Test
    void fullDiskStopsTheRestore_andTheNextOneWritesOnlyTheRest() throws Exception {
        fullAt = "k3";
        assertThatThrownBy(() -> restore(3, 0))
                .hasMessageContainingAll("stopped at keyspace k3", "No space left", "Repeat");
        Set<String> first = Set.copyOf(written);

        fullAt = "";
        KeyspaceRestore.Result resumed = restore(3, 0);
        assertThat(written).contains("k3").noneMatch(first::contains);
        assertThat(replicasIn("data")).containsExactlyInAnyOrder("k1", "k2", "k3");
        assertThat(restore(3, 0)).isEqualTo(resumed);
        assertThat(written).isEmpty();
    }

    @Test
    void restoreWithOtherFlagsDeletesEachEarlierReplicaBeforeItWritesTheNext() throws Exception {
        long first = restore(4, 0).clusterId();

        lacking = "k2";
        KeyspaceRestore.Result second = restore(3, 1000, "k3");
        assertThat(second.missing()).containsExactly("k2");
        assertThat(second.clusterId()).isNotEqualTo(first);
        assertThat(replicasIn("data")).containsExactly("k1");
        assertThat(replicasIn("wal")).containsExactly("k1");
    }

    @Test
    void folderOfAllReplicasIsNotListedForEachOfThem() throws Exception {
        for (long bump : new long[] {0, 1000}) {
            assertThat(restore(MANY, bump).newClusterIdsByOld()).hasSize(MANY);
            assertThat(listings.get()).isLessThanOrEqualTo(2);
        }
    }
}
