package dev.plinth.keyspaces.replica;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import com.google.protobuf.StringValue;
import dev.plinth.api.authpb.Permission;
import dev.plinth.api.authpb.UserAddOptions;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.AuthEnableRequest;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthRoleAddRequest;
import dev.plinth.api.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserChangePasswordRequest;
import dev.plinth.api.etcdserverpb.AuthUserDeleteRequest;
import dev.plinth.api.etcdserverpb.AuthUserGrantRoleRequest;
import dev.plinth.api.etcdserverpb.AuthenticateRequest;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.v3lockpb.LockGrpc;
import dev.plinth.api.v3lockpb.LockRequest;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.memory.KeyspaceEngines;
import dev.plinth.mvcc.watch.WatchSink;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.Reservation;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.memory.StoreQuotas.Kind;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.auth.Tokens;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.FileSystemStatus;
import dev.plinth.walio.io.LinuxDisk;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Ordinary calls that make a keyspace hold more and more, on a member with small limits. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class GreedyTenantTest {
    private static final String LONG = "x".repeat(10_000);

    @TempDir Path folder;
    private TestHost host;
    private Replica replica;
    private TenantClient greedy;

    @BeforeEach
    void start() throws Exception {
        host =
                new TestHost(
                        new LinuxDisk(),
                        folder.resolve("data"),
                        new ConcurrentHashMap<>(),
                        "--bcrypt-cost=4");
        replica = found(host, 1);
        replica.services().memory().quotas().of(Kind.SETTINGS).setTotalSource(() -> 1 << 20);
        greedy = new TenantClient(replica);
    }

    @AfterEach
    void stop() {
        host.close();
    }

    private static Replica found(TestHost on, long id) throws Exception {
        Keyspace keyspace = TestHost.keyspace("k" + id, id, 0, 0);
        on.replicas.createFounderFiles(keyspace, 1, null);
        return on.open(keyspace).announced().replica();
    }

    private void succeed(MethodDescriptor<?, ?> method, MessageLite request) throws Exception {
        assertThat(greedy.call(method, request)).matches(Status::isOk);
    }

    /** Sends all at once, and returns how many have succeeded. The others must lack memory. */
    private long flood(MethodDescriptor<?, ?> method, int count, IntFunction<MessageLite> request)
            throws Exception {
        List<TenantClient.Open> calls =
                IntStream.range(0, count)
                        .mapToObj(i -> greedy.send(method, request.apply(i)))
                        .toList();
        long done = 0;
        for (TenantClient.Open call : calls) {
            if (call.await().isOk()) {
                done++;
            } else {
                assertRefused(call.await(), "users, roles");
            }
        }
        return done;
    }

    private static void assertRefused(@Nullable Status status, String what) {
        assertThat(String.valueOf(status))
                .contains("RESOURCE_EXHAUSTED", "memory budget exceeded", what);
    }

    private static AuthUserAddRequest user(String name) {
        return AuthUserAddRequest.newBuilder()
                .setName(name)
                .setOptions(UserAddOptions.newBuilder().setNoPassword(true))
                .build();
    }

    private static AuthRoleGrantPermissionRequest permission(String key) {
        return AuthRoleGrantPermissionRequest.newBuilder()
                .setName("role")
                .setPerm(Permission.newBuilder().setKey(ByteString.copyFromUtf8(key)))
                .build();
    }

    private static AuthUserGrantRoleRequest grant(String user, String role) {
        return AuthUserGrantRoleRequest.newBuilder().setUser(user).setRole(role).build();
    }

    private static PutRequest put(String key) {
        return PutRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .setValue(ByteString.copyFromUtf8("keys=1"))
                .build();
    }

    @Test
    void usersAreLimitedAndOthersGoOn() throws Exception {
        var add = AuthGrpc.getUserAddMethod();
        succeed(add, AuthUserAddRequest.newBuilder().setName("u").setPassword("old").build());
        assertThat(flood(add, 20, i -> user(i + LONG))).isBetween(1L, 6L);
        while (greedy.call(add, user("v" + replica.services().state().auth().revision())).isOk()) {
            assertThat(replica.services().state().auth().revision()).isLessThan(100);
        }

        succeed(KVGrpc.getPutMethod(), put("k"));
        succeed(
                AuthGrpc.getUserChangePasswordMethod(),
                AuthUserChangePasswordRequest.newBuilder().setName("u").setPassword("new").build());
        assertThat(new TenantClient(found(host, 2)).call(add, user(LONG))).matches(Status::isOk);
        succeed(
                AuthGrpc.getUserDeleteMethod(),
                AuthUserDeleteRequest.newBuilder().setName("u").build());
        succeed(add, user("w"));
    }

    @Test
    void permissionsCountForEachUserWhoHasThem() throws Exception {
        succeed(
                AuthGrpc.getRoleAddMethod(),
                AuthRoleAddRequest.newBuilder().setName("role").build());
        assertThat(flood(AuthGrpc.getUserAddMethod(), 40, i -> user("u" + i))).isEqualTo(40);
        var permit = AuthGrpc.getRoleGrantPermissionMethod();
        for (int i = 0; i < 100; i++) {
            succeed(permit, permission("k" + i));
        }
        var grantRole = AuthGrpc.getUserGrantRoleMethod();
        assertThat(flood(grantRole, 40, i -> grant("u" + i, "role"))).isBetween(1L, 25L);
        // Changes that are under way are overestimated, so the flood may have left room.
        for (int i = 0; i < 40; i++) {
            var _ = greedy.call(grantRole, grant("u" + i, "role"));
        }
        assertThat(flood(permit, 35, i -> permission("l" + i))).isLessThan(35);
    }

    @Test
    void alarmsForUnknownMembersAreLimited() throws Exception {
        long done = 0;
        for (int round = 0; round < 4; round++) {
            int first = 50 * round;
            done +=
                    flood(
                            MaintenanceGrpc.getAlarmMethod(),
                            50,
                            i ->
                                    AlarmRequest.newBuilder()
                                            .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                                            .setAlarm(AlarmType.NOSPACE)
                                            .setMemberID(first + i)
                                            .build());
        }
        assertThat(done).isBetween(50L, 150L);
        succeed(MaintenanceGrpc.getAlarmMethod(), AlarmRequest.getDefaultInstance());
    }

    @Test
    void quotasOfPrefixesAreLimited() throws Exception {
        String large = "/plinth/quota/" + LONG.repeat(20);
        assertRefused(greedy.call(KVGrpc.getPutMethod(), put(large)), "prefix quotas");
        // Smaller ones are accepted until they are over the limit together.
        String key = "/plinth/quota/" + LONG.repeat(5);
        for (int i = 0; i < 3; i++) {
            succeed(KVGrpc.getPutMethod(), put(key + i));
        }
        assertRefused(greedy.call(KVGrpc.getPutMethod(), put(key + 3)), "prefix quotas");
        succeed(
                KVGrpc.getDeleteRangeMethod(),
                DeleteRangeRequest.newBuilder().setKey(ByteString.copyFromUtf8(key + 0)).build());
        succeed(KVGrpc.getPutMethod(), put("k"));
    }

    @Test
    void loginsWaitUntilTokensHaveGone() throws Exception {
        succeed(
                AuthGrpc.getUserAddMethod(),
                AuthUserAddRequest.newBuilder().setName("root").setPassword("p").build());
        succeed(AuthGrpc.getUserGrantRoleMethod(), grant("root", "root"));
        succeed(AuthGrpc.getAuthEnableMethod(), AuthEnableRequest.getDefaultInstance());
        var login = AuthenticateRequest.newBuilder().setName("root").setPassword("p").build();
        Tokens tokens = replica.services().state().auth().tokens();
        IntStream.range(0, 10_000).forEach(i -> tokens.assign("earlier", "root", i));
        assertRefused(greedy.call(AuthGrpc.getAuthenticateMethod(), login), "tokens");
        tokens.forgetAll();
        succeed(AuthGrpc.getAuthenticateMethod(), login);
    }

    @Test
    void openCallsAreLimitedButLeaveRoomForRenewals() throws Exception {
        List<TenantClient.Open> streams = new ArrayList<>();
        do {
            streams.add(greedy.open(WatchGrpc.getWatchMethod()));
        } while (streams.getLast().end() == null && streams.size() < 1000);
        assertRefused(streams.getLast().end(), "open calls");
        streams.add(greedy.open(LeaseGrpc.getLeaseKeepAliveMethod()));
        assertThat(streams.getLast().end()).isNull();
        assertThat(new TenantClient(found(host, 2)).call(KVGrpc.getPutMethod(), put("k")))
                .matches(Status::isOk);

        streams.forEach(stream -> stream.call.cancel());
        greedy.awaitRelease();
        succeed(KVGrpc.getPutMethod(), put("k"));
    }

    @Test
    void refusedCallsAndWatchersGetMemoryBackFromAnotherKeyspace() throws Exception {
        Queue<Runnable> timer = new ConcurrentLinkedQueue<>();
        List<String> reclaimed = new ArrayList<>();
        host.engines.reclaimWith(
                new KeyspaceEngines.Reclaimer() {
                    @Override
                    public void runAfterOneSecond(Runnable task) {
                        timer.add(task);
                    }

                    @Override
                    public void disconnect(long clusterId, Kind lacking) {
                        reclaimed.add(clusterId + " " + lacking);
                    }

                    @Override
                    public void forgetTokens(long clusterId) {
                        reclaimed.add(clusterId + " tokens");
                    }
                });
        Replica modest = found(host, 2);
        for (Replica each : List.of(replica, modest)) {
            ClientPolicy tenant = each.services().state().policy();
            Tokens tokens = each.services().state().auth().tokens();
            AtomicInteger logins = new AtomicInteger();
            repeatUntilRefused(() -> tenant.callQuota().charge(1000, /* isExempt= */ false));
            repeatUntilRefused(() -> each.services().memory().lasting().chargeWatcher(100_000));
            repeatUntilRefused(() -> {
                tenant.checkLogin();
                tokens.assign("t", "root", logins.incrementAndGet());
            });
        }
        for (int second = 0; second < 2; second++) {
            assertThat(reclaimed).isEmpty();
            for (int due = timer.size(); due > 0; due--) {
                timer.remove().run();
            }
        }
        assertThat(reclaimed).containsExactlyInAnyOrder("1 CALLS", "1 SHARED", "1 tokens");
    }

    private static void repeatUntilRefused(ThrowingCallable step) {
        assertThatThrownBy(
                        () -> {
                            for (int i = 0; i < 100_000; i++) {
                                step.call();
                            }
                        })
                .hasMessageContaining("memory budget exceeded");
    }

    @Test
    void numberOfKeyspacesFollowsTheMemory() {
        assertThat(host.engines.whyTooLittleMemoryFor(8)).isNull();
        assertThat(host.engines.whyTooLittleMemoryFor(9)).contains("enough for 8 keyspaces");
    }

    private static WatchRequest watch(String key) {
        return WatchRequest.newBuilder()
                .setCreateRequest(
                        WatchCreateRequest.newBuilder().setKey(ByteString.copyFromUtf8(key)))
                .build();
    }

    @Test
    void keyOfAWatcherCounts() throws Exception {
        greedy.open(WatchGrpc.getWatchMethod()).exchange(watch(LONG));
        assertThat(replica.services().memory().chargedBytes(MemoryBudget.Use.WATCHES))
                .isGreaterThan(LONG.length());
    }

    /** The test's thread stands for the socket's, and would hang. */
    @Test
    void longCommitForWatchersDoesNotHoldTheSocket() throws Exception {
        Semaphore begun = new Semaphore(0);
        Semaphore gate = new Semaphore(0);
        AtomicBoolean hasWaited = new AtomicBoolean();
        WatchSink slow =
                (WatchSink)
                        Proxy.newProxyInstance(
                                WatchSink.class.getClassLoader(),
                                new Class<?>[] {WatchSink.class},
                                (_, method, _) -> {
                                    if (method.getName().equals("events")) {
                                        begun.release();
                                        var _ = gate.tryAcquire(5, TimeUnit.SECONDS);
                                        hasWaited.set(true);
                                    }
                                    return true;
                                });
        replica.opened()
                .store()
                .watchHub()
                .open(slow)
                .watch(
                        new dev.plinth.mvcc.watch.WatchRequest(
                                0, new byte[] {'k'}, null, 0, false, false));
        TenantClient.Open write = greedy.send(KVGrpc.getPutMethod(), put("k"));
        assertThat(write.end()).isNull();
        begun.acquire();

        TenantClient.Open stream = greedy.open(WatchGrpc.getWatchMethod());
        stream.call.sendRequest(watch("other"));
        assertThat(stream.end()).isNull();
        stream.call.cancel();
        assertThat(greedy.open(WatchGrpc.getWatchMethod()).end()).isNull();
        assertThat(hasWaited).as("the commit has ended").isFalse();
        gate.release();
        assertThat(write.await()).matches(Status::isOk);
    }

    @Test
    void tablesOfDuCount() throws Exception {
        succeed(KVGrpc.getPutMethod(), put(LONG));
        succeed(InsightCalls.DU, StringValue.of("{}"));
        MemoryQuota requests = replica.services().memory().quotas().of(Kind.REQUESTS);
        requests.setTotalSource(() -> LONG.length()).setAllocation(null);
        assertRefused(greedy.call(InsightCalls.DU, StringValue.of("{}")), "a call gets at most");
    }

    @Test
    void tokensShareTheNameOfTheirUser() throws Exception {
        Tokens tokens = replica.services().state().auth().tokens();
        String first = tokens.assign("t", LONG.repeat(2), 1);
        String second = tokens.assign("t", LONG.repeat(2), 2);
        assertThat(tokens.callerOf(first, 0).user()).isSameAs(tokens.callerOf(second, 0).user());
    }

    @Test
    void nameOfALockCounts() throws Exception {
        LockRequest.Builder lock = LockRequest.newBuilder();
        succeed(LockGrpc.getLockMethod(), lock.setName(ByteString.copyFromUtf8(LONG)).build());
        lock.setName(ByteString.copyFromUtf8(LONG.repeat(20)));
        assertRefused(greedy.call(LockGrpc.getLockMethod(), lock.build()), "open calls");
        succeed(KVGrpc.getPutMethod(), put("k"));
    }

    @Test
    void oneWarningOfManyKeyspacesTakesFewLines() throws Exception {
        List<Log> logs = new ArrayList<>(List.of(replica.opened().context().log()));
        for (int id = 2; id <= 7; id++) {
            logs.add(found(host, id).opened().context().log());
        }
        IntStream.range(0, 50).forEach(_ -> logs.getFirst().warn("too late"));
        logs.forEach(log -> log.warn("too late"));
        logs.getLast().warn("something else");
        List<String> lines = host.lines.text().lines().toList();
        assertThat(lines).filteredOn(line -> line.contains("too late")).hasSize(5 + 4 + 1);
        assertThat(lines).anyMatch(line -> line.contains("too late") && line.contains("k2"));
        assertThat(lines).anyMatch(line -> line.contains("something else"));
        assertThat(lines).anyMatch(line -> line.contains("keyspaces repeat a warning"));
    }

    @Test
    void infoLinesOfOneKeyspaceAreLimited() throws Exception {
        Log other = found(host, 2).opened().context().log();
        IntStream.range(0, 1000)
                .forEach(i -> replica.opened().context().log().info("added a role " + i));
        other.info("added a user");
        assertThat(host.lines.text().lines())
                .filteredOn(line -> line.contains("added a role"))
                .hasSizeBetween(50, 200);
        assertThat(host.lines.text()).contains("added a user");
    }

    @Test
    void separateDiskOfTheLogsHasAReserve() throws Exception {
        Path logs = folder.resolve("logs");
        Disk real = new LinuxDisk();
        Disk disk =
                (Disk)
                        Proxy.newProxyInstance(
                                Disk.class.getClassLoader(),
                                new Class<?>[] {Disk.class},
                                (_, method, arguments) -> {
                                    if (method.getName().equals("fileSystem")
                                            && ((Path) arguments[0]).startsWith(logs)) {
                                        return new FileSystemStatus(
                                                0, 4096, 10L << 30, 1 << 28, 1 << 28, false);
                                    }
                                    try {
                                        return method.invoke(real, arguments);
                                    } catch (InvocationTargetException e) {
                                        throw e.getCause();
                                    }
                                });
        TestHost other =
                new TestHost(
                        disk,
                        folder.resolve("other"),
                        new ConcurrentHashMap<>(),
                        "--wal-dir=" + logs);
        try (other) {
            assertThat(new TenantClient(found(other, 2)).call(KVGrpc.getPutMethod(), put("k")))
                    .asString()
                    .contains("database space exceeded");
        }
        // Another thread may have noticed it first, and logs it only after the refusals begin.
        assertThat(other.lines.text()).contains("the disk is nearly full");
    }

    @Test
    void pairThatASmallWriteReturnsNeedsMemory() throws Exception {
        PutRequest large =
                put("k").toBuilder().setValue(ByteString.copyFromUtf8(LONG.repeat(20))).build();
        succeed(KVGrpc.getPutMethod(), large);
        MemoryBudget memory = replica.services().memory();
        Reservation unread = new Reservation(memory, MemoryBudget.Use.READS);
        assertThat(unread.tryAcquire(memory.callBytesMax())).isTrue();
        TxnRequest.Builder update = TxnRequest.newBuilder();
        update.addCompareBuilder()
                .setKey(large.getKey())
                .setTarget(Compare.CompareTarget.MOD)
                .setModRevision(1);
        update.addSuccessBuilder().setRequestPut(put("k"));
        update.addFailureBuilder().getRequestRangeBuilder().setKey(large.getKey());
        TenantClient.Open call = greedy.send(KVGrpc.getTxnMethod(), update.build());
        assertThat(call.end()).isNull();
        assertThat(memory.waitingCalls()).isOne();
        unread.close();
        assertThat(call.await()).matches(Status::isOk);
    }

    @Test
    void tablesOfTopCount() throws Exception {
        assertRefused(
                greedy.call(InsightCalls.TOP, StringValue.of("{\"millis\":100}")), "open calls");
        succeed(KVGrpc.getPutMethod(), put("k"));
    }

    @Test
    void storesDivideWhatThePlanLeavesWithKeyspaces() {
        // The member has 64 MiB of each kind, but only 61 MiB of these two with keyspaces.
        for (Kind kind : List.of(Kind.SHARED, Kind.REQUESTS)) {
            assertThat(replica.services().memory().quotas().of(kind).limitBytesIfAlone())
                    .isEqualTo(
                            replica.services().memory().quotas().of(Kind.LOG).limitBytesIfAlone()
                                    / 64
                                    * 61);
        }
    }
}
