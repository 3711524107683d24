package dev.plinth.server.boot.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.lease.LessorOptions;
import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfChangeType;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.HardState;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.raft.WireForm;
import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.boot.discovery.DnsNameService;
import dev.plinth.server.boot.formation.ClusterPlan;
import dev.plinth.server.boot.formation.InitialMembers;
import dev.plinth.server.boot.formation.NewCluster;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.outbound.RouteResolver;
import dev.plinth.server.replication.consensus.EntryLog;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.server.state.storage.DamageException;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.EngineOptions;
import dev.plinth.server.state.storage.InitialLogFiles;
import dev.plinth.server.state.storage.WalEntryLog;
import dev.plinth.server.state.storage.WalMetadata;
import dev.plinth.server.testing.CapturedLog;
import dev.plinth.walio.WalObserver;
import dev.plinth.walio.WalOptions;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.io.SystemClock;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StorageOpenerTest {
    private static final int MAP_BYTES = 256 << 10;
    private static final WalOptions SMALL_LOG =
            WalOptions.defaults()
                    .withSegmentBytes(128 << 10)
                    .withBufferBytes(32 << 10)
                    .withBackgroundFiller(false);

    private final ServerConfig config =
            WholeMember.config(
                    List.of(
                            "--name=m0",
                            "--data-dir=/data",
                            "--bootstrap-defrag-threshold-megabytes=1000",
                            "--initial-cluster=m0=http://m0:1",
                            "--initial-advertise-peer-urls=http://m0:1"));
    private final CapturedLog captured = new CapturedLog();
    private final Log log = captured.log();
    private final SimulatedDisk disk = new SimulatedDisk();
    private final DataDir dir = new DataDir(disk, config.identity().dataDir(), null, log);

    /** Opens the files, and closes them like a member that stops or fails to start. */
    private void openAndClose(@Nullable ClusterPlan plan) throws StartException {
        try (RunningParts parts = new RunningParts(log)) {
            var _ = open(plan, parts);
        }
    }

    private OpenedStorage open(@Nullable ClusterPlan plan, RunningParts parts)
            throws StartException {
        EngineOptions server = EngineOptions.SERVER;
        EngineOptions small =
                new EngineOptions(
                        SMALL_LOG,
                        server.database().withInitialMapBytes(MAP_BYTES).withPopulate(false),
                        server.backend());
        return new StorageOpener(config, small, disk, new SystemClock(), WalObserver.NONE, log)
                .open(dir, plan, parts);
    }

    /** A log without the founders would turn the next start into a restart without any members. */
    @Test
    void failedFirstStartOfAClusterCanBeRepeated() throws Exception {
        disk.makeDurableDirectory(config.identity().dataDir());
        dir.prepare();
        openAndClose(new NewCluster(config).planFromFlags());
        assertThat(dir.hasWal()).isFalse();
        openAndClose(new NewCluster(config).planFromFlags());
        assertThat(disk.list(dir.wal())).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"--proxy=on, v2 proxy", "--discovery=token, v2 discovery"})
    void firstStartNamesTheV2FeatureThatItLacks(String flag, String feature) {
        ServerConfig asked = WholeMember.config(List.of(flag));
        assertThatThrownBy(() ->
                        new InitialMembers(
                                        asked, DnsNameService.ofSystem(), RouteResolver.DIRECT, log)
                                .discover())
                .hasMessageContaining(feature + ", which Plinth does not have; use ");
    }

    @Test
    void firstStartAlsoReportsTheDefragmentationThatItSkips() throws Exception {
        disk.makeDurableDirectory(config.identity().dataDir());
        dir.prepare();
        openAndClose(new NewCluster(config).planFromFlags());
        assertThat(captured.text()).contains("Skipping defragmentation");
    }

    /** Runbooks for a database that was replaced by an older copy search for etcd's error. */
    @Test
    void databaseOlderThanTheSnapshotFailsWithEtcdsError() throws Exception {
        disk.makeDurableDirectory(config.identity().dataDir());
        dir.prepare();
        WalMetadata identity = new NewCluster(config).planFromFlags().identity();
        try (RunningParts parts = new RunningParts(log)) {
            EntryLog entries =
                    open(new ClusterPlan(identity, List.of(), List.of()), parts).openedLog().log();
            entries.saveSnapshot(new SnapshotMetadata(ConfState.of(List.of(1L), List.of()), 50, 1));
            entries.saveState(new HardState(1, 0, 50));
            entries.sync();
        }

        assertThatThrownBy(() -> openAndClose(null))
                .isInstanceOf(DamageException.class)
                .hasMessageContainingAll(
                        "db index 0) does not match with snapshot (index 50)",
                        "failed to find database snapshot file (snap: snapshot file doesn't exist)");
    }

    /** Raft deletes old entries, so nothing else may keep them for the life of the process. */
    @Test
    void newMemberRestartsBeforeItHasAppliedItsOwnAddition() throws Exception {
        applyOneAddition(1, 1);
        try (RunningParts parts = new RunningParts(log)) {
            assertThat(open(null, parts).membership().view().members()).containsOnlyKeys(1L);
        }
    }

    @Test
    void databaseOfAnotherClusterIsRefused() throws Exception {
        applyOneAddition(1, 2);
        assertThatThrownBy(() -> openAndClose(null))
                .isInstanceOf(StartException.class)
                .hasMessageContaining("the log belongs to member 9");
    }

    /** Leaves the files of member 9, whose log and database each name one other member. */
    private void applyOneAddition(long inLog, long inDatabase) throws Exception {
        disk.makeDurableDirectory(config.identity().dataDir());
        dir.prepare();
        try (RunningParts parts = new RunningParts(log)) {
            OpenedStorage engine =
                    open(new ClusterPlan(new WalMetadata(9, 5), List.of(), List.of()), parts);
            Bytes change = Bytes.wrap(addition(inLog).toBytes(WireForm.V3_7));
            EntryLog entries = engine.openedLog().log();
            entries.append(List.of(Entry.of(1, 1, EntryType.CONF_CHANGE, change)));
            entries.saveState(new HardState(1, 0, 1));
            entries.sync();
            Backend backend = engine.backend().get();
            backend.beginEntry(1, 1);
            engine.membership().apply(addition(inDatabase));
            backend.endEntry();
            backend.forceCommit();
        }
    }

    @Test
    void directoryThatEtcdctl34HasRestoredGetsItsMembers() throws Exception {
        restoreWithDatabaseOfOthers(/* databaseTerm= */ 7);
        try (RunningParts parts = new RunningParts(log)) {
            assertThat(open(null, parts).membership().view().members()).containsOnlyKeys(9L);
        }
        assertThat(captured.text()).containsOnlyOnce("corrected the database's members");
        openAndClose(null);
        assertThat(captured.text()).containsOnlyOnce("corrected the database's members");
    }

    @Test
    void databaseOfAnotherRestoreIsRefused() throws Exception {
        restoreWithDatabaseOfOthers(InitialLogFiles.TERM);
        assertThatThrownBy(() -> openAndClose(null))
                .hasMessageContaining("the log belongs to member 9");
    }

    /** Leaves the log of the restored member 9, and a database that knows only member 2. */
    private void restoreWithDatabaseOfOthers(long databaseTerm) throws Exception {
        disk.makeDurableDirectory(config.identity().dataDir());
        dir.prepare();
        try (RunningParts parts = new RunningParts(log)) {
            // A founder's log appears only with its first commit.
            OpenedStorage engine = open(new NewCluster(config).planFromFlags(), parts);
            Backend backend = engine.backend().get();
            backend.beginEntry(1, databaseTerm);
            engine.membership().apply(addition(2));
            backend.endEntry();
            backend.forceCommit();
        }
        var self = new ClusterMember(9, "m", List.of("http://m:1"), List.of(), false);
        InitialLogFiles.write(
                disk,
                new SystemClock(),
                dir.snap(),
                dir.wal(),
                new WalMetadata(9, 5),
                new ClusterView(new TreeMap<>(Map.of(9L, self)), Set.of(), null, null),
                CompatVersion.V3_7,
                SMALL_LOG);
    }

    private static ConfChange addition(long id) {
        var member = new ClusterMember(id, "m", List.of("http://m:1"), List.of(), false);
        return new ConfChange(0, ConfChangeType.ADD_NODE, id, Bytes.utf8(MemberJson.write(member)));
    }

    @Test
    void openedLogKeepsNoEntriesInMemory() throws Exception {
        disk.makeDurableDirectory(config.identity().dataDir());
        dir.prepare();
        WalMetadata identity = new NewCluster(config).planFromFlags().identity();
        Entry entry = Entry.of(1, 1, EntryType.NORMAL, Bytes.EMPTY, WireForm.V3_7);
        try (RunningParts parts = new RunningParts(log)) {
            EntryLog entries =
                    open(new ClusterPlan(identity, List.of(), List.of()), parts).openedLog().log();
            entries.append(List.of(entry));
            entries.sync();
        }
        try (RunningParts parts = new RunningParts(log)) {
            OpenedStorage engine = open(null, parts);
            assertThat(engine.openedLog().entries()).hasSize(1);
            assertThat(engine.withoutEntries().openedLog().entries()).isEmpty();
            WriteAheadLog wal = ((WalEntryLog) engine.openedLog().log()).wal();
            assertThatThrownBy(wal::replay).isInstanceOf(IllegalStateException.class);
        }
    }

    /** Otherwise the next start in the same process would wait for the database's lock forever. */
    @Test
    void damagedLogLeavesNoFileOpen() throws Exception {
        disk.makeDurableDirectory(config.identity().dataDir());
        dir.prepare();
        WalMetadata identity = new NewCluster(config).planFromFlags().identity();
        openAndClose(new ClusterPlan(identity, List.of(), List.of()));
        assertThat(disk.openFileCount()).isZero();

        Path segment =
                disk.list(dir.wal()).stream()
                        .filter(name -> name.endsWith(".wal"))
                        .map(dir.wal()::resolve)
                        .findFirst()
                        .orElseThrow();
        byte[] content = disk.content(segment);
        // Part of the member's id in the second record.
        content[36] ^= 1;
        disk.putDurableFile(segment, content);

        assertThatThrownBy(() -> openAndClose(null)).isInstanceOf(DamageException.class);
        assertThat(disk.openFileCount()).isZero();
    }

    /** The version can change while the member runs. */
    @ParameterizedTest
    @CsvSource({"false,, false", "false, 3.5.0, false", "false, 3.6.0, true", "true, 3.5.0, true"})
    void checkpointsOfLeasesAreStoredSinceClusterVersion36(
            boolean isPersisting, @Nullable String clusterVersion, boolean isStored) {
        ServerConfig gated =
                WholeMember.config(
                        List.of(
                                "--feature-gates=LeaseCheckpoint=true,LeaseCheckpointPersist="
                                        + isPersisting));
        AtomicReference<@Nullable String> version = new AtomicReference<>();
        LessorOptions options = StorageOpener.lessorOptions(gated, version::get);
        version.set(clusterVersion);
        assertThat(options.persistsCheckpoints().getAsBoolean()).isEqualTo(isStored);
    }
}
