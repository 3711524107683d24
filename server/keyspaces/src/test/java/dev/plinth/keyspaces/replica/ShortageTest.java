package dev.plinth.keyspaces.replica;

import static dev.plinth.keyspaces.replica.SmallDisk.MIB;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.AuthEnableRequest;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserDeleteRequest;
import dev.plinth.api.etcdserverpb.AuthUserGrantRoleRequest;
import dev.plinth.api.etcdserverpb.AuthenticateRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseRevokeRequest;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.local.KeyspaceObstacles;
import dev.plinth.keyspaces.replica.TestHost.Watched;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.clients.call.Obstacle;
import dev.plinth.server.clients.http.HttpResponder;
import dev.plinth.server.clients.status.StatusEndpoints;
import dev.plinth.server.diagnostics.Diagnosis;
import dev.plinth.server.diagnostics.MemberFacts;
import dev.plinth.server.diagnostics.MetricsPage;
import dev.plinth.server.diagnostics.RuleEvaluation;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.memory.StoreQuotas.Kind;
import dev.plinth.server.observability.ExpositionFormat;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.state.snapshot.SnapshotSink;
import io.grpc.Status;
import io.netty.handler.codec.http.EmptyHttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.QueryStringDecoder;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** While a store refuses calls, every check says so, and the remedy that they give ends it. */
class ShortageTest extends OnSmallDisks {
    private Watched store;
    private TenantClient client;
    private MemberState state;

    @BeforeEach
    void start() throws Exception {
        store = found(1, 0);
        client = new TenantClient(store.replica());
        state = store.replica().services().state();
        assertServes();
    }

    private int probe(String path) {
        CompletableFuture<HttpResponseStatus> status = new CompletableFuture<>();
        HttpResponder response =
                (HttpResponder)
                        Proxy.newProxyInstance(
                                HttpResponder.class.getClassLoader(),
                                new Class<?>[] {HttpResponder.class},
                                (_, _, arguments) -> {
                                    if (arguments != null
                                            && arguments[0] instanceof HttpResponseStatus given) {
                                        status.complete(given);
                                    }
                                    return null;
                                });
        var _ =
                new StatusEndpoints(state, new Metrics(), () -> null, host.lines.log())
                        .handle(
                                HttpMethod.GET,
                                new QueryStringDecoder(path),
                                EmptyHttpHeaders.INSTANCE,
                                response);
        return status.join().code();
    }

    private List<String> doctor() {
        String page =
                ExpositionFormat.PROMETHEUS.write(store.replica().opened().context().metrics());
        return RuleEvaluation.evaluate(
                        new MemberFacts("1", "v", new MetricsPage(page), Map.of(), Set.of(), 1, 0))
                .findings()
                .stream()
                .filter(finding -> finding.level() == Diagnosis.Severity.ERROR)
                .map(Diagnosis::text)
                .toList();
    }

    private void assertRefuses(Obstacle why, int health) {
        assertThat(KeyspaceObstacles.inReplica(store.replica()))
                .singleElement()
                .satisfies(found -> assertThat(found.text()).contains(why.text(), why.remedy()));
        assertThat(doctor()).contains(why.text());
        assertThat(probe("/readyz/room")).isEqualTo(503);
        assertThat(probe("/health")).isEqualTo(health);
        assertThat(
                        List.of(
                                "/livez",
                                "/readyz",
                                "/health?serializable=true",
                                "/health?exclude=NOSPACE"))
                .as("the probes that restart a member, or take its clients away")
                .allMatch(path -> probe(path) == 200);
    }

    private void assertServes() throws InterruptedException {
        for (int i = 0; i < 2; i++) {
            assertThat(put(client, "k", 1)).matches(Status::isOk);
        }
        assertThat(KeyspaceObstacles.inReplica(store.replica())).isEmpty();
        assertThat(doctor()).isEmpty();
        assertThat(List.of("/health", "/readyz/room")).allMatch(path -> probe(path) == 200);
    }

    private void limit(Kind kind, long bytes) {
        store.replica()
                .services()
                .memory()
                .quotas()
                .of(kind)
                .setTotalSource(() -> 1 << 30)
                .setAllocation(
                        new MemoryQuota.Allocation() {
                            @Override
                            public long limitBytes() {
                                return bytes;
                            }

                            @Override
                            public long limitBytesIfAlone() {
                                return bytes;
                            }

                            @Override
                            public void refresh() {}

                            @Override
                            public void reportShortage() {}
                        });
    }

    private void fill(int mebibytes) throws InterruptedException {
        for (int i = 0; i < mebibytes; i++) {
            assertThat(put(client, "large" + i, MIB)).matches(Status::isOk);
        }
        state.backend().get().forceCommit();
    }

    @Test
    void reserveOfTheDisk() throws Exception {
        fill(54);
        // On a short disk the replica cuts its log, which could end the shortage at any moment.
        disk.countOnly(store.replica().opened().context().dir().database());
        // With half of the reserve gone, no keyspace may grow, whatever its size.
        leaveFree(store, 49);
        // Before any put, as in an idle keyspace.
        assertRefuses(Obstacle.DISK, 503);
        assertThat(put(client, "k", 1)).asString().contains("database space exceeded");
        makeRoom(client, store);
        lookAtDisk(disk, store);
        assertServes();
    }

    @Test
    void quotaBeforeItsAlarm() throws Exception {
        fill(6);
        state.quota().limitTo(5 * MIB);
        assertRefuses(Obstacle.QUOTA, 200);
        makeRoom(client, store);
        assertServes();

        state.quota().limitTo(1);
        assertRefuses(Obstacle.QUOTA, 200);
        state.quota().limitTo(0);
        assertServes();
    }

