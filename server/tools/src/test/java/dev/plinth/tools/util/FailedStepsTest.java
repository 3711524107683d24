package dev.plinth.tools.util;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.cli.Console;
import dev.plinth.keyspaces.replica.StoppedReplicas;
import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.WalMetadata;
import dev.plinth.server.testing.CapturedLog;
import dev.plinth.tools.backup.RevisionBump;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import dev.plinth.walio.peers.Sizes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Lets the disk fail from each step of a tool on, and checks what a member would find. */
@Tag("slow")
class FailedStepsTest {
    private static final long REVISION = 7;

    @TempDir private Path folder = Path.of("");

    private final ByteArrayOutputStream output = new ByteArrayOutputStream();

    private interface Action {
        void run() throws IOException;
    }

    /** A disk whose calls of some kinds fail from one of them on. */
    private static final class FailingDisk {
        private final AtomicInteger remaining;
        private final String methods;
        private final Action onFirstFailure;

        FailingDisk(int goodSteps, String methods, Action onFirstFailure) {
            this.remaining = new AtomicInteger(goodSteps);
            this.methods = methods;
            this.onFirstFailure = onFirstFailure;
        }

        static FailingDisk after(int goodSteps, Action onFirstFailure) {
            return new FailingDisk(
                    goodSteps, "open|createDirectory|rename|unlink|.*[sS]ync.*", onFirstFailure);
        }

        Disk disk() {
            return wrap(Disk.class, new LinuxDisk());
        }

        boolean hasFailed() {
            return remaining.get() < 0;
        }

        private <T> T wrap(Class<T> type, T real) {
            return type.cast(
                    Proxy.newProxyInstance(
                            type.getClassLoader(),
                            new Class<?>[] {type},
                            (_, method, arguments) -> {
                                if (method.getName().matches(methods)) {
                                    step();
                                }
                                try {
                                    Object result = method.invoke(real, arguments);
                                    return result instanceof DiskFile file
                                            ? wrap(DiskFile.class, file)
                                            : result;
                                } catch (InvocationTargetException e) {
                                    throw e.getTargetException();
                                }
                            }));
        }

        private void step() throws IOException {
            int left = remaining.getAndDecrement();
            if (left == 0) {
                onFirstFailure.run();
            }
            if (left <= 0) {
                throw new IOException("No space left on device");
            }
        }
    }

    @BeforeEach
    void saveSnapshot() throws IOException {
        newDatabase("snapshot.db");
    }

    private Path newDatabase(String name) throws IOException {
        Path file = folder.resolve(name);
        Files.deleteIfExists(file);
        try (Database database =
                Database.open(new LinuxDisk(), file, StoppedReplicas.DATABASE_OPTIONS)) {
            database.update(change -> {
                change.createBucket(SchemaBucket.KEY.nameBytes())
                        .put(RevisionKey.encode(REVISION, 0, false), new byte[0]);
                change.createBucket(SchemaBucket.META.nameBytes())
                        .put(MetaKeys.storageVersion(), "3.7.0".getBytes(UTF_8));
            });
            database.checkpoint();
        }
        return file;
    }

    private int util(Disk disk, String words) {
        output.reset();
        Console console = Console.of(InputStream.nullInputStream(), output, output);
        return UtilTool.run(disk, new SystemClock(), folder, console, List.of(words.split(" ")));
    }

    private void succeed(String words) {
        assertThat(util(new LinuxDisk(), words)).as("%s", output).isZero();
    }

    private void assertWholeMember(Path data) throws Exception {
        DataDir dir = new DataDir(new LinuxDisk(), data, null, new CapturedLog().log());
        assertThat(dir.wasUsedBefore()).isTrue();
        assertThat(MemberLog.read(new LinuxDisk(), dir.wal()).lastIndex()).isOne();
        try (Database database =
                Database.open(new LinuxDisk(), dir.database(), StoppedReplicas.DATABASE_OPTIONS)) {
            assertThat(database.view(RevisionBump::latestRevision)).isEqualTo(REVISION);
        }
    }

    /** A kill is a failure whose cleanup finds nothing, because the directory is moved away. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void restoreIsCompleteOrRefusesTheStart_andCanBeRepeated(boolean isKilled) throws Exception {
        Path data = folder.resolve("data");
        Path killed = folder.resolve("killed");
        String restore = "snapshot restore snapshot.db --skip-hash-check --data-dir=data";
        for (int step = 0; ; step += Sizes.of(17, 1)) {
            FailingDisk disk =
                    FailingDisk.after(
                            step,
                            () -> {
                                if (isKilled) {
                                    Files.move(data, killed);
                                }
                            });
            int code = util(disk.disk(), restore);
            if (!disk.hasFailed()) {
                assertThat(code).isZero();
                assertThat(step).isPositive();
                return;
            }
            if (isKilled) {
                delete(data);
                Files.move(killed, data);
            }
            if (Files.exists(data.resolve("restore.unfinished"))) {
                assertThat(code).isOne();
                assertThatThrownBy(() -> assertWholeMember(data))
                        .hasMessageContaining("has not finished");
                succeed(restore);
            }
            assertWholeMember(data);
            delete(data);
        }
    }

    private static void delete(Path tree) throws IOException {
        if (Files.exists(tree)) {
            try (var files = Files.walk(tree)) {
                for (Path file : files.toList().reversed()) {
                    Files.delete(file);
                }
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"defrag", "migrate --force --target-version=3.6"})
    void changeOfAMemberLeavesItWhole_andCanBeRepeated(String command) throws Exception {
        succeed("snapshot restore snapshot.db --skip-hash-check --data-dir=data");
        for (int step = 0; ; step += Sizes.of(4, 1)) {
            succeed("migrate --force --target-version=3.7 --data-dir=data");
            FailingDisk disk = FailingDisk.after(step, () -> {});
            int code = util(disk.disk(), command + " --data-dir=data");
            assertWholeMember(folder.resolve("data"));
            if (!disk.hasFailed()) {
                assertThat(code).isZero();
                assertThat(step).isPositive();
                return;
            }
            succeed(command + " --data-dir=data");
        }
    }

    @Test
    void replicaStaysIfTheDiskHasNoRoomForItsReplacement() throws IOException {
        Files.createDirectory(folder.resolve("data"));
        replace(new LinuxDisk(), 1);
        for (int step = 0; ; step += Sizes.of(5, 1)) {
            FailingDisk disk = new FailingDisk(step, "createDirectory|pwrite.*", () -> {});
            try {
                replace(disk.disk(), 2);
            } catch (IOException | DatabaseException _) {
                assertThat(replicas(new LinuxDisk()).hasReplica("shop", 9, 1)).isTrue();
                continue;
            }
            assertThat(step).isPositive();
            assertThat(replicas(new LinuxDisk()).hasReplica("shop", 9, 2)).isTrue();
            assertThat(folder.resolve("data/keyspaces/shop.9.aside/member/replica-1")).exists();
            return;
        }
    }

    private StoppedReplicas replicas(Disk disk) {
        return new StoppedReplicas(
                disk, new SystemClock(), folder.resolve("data"), null, new CapturedLog().log());
    }

    private void replace(Disk disk, long id) throws IOException {
        ClusterMember self = new ClusterMember(id, "a", List.of("http://a:1"), List.of(), false);
        ClusterView members =
                new ClusterView(new TreeMap<>(Map.of(id, self)), Set.of(), null, null);
        replicas(disk)
                .replace(
                        "shop",
                        new WalMetadata(id, 9),
                        newDatabase("replica.db"),
                        new StoppedReplicas.InitialState(members, 1, 1, CompatVersion.V3_7));
    }
}
