package dev.plinth.server.clients.api;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.AuthEnableRequest;
import dev.plinth.api.etcdserverpb.AuthRoleAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserGrantRoleRequest;
import dev.plinth.api.etcdserverpb.AuthenticateResponse;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.InternalAuthenticateRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.StoreOptions;
import dev.plinth.mvcc.WriteView;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.lease.LeaseTimeToLive;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.lease.LessorOptions;
import dev.plinth.pagestore.Database;
import dev.plinth.server.clients.activity.CallObservers;
import dev.plinth.server.clients.api.shared.LeaderMonitor;
import dev.plinth.server.clients.api.shared.SpaceCheck;
import dev.plinth.server.clients.api.watch.WatchHandler;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.StoreMemory;
import dev.plinth.server.clients.call.Callers;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.call.Measurements;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.clients.call.OtherStores;
import dev.plinth.server.clients.call.SlowCalls;
import dev.plinth.server.clients.context.ClusterActions;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.context.ServiceLimits;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.memory.StoreQuotas;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.member.LeaseCalls;
import dev.plinth.server.replication.member.Proposal;
import dev.plinth.server.replication.proposals.WaitRegistry;
import dev.plinth.server.replication.versions.Downgrades;
import dev.plinth.server.replication.versions.Upgrades;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.apply.Applier;
import dev.plinth.server.state.apply.ApplyRecorder;
import dev.plinth.server.state.apply.BackendQuota;
import dev.plinth.server.state.apply.NamespaceCheck;
import dev.plinth.server.state.apply.TxnExecutor;
import dev.plinth.server.state.auth.AuthApplier;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.Passwords;
import dev.plinth.server.state.auth.SimpleTokens;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import dev.plinth.server.threads.CallThreads;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import io.grpc.MethodDescriptor;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.Semaphore;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * What services need to run in a test: an empty store, and a member without a log. The membership
 * cannot change.
 */
@SuppressWarnings("NullAway") // the tests do not use what is missing
public final class ServiceSurroundings implements AutoCloseable {
    private static final int MAP_BYTES = 1 << 20;

    public final FakeMember member = new FakeMember();
    public final Metrics metrics = new Metrics();
    public final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();

    /** The clock for measurements. */
    public LongSupplier clock = System::nanoTime;

    /** The clock for the age of calls. */
    public LongSupplier callClock = System::nanoTime;

    public final Path file;
    final StoreQuotas quotas = new StoreQuotas();
    public final Backend backend;
    public final KeyValueStore store;
    public ServiceContext context;
    public final Callers callers;
    private final AuthApplier users;
    private @Nullable MethodTable methods;

    /**
     * @param folder for the store's file
     * @param threads runs everything that may take long
     */
    public ServiceSurroundings(Path folder, MemoryBudget memory, Executor threads) {
        this(folder, memory, threads, ServiceLimits.DEFAULT);
    }

    public ServiceSurroundings(
            Path folder, MemoryBudget memory, Executor threads, ServiceLimits limits) {
        file = folder.resolve("db");
        backend =
                Backend.open(
                        Database.openWithChecksums(
                                new LinuxDisk(),
                                file,
                                Backend.databaseOptions()
                                        .withInitialMapBytes(MAP_BYTES)
                                        .withPopulate(false)),
                        BackendOptions.DEFAULT);
        store =
                KeyValueStore.open(
                        backend,
                        Lessor.recover(backend, LessorOptions.DEFAULT),
                        StoreOptions.DEFAULT);
        SecureRandom random = new SecureRandom();
        Passwords passwords = new Passwords(4, random, Runnable::run);
        AuthStore auth =
                new AuthStore(
                        backend,
                        new SimpleTokens(Long.MAX_VALUE, TestClock.STOPPED, random),
                        passwords);
        users = new AuthApplier(auth, () -> true);
        MemberState state =
                new MemberState(
                        member,
                        store,
                        () -> backend,
                        new AlarmStore(backend),
                        auth,
                        new BackendQuota(-1, () -> 0),
                        StoreMemory.unbounded(store, quotas),
                        ClientPolicy.UNLIMITED,
                        /* servesAsLearner= */ false,
                        new OtherStores());
        callers = new Callers(state, 1, threads, QuietLog.create());
        context =
                new ServiceContext(
                        state,
                        new ClusterActions(
                                null,
                                new EndlessLeases(),
                                new Downgrades(member, null),
                                new Upgrades(member, _ -> null, Runnable::run, null)),
                        new CallThreads(
                                threads, threads, new Semaphore(1), threads, threads, timer),
                        limits,
                        memory,
                        new Measurements(
                                TestClock.ofNanos(() -> clock.getAsLong()),
                                metrics,
                                new ApplyRecorder(
                                        metrics,
                                        new SystemClock(),
                                        Long.MAX_VALUE,
                                        QuietLog.create()),
                                new SlowCalls(
                                        TestClock.ofNanos(() -> callClock.getAsLong()),
                                        Long.MAX_VALUE,
                                        new Metrics(),
                                        QuietLog.create()),
                                new CallObservers(
                                        call -> Callers.userOf(auth, call), QuietLog.create()),
                                QuietLog.create()),
                        passwords,
                        new Random(1));
    }

    private static final class EndlessLeases implements LeaseCalls {
        @Override
        public CompletionStage<Long> renew(long id) {
            return CompletableFuture.completedStage(10L);
        }

        @Override
        public CompletionStage<LeaseTimeToLive> timeToLive(long id, boolean withKeys) {
            throw new UnsupportedOperationException();
        }
    }

