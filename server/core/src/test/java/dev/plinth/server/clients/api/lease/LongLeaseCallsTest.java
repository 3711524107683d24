package dev.plinth.server.clients.api.lease;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseLeasesRequest;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.mvcc.WriteView;
import dev.plinth.mvcc.lease.LeaseTimeToLive;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.api.Services;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.budget.Reservation;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.call.Permit;
import dev.plinth.server.clients.context.ClusterActions;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.fair.CallScheduler;
import dev.plinth.server.clients.fair.Fairness;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.fair.Flow;
import dev.plinth.server.fair.RateLimitSyntax;
import dev.plinth.server.fair.Resource;
import dev.plinth.server.replication.member.LeaseCalls;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.testing.TestClock;
import dev.plinth.server.threads.CallThreads;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Calls that list keys or leases, or count keys, get memory first and use the read pool. */
@SuppressWarnings("NullAway.Init") // set before each test
final class LongLeaseCallsTest {
    private static final long LEASE = 7;
    private static final int KEYS = 100;
    private static final int KEY_BYTES = 1000;

    private final MemoryBudget memory = new MemoryBudget(64 << 20);
    private final List<CompletableFuture<LeaseTimeToLive>> forwarded = new ArrayList<>();
    private final CompletableFuture<Long> renewal = new CompletableFuture<>();

    /** For each response, whether the read pool has sent it. */
    private final List<Boolean> sentOnPool = new ArrayList<>();

    private final Semaphore listTurns = new Semaphore(1);
    private boolean hasTakenListTurnToPool;
    private boolean isPoolStopped;
    private boolean isOnPool;
    private final Executor pool =
            task -> {
                if (isPoolStopped) {
                    drop(task);
                    return;
                }
                hasTakenListTurnToPool |= listTurns.availablePermits() == 0;
                boolean before = isOnPool;
                isOnPool = true;
                task.run();
                isOnPool = before;
            };

    private ServiceSurroundings around;
    private Lessor lessor;
    private MethodTable methods;
    private CallScheduler scheduler = CallScheduler.NONE;

    /** What a keyspace's stop does to a task that waits. */
    private static void drop(Runnable task) {
        if (task instanceof Future<?> awaited) {
            awaited.cancel(false);
        }
    }

    private final class Leader implements LeaseCalls {
        @Override
        public CompletionStage<Long> renew(long id) {
            return renewal;
        }

        @Override
        public CompletionStage<LeaseTimeToLive> timeToLive(long id, boolean withKeys) {
            forwarded.add(new CompletableFuture<>());
            return forwarded.getLast();
        }
    }

    @BeforeEach
    void start(@TempDir Path folder) {
        around = new ServiceSurroundings(folder, memory, Runnable::run);
        lessor = around.store.lessor();
        lessor.grant(LEASE, 100, 0);
        try (WriteView view = around.store.write()) {
            for (int i = 0; i < KEYS; i++) {
                view.put(ByteBuffer.allocate(KEY_BYTES).putInt(i).array(), new byte[0], LEASE);
            }
            view.end();
        }
        serve();
    }

    private void serve() {
        ServiceContext usual = around.context;
        ClusterActions cluster = usual.cluster();
        Executor here = Runnable::run;
        ServiceContext context =
                new ServiceContext(
                        usual.state(),
                        new ClusterActions(
                                cluster.members(),
                                new Leader(),
                                cluster.downgrades(),
                                cluster.upgrades()),
                        new CallThreads(pool, here, listTurns, here, here, around.timer),
                        usual.limits(),
                        memory,
                        usual.measurements(),
                        usual.passwords(),
                        usual.random(),
                        scheduler);
        methods =
                new MethodTable(
                        new Services(context, false).methods(_ -> Meter.NONE),
                        _ -> Meter.NONE,
                        Integer.MAX_VALUE);
    }

    @AfterEach
    void close() {
        around.close();
    }

    private FakeCall call(MethodDescriptor<?, ?> method, MessageLite.Builder request) {
        FakeCall call = new FakeCall(method);
        call.receiver = _ -> sentOnPool.add(isOnPool);
        call.start(
                Objects.requireNonNull(methods.find(method)).handler(),
                request.build().toByteArray());
        return call;
    }

    private FakeCall timeToLive(boolean withKeys) {
        return call(
                LeaseGrpc.getLeaseTimeToLiveMethod(),
                LeaseTimeToLiveRequest.newBuilder().setID(LEASE).setKeys(withKeys));
    }

    private Reservation allMemory() {
        Reservation all = new Reservation(memory, Use.READS);
        assertThat(all.tryAcquire(memory.callBytesMax())).isTrue();
        return all;
    }

    @Test
    void keysWaitForMemoryAndHoldItUntilTheyAreRead() {
        Reservation others = allMemory();
        FakeCall call = timeToLive(true);
        assertThat(call.sent).isZero();
        others.close();
        assertThat(sentOnPool).containsExactly(true);
        assertThat(memory.chargedBytes(Use.READS)).isGreaterThan(KEYS * KEY_BYTES);
        call.listener.onEnded();
        assertThat(memory.chargedBytes(Use.READS)).isZero();
    }

    @Test
    void timeAloneNeedsNeitherMemoryNorThePool() {
        Reservation others = allMemory();
        assertThat(timeToLive(false).end()).isEqualTo(Status.OK);
        assertThat(sentOnPool).containsExactly(false);
        others.close();
    }

