package dev.plinth.keyspaces.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.options.Options;
import dev.plinth.raft.WireForm;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.OpenedLog;
import dev.plinth.server.state.storage.RestoredDatabase;
import dev.plinth.server.state.storage.WalFiles;
import dev.plinth.server.state.storage.WalMetadata;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.walio.WalObserver;
import dev.plinth.walio.WalOptions;
import dev.plinth.walio.WritePath;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.SystemClock;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Loses the power at each call of a replica's whole life. */
@Timeout(60)
class ReplicaFoldersTest {
    private static final Keyspace SHOP = TestHost.keyspace("shop", 0xabc, 0, 0);
    private static final Path DATA = Path.of("/data");
    private static final WalOptions SMALL =
            WalOptions.defaults()
                    .withSegmentBytes(16 << 10)
                    .withBufferBytes(8 << 10)
                    .withBackgroundFiller(false)
                    .withWritePath(WritePath.BUFFERED_DSYNC);

    /** The stored ID before the first step and after each one; 0 for none. */
    private static final List<Long> IDS = List.of(0L, 1L, 0L, 2L, 0L, 3L, 0L);

    private static void step(int number, ReplicaFolders folders, Disk disk) throws Exception {
        long id = IDS.get(number + 1);
        InitialFiles files =
                new InitialFiles(
                        disk,
                        new SystemClock(),
                        SMALL,
                        new WalMetadata(id, SHOP.clusterId()),
                        CompatVersion.V3_7);
        switch (number) {
            case 0 ->
                    folders.create(
                            SHOP,
                            id,
                            dir ->
                                    files.writeForEmptyKeyspace(
                                            dir,
                                            new ClusterMember(
                                                    id,
                                                    "a",
                                                    List.of("http://a:1"),
                                                    List.of(),
                                                    false)));
            case 2, 4 -> folders.create(SHOP, id, files::writeForJoining);
            case 1, 3 -> folders.setAside(SHOP.clusterId());
            default -> folders.delete(SHOP.clusterId());
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"--wal-dir=", "--wal-dir=/logs"})
    void filesAreWholeOrAbsentAfterEachCrash(String flag) throws Exception {
        MemberContext first =
                TestHost.surroundings(new SimulatedDisk(), DATA, QuietLog.create(), flag);
        int done = 0;
        for (int call = 1; done < IDS.size() - 1; call++) {
            SimulatedDisk disk = new SimulatedDisk();
            ReplicaFolders folders = new ReplicaFolders(on(disk, first));
            disk.faults().losePowerAtCall(call);
            try {
                for (done = 0; done < IDS.size() - 1; done++) {
                    step(done, folders, disk);
                }
            } catch (Exception _) {
                // The last round shows that the steps succeed otherwise.
                assertThat(call).isLessThan(1000);
            }

            SimulatedDisk restarted = disk.crash(call);
            MemberContext main = on(restarted, first);
            ReplicaFolders found = new ReplicaFolders(main);
            long id = found.storedReplicaId(SHOP).orElse(0);
            assertThat(id)
                    .as("crash at call %d", call)
                    .isIn(IDS.subList(done, Math.min(done + 2, IDS.size())));
            if (id != 0) {
                requireWhole(main, found, id);
            }
            found.delete(SHOP.clusterId());
            for (Path parent :
                    List.of(DATA.resolve("keyspaces"), main.dir().wal().resolve("keyspaces"))) {
                assertThat(restarted.exists(parent) ? restarted.list(parent) : List.<String>of())
                        .isEmpty();
            }
        }
    }

    private static MemberContext on(Disk disk, MemberContext main) throws StartException {
        DataDir dir = new DataDir(disk, DATA, main.config().identity().walDir(), main.log());
        dir.prepare();
        return new MemberContext(
                main.config(), dir, disk, main.clock(), main.metrics(), main.log());
    }

    private static void requireWhole(MemberContext main, ReplicaFolders folders, long id)
            throws Exception {
        DataDir dir =
                new DataDir(
                        main.disk(),
                        folders.directory(SHOP),
                        folders.separateLog(SHOP, id),
                        main.log());
        OpenedLog log =
                new WalFiles(
                                main.disk(),
                                main.clock(),
                                dir,
                                main.config(),
                                WireForm.V3_7,
                                SMALL,
                                WalObserver.NONE,
                                main.log())
                        .open(0);
        log.log().close();
        assertThat(log.metadata().memberId()).isEqualTo(id);
        assertThat(log.entries()).hasSize(id == 1 ? 2 : 0);
        if (id == 1) {
            try (Database database =
                    Database.open(main.disk(), dir.database(), Options.defaults())) {
                database.update(change ->
                        assertThat(RestoredDatabase.clusterVersion(change)).isEqualTo("3.7.0"));
            }
        }
    }
}
