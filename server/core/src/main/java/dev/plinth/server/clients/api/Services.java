package dev.plinth.server.clients.api;

import com.google.protobuf.Message;
import com.google.protobuf.StringValue;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.server.clients.call.CallGuard;
import dev.plinth.server.clients.call.Callers;
import dev.plinth.server.clients.call.Measurements;
import dev.plinth.server.clients.call.OpenCallCharge;
import dev.plinth.server.clients.call.ServerStreamHandler;
import dev.plinth.server.clients.call.SimpleHandler;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.clients.call.UnaryHandler;
import dev.plinth.server.clients.concurrency.ConcurrencyServices;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.encoding.RequestDecoder;
import dev.plinth.server.clients.fair.RequestKeys;
import dev.plinth.server.clients.local.LocalServices;
import dev.plinth.server.clients.policy.CallQuota;
import dev.plinth.server.observability.Counter;
import dev.plinth.server.observability.Log;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.rpc.ServedMethod;
import io.grpc.MethodDescriptor;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * Creates the gRPC services of one store, and binds each of their methods to a handler and to the
 * threads that run it.
 */
public final class Services {
    private final ServiceContext context;
    private final UnaryCall.Shared shared;
    private final Admission admission;
    private final CallGuard guard;
    private final KvService kv;
    private final LeaseService lease;
    private final ClusterService cluster;
    private final MaintenanceService maintenance;
    private final AuthService auth;
    private final Map<MethodDescriptor<StringValue, StringValue>, UnaryHandler.Method<StringValue>>
            insightCalls;
    private final Callers callers;
    private final LeaderMonitor leaderMonitor;

    /** The methods bound so far. {@link #methods} adds those for health, locks and elections. */
    private final List<ServedMethod> own = new ArrayList<>();

    private final ServingState serving;

    /**
     * Creates the services, and starts monitoring streams that require a leader.
     *
     * @param stopsOnDefrag whether gRPC's health service reports "not serving" during a
     *     defragmentation
     */
    public Services(ServiceContext context, boolean stopsOnDefrag) {
        this(context, stopsOnDefrag, /* insightCalls= */ Map.of());
        var _ = startTimers();
    }

    /**
     * Creates the services of a member whose extensions serve these {@link InsightCalls}. The
     * caller must call {@link #startTimers}.
     */
    public Services(
            ServiceContext context,
            boolean stopsOnDefrag,
            Map<MethodDescriptor<StringValue, StringValue>, UnaryHandler.Method<StringValue>>
                    insightCalls) {
        Log log = context.measurements().log();
        Counter failures =
                context.measurements()
                        .metrics()
                        .counter(
                                "etcd_server_proposals_failed_total",
                                "The total number of failed proposals seen.");
        Proposer proposer =
                new Proposer(
                        context.state().member(),
                        context.limits().requestBytesMax(),
                        context.memory(),
                        _ -> failures.increment());
        SpaceCheck space =
                new SpaceCheck(
                        context.state().quota(),
                        context.state().alarms(),
                        context.state().member(),
                        log);
        this.context = context;
        this.guard = new CallGuard(context.state().member(), context.state().servesAsLearner());
        this.callers =
                new Callers(
                        context.state(),
                        context.limits().requestTimeoutNanos(),
                        context.threads().background(),
                        log);
        this.kv = new KvService(context, proposer, callers);
        this.admission = new Admission(context, guard, space, callers, proposer, kv);
        this.lease = new LeaseService(context, proposer, space, callers);
        this.cluster = new ClusterService(context.state(), context.cluster().members(), callers);
        this.serving = new ServingState(stopsOnDefrag);
        this.maintenance = new MaintenanceService(context, proposer, callers, serving);
        this.auth = new AuthService(context.state(), context.passwords(), proposer, callers);
        this.insightCalls = insightCalls;
        this.leaderMonitor = new LeaderMonitor(context.state().member(), log);
        this.shared =
                new UnaryCall.Shared(
                        context.state().member(),
                        context.measurements().slowCalls(),
                        context.measurements().observers(),
                        context.memory(),
                        context.scheduler());
        bindKeys();
        bindCluster();
        bindAuth();
    }

    /**
     * Serves an extension's server-streaming method, only to the user root. Call this before {@link
     * #methods}.
     */
    public void addStream(
            MethodDescriptor<StringValue, ?> method, ServerStreamHandler.Method<StringValue> run) {
        serverStream(
                method,
                /* allowedOnLearner= */ true,
                (request, caller, sender) -> {
                    context.state().auth().checkAdmin(caller);
                    run.run(request, caller, sender);
                });
    }