    /** Refuses writes if the database may not grow to this size. */
    public SpaceCheck space(BackendQuota quota) {
        return new SpaceCheck(quota, context.state().alarms(), member, QuietLog.create());
    }

    /** Puts a value of zeros in a revision of its own. */
    public void put(byte[] key, int valueBytes) {
        try (WriteView write = store.write()) {
            write.put(key, new byte[valueBytes], 0);
            write.end();
        }
    }

    public WatchHandler newWatchHandler() {
        return new WatchHandler(context, new LeaderMonitor(member, QuietLog.create()), callers);
    }

    /** Runs the watch hub and the tasks that wait for a thread, until neither has work left. */
    public void serveWatches(Queue<Runnable> pool) {
        while (store.watchHub().doWork(0) > 0 || !pool.isEmpty()) {
            while (!pool.isEmpty()) {
                pool.remove().run();
            }
        }
    }

    public TxnExecutor newTxnExecutor() {
        return new TxnExecutor(
                store.lessor(),
                new NamespaceCheck(store.quotas()),
                context.measurements().recorder().operations());
    }

    /** A transaction that only asks whether all keys of an interval are older than a revision. */
    public static TxnRequest allOlderThan(ByteString from, ByteString end, long revision) {
        Compare.Builder older =
                Compare.newBuilder()
                        .setKey(from)
                        .setRangeEnd(end)
                        .setTarget(Compare.CompareTarget.MOD)
                        .setResult(Compare.CompareResult.LESS)
                        .setModRevision(revision);
        return TxnRequest.newBuilder().addCompare(older).build();
    }

    /** Starts a call to the services, and sends its first request. */
    public FakeCall start(FakeCall call, byte[] request) {
        call.start(handler(call.method()), request);
        return call;
    }

    public Call.Handler handler(MethodDescriptor<?, ?> method) {
        if (methods == null) {
            methods =
                    new MethodTable(
                            new Services(context, false).methods(_ -> Meter.NONE),
                            _ -> Meter.NONE,
                            Integer.MAX_VALUE);
        }
        return methods.find(method).handler();
    }

    /** Replaces the unlimited policy. Do this before the first call or handler. */
    public void usePolicy(ClientPolicy policy) {
        MemberState old = context.state();
        MemberState state =
                new MemberState(
                        member,
                        store,
                        old.backend(),
                        old.alarms(),
                        old.auth(),
                        old.quota(),
                        old.memory(),
                        policy,
                        old.servesAsLearner(),
                        old.otherStores());
        context =
                new ServiceContext(
                        state,
                        context.cluster(),
                        context.threads(),
                        context.limits(),
                        context.memory(),
                        context.measurements(),
                        context.passwords(),
                        context.random());
    }

    /** Applies a proposal that does not concern the cluster. */
    public void applyEntry(Proposal proposal) {
        WaitRegistry waiters = new WaitRegistry();
        waiters.register(proposal, 0, 1);
        var state = context.state();
        var measurements = context.measurements();
        var auth = new AuthApplier(state.auth(), () -> true);
        Applier applier =
                new Applier(
                        new Applier.State(store, state.alarms(), auth, null, null, () -> 0),
                        new BackendQuota(-1, () -> 0),
                        waiters,
                        () -> {},
                        measurements.clock(),
                        measurements.recorder());
        backend.beginEntry(backend.consistentIndex() + 1, 1);
        try {
            applier.apply(proposal.entry(), 0, proposal.entryLength(), true);
        } finally {
            backend.endEntry();
        }
    }

    public FakeCall call(MethodDescriptor<?, ?> method, Headers headers, MessageLite request) {
        return start(new FakeCall(method, headers), request.toByteArray());
    }

    /** Turns authentication on, with the user root. */
    public void enableAuth() {
        addUser("root", "root");
        apply(InternalRaftRequest.AUTH_ENABLE_FIELD_NUMBER, AuthEnableRequest.getDefaultInstance());
    }

    /** Adds a user with a new role. */
    public void addUser(String name, String role) {
        apply(
                InternalRaftRequest.AUTH_USER_ADD_FIELD_NUMBER,
                AuthUserAddRequest.newBuilder().setName(name).setPassword("secret").build());
        apply(
                InternalRaftRequest.AUTH_ROLE_ADD_FIELD_NUMBER,
                AuthRoleAddRequest.newBuilder().setName(role).build());
        apply(
                InternalRaftRequest.AUTH_USER_GRANT_ROLE_FIELD_NUMBER,
                AuthUserGrantRoleRequest.newBuilder().setUser(name).setRole(role).build());
    }

    /** Headers with a token that is newer than what the member says that it has applied. */
    public Headers headersOf(String user) {
        MessageLite response =
                apply(
                        InternalRaftRequest.AUTHENTICATE_FIELD_NUMBER,
                        InternalAuthenticateRequest.newBuilder()
                                .setName(user)
                                .setSimpleToken("letters")
                                .build());
        return Headers.of(List.of("token", ((AuthenticateResponse) response).getToken()));
    }

    /** Applies root's request to change users or roles. */
    public MessageLite apply(int field, MessageLite request) {
        backend.beginEntry(backend.consistentIndex() + 1, 1);
        try {
            return users.apply(
                    field, request.toByteString(), users.store().root(), member.appliedIndex() + 1);
        } catch (RefusedException | InvalidProtocolBufferException e) {
            throw new AssertionError(e);
        } finally {
            backend.endEntry();
        }
    }

    @Override
    public void close() {
        timer.shutdownNow();
        store.close();
        backend.close();
    }
}
