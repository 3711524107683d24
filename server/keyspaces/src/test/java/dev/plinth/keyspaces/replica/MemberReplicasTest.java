package dev.plinth.keyspaces.replica;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.replica.TestHost.Watched;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Options;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.state.auth.JwtOptions;
import dev.plinth.server.state.auth.Tokens;
import dev.plinth.server.state.snapshot.SavedSnapshot;
import dev.plinth.server.state.storage.DamageException;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Replicas with real files and threads. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class MemberReplicasTest {
    private static final Keyspace SHOP = TestHost.keyspace("shop", 0xabc, 2479, 0);
    private static final Keyspace COPY = TestHost.keyspace("copy", 0xfdef_0000_0000_0001L, 0, 0);

    private final Map<List<Long>, MemberCore> network = new ConcurrentHashMap<>();
    private final List<TestHost> hosts = new ArrayList<>();

    @TempDir Path folder;

    @AfterEach
    void stop() {
        hosts.forEach(TestHost::close);
    }

    private TestHost host(String name, String... flags) throws Exception {
        // With the usual 100 ms, a thread that is held up would cost a group its leader.
        List<String> all = new ArrayList<>(List.of("--election-timeout=1000"));
        all.addAll(List.of(flags));
        hosts.add(
                new TestHost(
                        new LinuxDisk(),
                        folder.resolve(name),
                        network,
                        all.toArray(String[]::new)));
        return hosts.getLast();
    }

    private static Watched found(TestHost host, Keyspace keyspace) throws Exception {
        host.replicas.createFounderFiles(keyspace, 1, null);
        return host.open(keyspace).announced();
    }

    private static Watched join(TestHost host, Keyspace keyspace, long id, Watched leader)
            throws Exception {
        host.replicas.createEmptyFiles(keyspace, id);
        Watched joined = host.open(keyspace);
        ClusterCalls members = leader.replica().clusterCalls();
        members.addLearner(id, List.of("http://localhost:" + id)).toCompletableFuture().join();
        joined.announced().replica().clusterCalls().promoteSelf().toCompletableFuture().join();
        return joined;
    }

    private Path save(Watched source) throws Exception {
        source.replica().close();
        byte[] database = Files.readAllBytes(source.replica().opened().context().dir().database());
        Path snapshot = Files.write(folder.resolve("snapshot"), database);
        return Files.write(
                snapshot, SavedSnapshot.sha256().digest(database), StandardOpenOption.APPEND);
    }

    /** When a member fails, hundreds of groups elect at once. */
    @Test
    void changeOfTheLeaderIsNotLogged() throws Exception {
        TestHost host = host("a");
        Watched first = found(host, SHOP);
        Watched second = join(host("b"), SHOP, 2, first);
        // Raft ignores a transfer until both replicas have applied the promotion.
        first.put("k", "before");
        second.put("k", "before");
        first.replica()
                .opened()
                .consensus()
                .member()
                .transferLeadership(2)
                .toCompletableFuture()
                .join();
        second.put("k", "v");
        assertThat(host.lines.text())
                .contains("promote member")
                .doesNotContain("at term", "configuration change");
    }

    @Test
    void keyspaceKeepsItsWritesAndStartsQuietly() throws Exception {
        TestHost host = host("a", "--wal-dir=" + folder.resolve("logs"));
        Watched first = found(host, SHOP);
        assertThat(first.member().clusterVersion()).isEqualTo("3.7.0");
        assertThat(first.replica().extensionCalls())
                .containsOnlyKeys(InsightCalls.DU, InsightCalls.TOP, InsightCalls.DOCTOR);
        first.put("k", "v");
        assertThatThrownBy(() -> host.replicas.delete(SHOP.clusterId()))
                .hasMessageContaining("in use");
        first.replica().close();

        assertThatThrownBy(() -> host.replicas.createEmptyFiles(SHOP, 2))
                .hasMessageContaining("already exists");
        assertThat(folder.resolve("logs/keyspaces/shop.abc.1")).isNotEmptyDirectory();
        assertThat(folder.resolve("a/keyspaces/shop.abc/member/wal")).doesNotExist();
        assertThat(host.open(SHOP).announced().revision()).isEqualTo(2);
        assertThat(host.lines.text()).doesNotContain("starting etcd server", "simple token");
    }

    @Test
    void replicaFollowsItsSettingsAndTheMainStoresVersion() throws Exception {
        TestHost host = host("a");
        Watched shop = found(host, SHOP);
        assertThat(shop.member().members().getFirst().clientUrls())
                .containsExactly("http://localhost:2479");

        shop.replica().update(TestHost.keyspace("shop", SHOP.clusterId(), 2579, 1));
        shop.await(_ ->
                shop.member()
                        .members()
                        .getFirst()
                        .clientUrls()
                        .equals(List.of("http://localhost:2579")));
        assertThat(shop.replica().opened().quota().admits(1)).isFalse();

        for (String version : List.of("3.6.0", "3.7.0")) {
            host.setVersion(version);
            shop.await(_ -> version.equals(shop.member().clusterVersion()));
        }
        assertThat(host.lines.text()).containsPattern("updated cluster version.*keyspace.*shop");
    }

    @Test
    void clientsCannotChangeTheMembers() throws Exception {
        ClusterCalls members = found(host("a"), SHOP).replica().services().cluster().members();
        List<String> urls = List.of("http://localhost:1");
        for (CompletionStage<?> change :
                List.of(
                        members.add(urls, true),
                        members.remove(1),
                        members.update(1, urls),
                        members.promote(1, ""))) {
            assertThatThrownBy(change.toCompletableFuture()::join)
                    .hasMessageContaining("change them in the main store");
        }
    }

    @Test
    void threeReplicasGetTheContentOfASnapshotAndNothingElse() throws Exception {
        TestHost host = host("a");
        Watched source = found(host, SHOP);
        source.put("k", "v");
        source.execute(
                InternalRaftRequest.ALARM_FIELD_NUMBER,
                AlarmRequest.newBuilder()
                        .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                        .setAlarm(AlarmType.NOSPACE)
                        .setMemberID(1)
                        .build());
        source.replica().close();
        try (Database database =
                Database.open(
                        new LinuxDisk(),
                        source.replica().opened().context().dir().database(),
                        Options.etcd())) {
            database.update(change ->
                    change.createBucketIfMissing(SchemaBucket.CLUSTER.nameBytes())
                            .put("plinthCatalog/other".getBytes(ISO_8859_1), new byte[1]));
        }

        host.replicas.createFounderFiles(COPY, 5, save(source));
        assertThat(
                        Files.readString(
                                host.replicas.directory(COPY).resolve("member/snap/db"),
                                ISO_8859_1))
                .doesNotContain("plinthCatalog");
        Watched leader = host.open(COPY).announced();
        Watched second = join(host("b"), COPY, 6, leader);
        Watched third = join(host("c"), COPY, 7, leader);
        third.put("more", "v");
        assertThat(second.revision()).isEqualTo(3);
        assertThat(second.replica().opened().membership().view().confState().voters())
                .containsExactly(5L, 6L, 7L);
        assertThat(second.replica().opened().alarms().active()).isEmpty();
    }

    @Test
    void badSnapshotLeavesNoFiles() throws Exception {
        TestHost host = host("a");
        Path snapshot = save(found(host, SHOP));
        byte[] bytes = Files.readAllBytes(snapshot);
        bytes[9000] ^= 1;
        Files.write(snapshot, bytes);
        assertThatThrownBy(() -> host.replicas.createFounderFiles(COPY, 1, snapshot))
                .hasMessageContaining("the snapshot is damaged");
        Files.write(snapshot, Arrays.copyOf(bytes, 8192));
        assertThatThrownBy(() -> host.replicas.createFounderFiles(COPY, 1, snapshot))
                .hasMessageContaining("does not end with a checksum");
        Files.write(snapshot, SavedSnapshot.sha256().digest());
        assertThatThrownBy(() -> host.replicas.createFounderFiles(COPY, 1, snapshot))
                .hasMessageContaining("not a database of etcd");
        assertThat(folder.resolve("a/keyspaces").toFile().list()).containsExactly("shop.abc");
    }

    @Test
    void forcedClusterHappensOnceAndNeverMakesAnEmptyKeyspace() throws Exception {
        TestHost before = host("a");
        Watched leader = found(before, SHOP);
        Watched lost = join(host("b"), SHOP, 2, leader);
        lost.put("k", "v");
        assertThat(leader.revision()).isEqualTo(2);
        before.replicas.createEmptyFiles(COPY, 1);
        hosts.forEach(TestHost::close);

        // The mark outlasts a run in which the replica does not start.
        host("a", "--force-new-cluster").close();
        TestHost after = host("a");
        Watched alone = after.open(SHOP).announced();
        assertThat(alone.revision()).isEqualTo(2);
        assertThat(alone.member().members()).hasSize(1);
        assertThat(after.open(COPY).member().committedIndex()).isZero();

        join(host("c"), SHOP, 3, alone);
        alone.replica().close();
        assertThat(after.open(SHOP).announced().member().members()).hasSize(2);
    }

    @Test
    void failedAgentEndsOneReplicaWhichThenWritesNothing() throws Exception {
        TestHost host = host("a");
        Watched other = found(host, COPY);
        Watched failing = found(host, SHOP);
        failing.put("k", "v");
        failing.replica()
                .opened()
                .consensus()
                .applyWith((_, _, _, _) -> {
                    throw new IllegalStateException("broken");
                });
        assertThatThrownBy(() -> failing.put("k", "w")).hasMessageContaining("STOPPED");
        assertThat(failing.await(replica -> replica.stopReason() != null).replica().stopReason())
                .isEqualTo(
                        new Replica.StopReason(
                                Replica.StopReason.Kind.FAILED, "apply-loop: broken"));
        Path database = failing.replica().opened().context().dir().database();
        byte[] atFailure = Files.readAllBytes(database);
        failing.replica().close();
        assertThat(database).hasBinaryContent(atFailure);

        other.put("k", "v");
        assertThat(host.open(SHOP).announced().revision()).isEqualTo(3);
    }

    @Test
    void damagedPageEndsAReplicaOnlyWhenTheControllerAllowsIt() throws Exception {
        TestHost host = host("b");
        Watched leader = found(host("a"), SHOP);
        Watched follower = join(host, SHOP, 2, leader);
        var _ = join(host("c"), SHOP, 3, leader);
        follower.put("k", "marker".repeat(2000));
        // A start reads only the pages that are newer than the saved index.
        for (int i = 0; i < 8; i++) {
            follower.put("later", "v".repeat(4000));
        }
        follower.replica().opened().backend().get().forceCommit();
        follower.replica()
                .opened()
                .store()
                .compactor()
                .saveIndexSoon()
                .toCompletableFuture()
                .join();
        follower.replica().close();
        Path database = follower.replica().opened().context().dir().database();
        Files.writeString(
                database,
                Files.readString(database, ISO_8859_1).replace("marker", "broken"),
                ISO_8859_1);
        Watched reopened = host.open(SHOP);
        assertThatThrownBy(() -> reopened.replica().opened().store().hashKv(0))
                .isInstanceOf(DatabaseException.Corrupted.class);
        Replica damaged = reopened.await(replica -> replica.pendingStopReason() != null).replica();
        damaged.noteStopDelayed("m3 hangs");
        assertThat(damaged.describeStopDelay()).contains("m3 hangs");
        assertThat(damaged.stopReason()).isNull();
        damaged.stopIfStillNeeded();
        assertThat(damaged.stopReason())
                .extracting(Replica.StopReason::kind)
                .isEqualTo(Replica.StopReason.Kind.DAMAGED);
    }

    @Test
    void replicaWithoutItsLogIsDamaged() throws Exception {
        TestHost host = host("a");
        host.replicas.createFounderFiles(SHOP, 1, null);
        Files.move(host.replicas.directory(SHOP).resolve("member/wal"), folder.resolve("moved"));
        assertThatThrownBy(() -> host.replicas.checkFiles(SHOP, 1))
                .isInstanceOf(DamageException.class);
        assertThatThrownBy(() -> host.open(SHOP)).isInstanceOf(DamageException.class);
        host.replicas.setAside(SHOP.clusterId());
        assertThat(host.replicas.storedReplicaId(SHOP)).isEmpty();
        assertThat(host.replicas.storedClusterIds()).containsExactly(SHOP.clusterId());
    }

    @Test
    void checkOfClosedFilesObjectsToADatabaseThatCannotBeOpened() throws Exception {
        TestHost host = host("a");
        host.replicas.createEmptyFiles(COPY, 1);
        host.replicas.checkFiles(COPY, 1);
        found(host, SHOP).replica().close();
        host.replicas.checkFiles(SHOP, 1);
        Files.write(host.replicas.directory(SHOP).resolve("member/snap/db"), new byte[32 << 10]);
        assertThatThrownBy(() -> host.replicas.checkFiles(SHOP, 1))
                .isInstanceOf(DamageException.class)
                .hasMessageContaining("shop.");
    }

    @Test
    void checkOfClosedFilesNeedsTheDatabaseIfTheLogCannotRebuildIt() throws Exception {
        TestHost host = host("a");
        host.replicas.createFounderFiles(COPY, 1, save(found(host, SHOP)));
        host.replicas.checkFiles(COPY, 1);
        Files.delete(host.replicas.directory(COPY).resolve("member/snap/db"));
        assertThatThrownBy(() -> host.replicas.checkFiles(COPY, 1))
                .isInstanceOf(DamageException.class)
                .hasMessageContaining("member/snap/db");
        assertThatThrownBy(() -> host.open(COPY)).isInstanceOf(DamageException.class);
    }

    @Test
    void signedTokenIsValidOnlyInItsKeyspace() throws Exception {
        Path key =
                Files.writeString(folder.resolve("key"), "a secret of some length, in raw bytes");
        TestHost host = host("a", "--auth-token=jwt,sign-method=HS256,priv-key=" + key);
        List<Tokens> stores =
                List.of(
                        found(host, SHOP).replica().services().state().auth().tokens(),
                        found(host, COPY).replica().services().state().auth().tokens(),
                        JwtOptions.parse(",sign-method=HS256,priv-key=key")
                                .createTokens(
                                        _ ->
                                                "a secret of some length, in raw bytes"
                                                        .getBytes(ISO_8859_1),
                                        _ -> 0,
                                        new SystemClock()));
        for (Tokens issuer : stores) {
            String token = issuer.complete("", "root", 7);
            for (Tokens store : stores) {
                if (store.equals(issuer)) {
                    assertThat(store.callerOf(token, 7).user()).isEqualTo("root");
                } else {
                    assertThatThrownBy(() -> store.callerOf(token, 7))
                            .hasMessage("INVALID_AUTH_TOKEN");
                }
            }
        }
    }
}