    /**
     * Starts the periodic checks of the member's health and its leader, which must run while
     * clients are connected.
     *
     * @return stops them
     */
    public Runnable startTimers() {
        ScheduledExecutorService timer = context.threads().timer();
        Runnable look = () -> serving.look(context.state().member());
        look.run();
        Future<?> health = timer.scheduleWithFixedDelay(look, 1, 1, TimeUnit.SECONDS);
        Future<?> leader = leaderMonitor.start(timer, context.limits().electionTimeoutNanos());
        return () -> {
            health.cancel(false);
            leader.cancel(false);
        };
    }

    /**
     * Returns all methods, including those for health, locks and elections.
     *
     * @param tracing observes the internal calls that locks and elections make
     */
    public List<ServedMethod> methods(Function<MethodDescriptor<?, ?>, Meter> tracing) {
        Log log = context.measurements().log();
        LocalServices local =
                new LocalServices(
                        new MethodTable(own, tracing, context.limits().messageBytesMax()),
                        context.threads().timer());
        List<ServedMethod> all = new ArrayList<>(own);
        all.addAll(serving.methods(context.memory(), log));
        CallQuota quota = context.state().policy().calls();
        for (ServedMethod method :
                new ConcurrencyServices(
                                local, context.threads().background(), context.memory(), quota, log)
                        .methods()) {
            all.add(new ServedMethod(method.descriptor(), guard.before(method.handler())));
        }
        // A keyspace's policy limits its open calls, so each call is charged to that quota.
        if (quota.isBounded()) {
            all.replaceAll(method ->
                    OpenCallCharge.around(
                            method, quota, RequestKeys.exemptOf(method.descriptor())));
        }
        return all;
    }

    /**
     * Binds the methods for keys, watches and leases. Ranges, writes, watches and renewals start on
     * the event loop, and move their long work to other threads by themselves.
     */
    private void bindKeys() {
        keys(KVGrpc.getRangeMethod(), KvCall.Kind.RANGE);
        keys(KVGrpc.getPutMethod(), KvCall.Kind.PUT);
        keys(KVGrpc.getDeleteRangeMethod(), KvCall.Kind.DELETE);
        keys(KVGrpc.getTxnMethod(), KvCall.Kind.TXN);
        serverStream(
                KVGrpc.getRangeStreamMethod(),
                /* allowedOnLearner= */ false,
                new RangeStream(context));
        unary(KVGrpc.getCompactMethod(), kv::compact);
        add(
                WatchGrpc.getWatchMethod(),
                guard.before(new WatchHandler(context, leaderMonitor, callers)));
        add(
                LeaseGrpc.getLeaseKeepAliveMethod(),
                guard.before(new LeaseKeepAliveStream(context, leaderMonitor, callers)));
        unary(LeaseGrpc.getLeaseGrantMethod(), lease::grant);
        unary(LeaseGrpc.getLeaseRevokeMethod(), lease::revoke);
        unary(LeaseGrpc.getLeaseTimeToLiveMethod(), lease::timeToLive);
        unary(LeaseGrpc.getLeaseLeasesMethod(), lease::leases);
    }

    private void bindCluster() {
        unary(ClusterGrpc.getMemberListMethod(), cluster::memberList);
        unary(ClusterGrpc.getMemberAddMethod(), cluster::memberAdd);
        unary(ClusterGrpc.getMemberRemoveMethod(), cluster::memberRemove);
        unary(ClusterGrpc.getMemberUpdateMethod(), cluster::memberUpdate);
        unary(ClusterGrpc.getMemberPromoteMethod(), cluster::memberPromote);
        unary(MaintenanceGrpc.getAlarmMethod(), maintenance::alarm);
        alsoOnLearner(MaintenanceGrpc.getStatusMethod(), maintenance::status);
        computing(MaintenanceGrpc.getDefragmentMethod(), maintenance::defragment);
        computing(MaintenanceGrpc.getHashMethod(), maintenance::hash);
        computing(MaintenanceGrpc.getHashKVMethod(), maintenance::hashKv);
        unary(MaintenanceGrpc.getMoveLeaderMethod(), maintenance::moveLeader);
        unary(MaintenanceGrpc.getDowngradeMethod(), maintenance::downgrade);
        serverStream(
                MaintenanceGrpc.getSnapshotMethod(),
                /* allowedOnLearner= */ true,
                new SnapshotStream(context));
        // These show keys and names, so only root may call them. They use the member's own state,
        // so they need no quorum.
        insightCalls.forEach((method, handler) -> alsoOnLearner(method, forRoot(handler)));
    }

    private <Q> UnaryHandler.Method<Q> forRoot(UnaryHandler.Method<Q> method) {
        return (request, call) ->
                callers.identify(
                        call,
                        caller -> {
                            context.state().auth().checkAdmin(caller);
                            method.start(request, call);
                        });
    }