    @Test
    void alarmAndUnfinishedStartHaveReasonsOfTheirOwn() throws Exception {
        succeed(
                client,
                MaintenanceGrpc.getAlarmMethod(),
                AlarmRequest.newBuilder()
                        .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                        .setAlarm(AlarmType.NOSPACE)
                        .setMemberID(1)
                        .build());
        state.quota().limitTo(1);
        assertThat(Obstacle.of(state)).containsExactly(Obstacle.ALARM_NOSPACE);
        assertThat(probe("/readyz/room")).isEqualTo(503);

        Keyspace alone = TestHost.keyspace("alone", 2, 0, 0);
        host.replicas.createEmptyFiles(alone, 1);
        assertThat(Obstacle.of(host.open(alone).replica().services().state()))
                .contains(Obstacle.NO_VERSION);
    }

    @Test
    void keyIndex() throws Exception {
        limit(Kind.INDEX, state.store().indexUsedBytes() + 200_000);
        Status last;
        int count = 0;
        do {
            last = put(client, count++ + "x".repeat(10_000), 1);
        } while (last.isOk());
        assertThat(last).asString().contains("the key index");
        assertRefuses(Obstacle.INDEX, 503);
        makeRoom(client, store);
        // A compaction keeps the keys that its own revision has deleted.
        assertThat(put(client, "k", 1)).matches(Status::isOk);
        makeRoom(client, store);
        assertServes();
    }

    @Test
    void leases() throws Exception {
        limit(Kind.LEASES, 1000);
        long id = 1;
        while (client.call(
                        LeaseGrpc.getLeaseGrantMethod(),
                        LeaseGrantRequest.newBuilder().setID(id).setTTL(600).build())
                .isOk()) {
            id++;
        }
        assertRefuses(Obstacle.LEASES, 200);
        succeed(
                client,
                LeaseGrpc.getLeaseRevokeMethod(),
                LeaseRevokeRequest.newBuilder().setID(1).build());
        assertServes();
    }

    private Status addUser(String name) throws InterruptedException {
        return client.call(
                AuthGrpc.getUserAddMethod(),
                AuthUserAddRequest.newBuilder().setName(name).setPassword("p").build());
    }

    @Test
    void users() throws Exception {
        limit(Kind.SETTINGS, 5000);
        int count = 0;
        while (addUser("u" + count).isOk()) {
            count++;
        }
        assertRefuses(Obstacle.SETTINGS, 200);
        while (count > 0) {
            count--;
            succeed(
                    client,
                    AuthGrpc.getUserDeleteMethod(),
                    AuthUserDeleteRequest.newBuilder().setName("u" + count).build());
        }
        assertServes();
    }

    @Test
    void prefixQuotasStopAllPuts() throws Exception {
        succeed(
                client,
                KVGrpc.getPutMethod(),
                PutRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8("/plinth/quota/" + "x".repeat(100_000)))
                        .setValue(ByteString.copyFromUtf8("keys=1"))
                        .build());
        limit(Kind.SETTINGS, 5000);
        assertThat(put(client, "k", 1)).asString().contains("prefix quotas");
        assertRefuses(Obstacle.SETTINGS, 503);
        makeRoom(client, store);
        assertServes();
    }

    @Test
    void tokens() throws Exception {
        assertThat(addUser("root")).matches(Status::isOk);
        succeed(
                client,
                AuthGrpc.getUserGrantRoleMethod(),
                AuthUserGrantRoleRequest.newBuilder().setUser("root").setRole("root").build());
        succeed(client, AuthGrpc.getAuthEnableMethod(), AuthEnableRequest.getDefaultInstance());
        limit(Kind.TOKENS, 1);
        var login = AuthenticateRequest.newBuilder().setName("root").setPassword("p").build();
        succeed(client, AuthGrpc.getAuthenticateMethod(), login);
        assertThat(client.call(AuthGrpc.getAuthenticateMethod(), login))
                .asString()
                .contains("tokens");
        assertRefuses(Obstacle.TOKENS, 200);
        state.auth().tokens().forgetAll();
        assertThat(Obstacle.of(state)).isEmpty();
        succeed(client, AuthGrpc.getAuthenticateMethod(), login);
    }

    @Test
    void openCalls() throws Exception {
        limit(Kind.CALLS, 100_000);
        client.awaitRelease();
        List<TenantClient.Open> streams = new ArrayList<>();
        do {
            streams.add(client.open(WatchGrpc.getWatchMethod()));
        } while (streams.getLast().end() == null);
        assertThat(put(client, "k", 1)).asString().contains("open calls");
        assertRefuses(Obstacle.CALLS, 503);
        streams.forEach(stream -> stream.call.cancel());
        client.awaitRelease();
        assertServes();
    }

    @Test
    void snapshotOfTheLeader() throws Exception {
        long index = store.member().appliedIndex() + 1;
        var metadata =
                new SnapshotMetadata(
                        store.replica().opened().membership().view().confState(), index, 1);
        leaveFree(store, 110);
        SnapshotSink.IncomingDatabase incoming = core(store).receivedSnapshots().begin(metadata);
        assertThatThrownBy(() -> receive(incoming, 30))
                .hasMessageContaining("kept for the other stores");
        incoming.discard();
        leaveFree(store, 140);
        assertRefuses(Obstacle.SNAPSHOT, 503);

        SnapshotSink.IncomingDatabase again = core(store).receivedSnapshots().begin(metadata);
        receive(again, 30);
        again.discard();
        assertServes();
    }

    private void receive(SnapshotSink.IncomingDatabase database, int mebibytes) throws Exception {
        for (int i = 0; i < mebibytes; i++) {
            database.write(ByteBuffer.allocate((int) MIB));
            passTime();
        }
    }
}