    @Test
    void onlyListsTakeATurnAmongTheReads() {
        List<Resource> resources = new ArrayList<>();
        Fairness.Settings settings =
                new Fairness.Settings(true, RateLimitSyntax.parse(""), 2, Long.MAX_VALUE, () -> 1);
        Fairness fairness = new Fairness(settings, around.timer, TestClock.STOPPED, around.metrics);
        CallScheduler real = around.context.withScheduler(fairness, "shop").scheduler();
        scheduler =
                new CallScheduler() {
                    @Override
                    public @Nullable Flow flowOf(Call call) {
                        return real.flowOf(call);
                    }

                    @Override
                    public boolean takeTurnOrWait(
                            Permit permit, Flow flow, Resource resource, long cost) {
                        resources.add(resource);
                        return real.takeTurnOrWait(permit, flow, resource, cost);
                    }
                };
        serve();
        var _ = timeToLive(false);
        assertThat(resources).isEmpty();
        var _ = timeToLive(true);
        var _ = call(LeaseGrpc.getLeaseLeasesMethod(), LeaseLeasesRequest.newBuilder());
        assertThat(resources).containsExactly(Resource.READS, Resource.READS);
        assertThat(sentOnPool).containsExactly(false, true, true);
    }

    @Test
    void listOfLeasesWaitsForMemory() {
        for (long id = 1000; id < 3000; id++) {
            lessor.grant(id, 100, 0);
        }
        Reservation others = allMemory();
        FakeCall call = call(LeaseGrpc.getLeaseLeasesMethod(), LeaseLeasesRequest.newBuilder());
        assertThat(call.sent).isZero();
        others.close();
        assertThat(sentOnPool).containsExactly(true);
    }

    @Test
    void followerHasTheMemoryBeforeItAsksAndCountsWhatReallyComes() {
        around.member.leader = 2;
        Reservation others = allMemory();
        var _ = timeToLive(true);
        assertThat(forwarded).isEmpty();
        others.close();
        List<byte[]> more = Collections.nCopies(10 * KEYS, new byte[KEY_BYTES]);
        forwarded.getFirst().complete(new LeaseTimeToLive(100, 100, more));
        assertThat(sentOnPool).containsExactly(true);
        assertThat(memory.chargedBytes(Use.READS)).isGreaterThan(10 * KEYS * KEY_BYTES);
    }

    @Test
    void forwardedRequestsEndWithTheirCalls() {
        around.member.leader = 2;
        timeToLive(true).cancel();
        timeToLive(false).cancel();
        call(LeaseGrpc.getLeaseKeepAliveMethod(), LeaseKeepAliveRequest.newBuilder().setID(LEASE))
                .cancel();
        assertThat(forwarded).hasSize(2).allMatch(CompletableFuture::isCancelled);
        assertThat(renewal).isCancelled();
    }

    @Test
    void leaderEncodesKeysForAFollowerOnThePool() {
        lessor.promote(1, 0, 0);
        LocalLeases own =
                new LocalLeases(
                        around.member, lessor, 1 << 20, Runnable::run, pool, TestClock.STOPPED);
        assertThat(own.timeToLive(LEASE, true, _ -> isOnPool)).isCompletedWithValue(true);
        assertThat(own.timeToLive(LEASE, false, _ -> isOnPool)).isCompletedWithValue(false);
    }

    @Test
    void sizeOfTheKeysFollowsTheirChanges() {
        lessor.attach(LEASE, new byte[KEY_BYTES]);
        assertThat(lessor.keysSize(LEASE)).isEqualTo(new Lessor.KeysSize(KEYS, KEYS * KEY_BYTES));
        lessor.detach(LEASE, new byte[KEY_BYTES]);
        assertThat(lessor.keysSize(LEASE).bytes()).isEqualTo((KEYS - 1) * KEY_BYTES);
    }

    @Test
    void streamsCountOnThePool() {
        ByteString all = ByteString.copyFrom(new byte[1]);
        RangeRequest range = RangeRequest.newBuilder().setKey(all).setRangeEnd(all).build();
        for (RangeRequest.Builder counting :
                List.of(
                        range.toBuilder().setCountOnly(true),
                        range.toBuilder().setLimit(1),
                        range.toBuilder().setSortTarget(RangeRequest.SortTarget.MOD))) {
            assertThat(call(KVGrpc.getRangeStreamMethod(), counting).end()).isEqualTo(Status.OK);
        }
        assertThat(sentOnPool).containsExactly(true, true, true);
        assertThat(hasTakenListTurnToPool).isFalse();
        assertThat(listTurns.availablePermits()).isOne();
    }

    @Test
    void streamWhoseCountIsDroppedEndsAsStopped() {
        isPoolStopped = true;
        RangeRequest.Builder count =
                RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8("k")).setCountOnly(true);
        assertThat(call(KVGrpc.getRangeStreamMethod(), count).end().getDescription())
                .isEqualTo(EtcdError.STOPPED.status().getDescription());
    }

    @Test
    void leaderRefusesListsBeyondItsLimitAndEndsDroppedOnes() {
        lessor.promote(1, 0, 0);
        List<Runnable> queued = new ArrayList<>();
        LocalLeases own =
                new LocalLeases(
                        around.member,
                        lessor,
                        1 << 20,
                        Runnable::run,
                        queued::add,
                        TestClock.STOPPED);
        List<CompletionStage<?>> lists = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            lists.add(own.timeToLive(LEASE, true));
        }
        assertThat(queued.size()).isEqualTo(16);
        assertThat(errorOf(lists.getLast())).isEqualTo(EtcdError.TOO_MANY_REQUESTS);
        assertThat(own.timeToLive(LEASE, false)).isCompleted();

        queued.removeLast().run();
        CompletionStage<?> next = own.timeToLive(LEASE, true);
        drop(queued.getLast());
        assertThat(errorOf(next)).isEqualTo(EtcdError.STOPPED);
    }

    private static EtcdError errorOf(CompletionStage<?> stage) {
        return RefusedException.of(stage.toCompletableFuture().exceptionNow()).error();
    }
}