    private void bindAuth() {
        unary(AuthGrpc.getAuthenticateMethod(), auth::authenticate);
        unary(AuthGrpc.getUserAddMethod(), auth::addUser);
        unary(AuthGrpc.getUserChangePasswordMethod(), auth::changePassword);
        unary(AuthGrpc.getRoleAddMethod(), auth::addRole);
        unary(
                AuthGrpc.getAuthEnableMethod(),
                administration(InternalRaftRequest.AUTH_ENABLE_FIELD_NUMBER));
        unary(
                AuthGrpc.getAuthDisableMethod(),
                administration(InternalRaftRequest.AUTH_DISABLE_FIELD_NUMBER));
        unary(
                AuthGrpc.getAuthStatusMethod(),
                administration(InternalRaftRequest.AUTH_STATUS_FIELD_NUMBER));
        unary(AuthGrpc.getUserGetMethod(), query(InternalRaftRequest.AUTH_USER_GET_FIELD_NUMBER));
        unary(AuthGrpc.getUserListMethod(), query(InternalRaftRequest.AUTH_USER_LIST_FIELD_NUMBER));
        unary(
                AuthGrpc.getUserDeleteMethod(),
                administration(InternalRaftRequest.AUTH_USER_DELETE_FIELD_NUMBER));
        unary(
                AuthGrpc.getUserGrantRoleMethod(),
                administration(InternalRaftRequest.AUTH_USER_GRANT_ROLE_FIELD_NUMBER));
        unary(
                AuthGrpc.getUserRevokeRoleMethod(),
                administration(InternalRaftRequest.AUTH_USER_REVOKE_ROLE_FIELD_NUMBER));
        unary(AuthGrpc.getRoleGetMethod(), query(InternalRaftRequest.AUTH_ROLE_GET_FIELD_NUMBER));
        unary(AuthGrpc.getRoleListMethod(), query(InternalRaftRequest.AUTH_ROLE_LIST_FIELD_NUMBER));
        unary(
                AuthGrpc.getRoleDeleteMethod(),
                administration(InternalRaftRequest.AUTH_ROLE_DELETE_FIELD_NUMBER));
        unary(
                AuthGrpc.getRoleGrantPermissionMethod(),
                administration(InternalRaftRequest.AUTH_ROLE_GRANT_PERMISSION_FIELD_NUMBER));
        unary(
                AuthGrpc.getRoleRevokePermissionMethod(),
                administration(InternalRaftRequest.AUTH_ROLE_REVOKE_PERMISSION_FIELD_NUMBER));
    }

    /**
     * Returns the handler for a method of {@code Auth} whose request goes through the log
     * unchanged.
     */
    private <T extends Message> UnaryHandler.Method<T> administration(int field) {
        return (request, call) -> auth.administer(field, request, call);
    }

    /**
     * Returns a handler like {@link #administration}, for a method that changes nothing and whose
     * response may be large.
     */
    private <T extends Message> UnaryHandler.Method<T> query(int field) {
        return (request, call) -> auth.query(field, request, call);
    }

    private void add(MethodDescriptor<?, ?> method, Call.Handler handler) {
        own.add(new ServedMethod(method, handler));
    }

    private void keys(MethodDescriptor<?, ?> method, KvCall.Kind kind) {
        add(method, call -> new KvCall(call, shared, admission, kind).reader());
    }

    private <Q extends Message> void unary(
            MethodDescriptor<Q, ?> method, UnaryHandler.Method<Q> start) {
        unary(method, /* allowedOnLearner= */ false, context.threads().background(), start);
    }

    private <Q extends Message> void alsoOnLearner(
            MethodDescriptor<Q, ?> method, UnaryHandler.Method<Q> start) {
        unary(method, /* allowedOnLearner= */ true, context.threads().background(), start);
    }

    /**
     * Binds a method that reads or writes the whole database, and so runs on the threads for long
     * computations.
     */
    private <Q extends Message> void computing(
            MethodDescriptor<Q, ?> method, UnaryHandler.Method<Q> start) {
        unary(method, /* allowedOnLearner= */ false, context.threads().computations(), start);
    }

    private <Q extends Message> void unary(
            MethodDescriptor<Q, ?> method,
            boolean allowedOnLearner,
            Executor executor,
            UnaryHandler.Method<Q> start) {
        add(
                method,
                new UnaryHandler<>(
                        shared,
                        guard,
                        allowedOnLearner,
                        executor,
                        RequestDecoder.of(method),
                        start));
    }

    private <Q extends Message> void serverStream(
            MethodDescriptor<Q, ?> method,
            boolean allowedOnLearner,
            ServerStreamHandler.Method<Q> run) {
        Measurements measurements = context.measurements();
        add(
                method,
                new SimpleHandler<>(
                        context.memory(),
                        measurements.log(),
                        context.threads().background(),
                        RequestDecoder.of(method),
                        new ServerStreamHandler<>(
                                guard, allowedOnLearner, callers, measurements, run)));
    }
}
