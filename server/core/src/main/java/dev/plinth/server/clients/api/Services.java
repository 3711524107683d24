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
import dev.plinth.server.clients.api.kv.Admission;
import dev.plinth.server.clients.api.kv.KvCall;
import dev.plinth.server.clients.api.kv.KvService;
import dev.plinth.server.clients.api.kv.RangeStream;
import dev.plinth.server.clients.api.lease.LeaseKeepAliveStream;
import dev.plinth.server.clients.api.lease.LeaseService;
import dev.plinth.server.clients.api.maintenance.HealthService;
import dev.plinth.server.clients.api.maintenance.MaintenanceService;
import dev.plinth.server.clients.api.maintenance.SnapshotStream;
import dev.plinth.server.clients.api.shared.LeaderMonitor;
import dev.plinth.server.clients.api.shared.Proposer;
import dev.plinth.server.clients.api.shared.SpaceCheck;
import dev.plinth.server.clients.api.watch.WatchHandler;
import dev.plinth.server.clients.call.CallGuard;
import dev.plinth.server.clients.call.Callers;
import dev.plinth.server.clients.call.ExemptRequests;
import dev.plinth.server.clients.call.LoginRequirement;
import dev.plinth.server.clients.call.MainStoreCalls;
import dev.plinth.server.clients.call.Measurements;
import dev.plinth.server.clients.call.OpenCallCharge;
import dev.plinth.server.clients.call.ServerStreamHandler;
import dev.plinth.server.clients.call.SimpleHandler;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.clients.call.UnaryHandler;
import dev.plinth.server.clients.concurrency.ConcurrencyServices;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.encoding.RequestDecoder;
import dev.plinth.server.clients.fair.RateLimitMatcher;
import dev.plinth.server.clients.local.LocalServices;
import dev.plinth.server.clients.policy.CallQuota;
import dev.plinth.server.clients.policy.LargeCallQuota;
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
 * threads that run it. It also starts the services' periodic checks of the member's health and its
 * leader.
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
    private final List<ServedMethod> boundMethods = new ArrayList<>();

    private final HealthService serving;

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
     * Creates the services. The caller must call {@link #startTimers}.
     *
     * @param insightCalls the extensions' handlers for {@link InsightCalls}, the diagnostic methods
     *     behind commands such as {@code plinth ctl top}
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
        this.serving = new HealthService(stopsOnDefrag);
        this.maintenance = new MaintenanceService(context, proposer, callers, serving);
        this.auth =
                new AuthService(
                        context.state(),
                        context.passwords(),
                        context.measurements().clock(),
                        proposer,
                        callers);
        this.insightCalls = insightCalls;
        this.leaderMonitor = new LeaderMonitor(context.state().member(), log);
        this.shared =
                new UnaryCall.Shared(
                        context.state().member(),
                        context.measurements().slowCalls(),
                        context.measurements().observers(),
                        context.memory(),
                        context.scheduler());
        bindKvWatchAndLease();
        bindClusterAndMaintenance();
        bindAuth();
    }

    /**
     * Serves an extension's server-streaming method, only to the user root. Call this before {@link
     * #methods}.
     */
    public void addStream(
            MethodDescriptor<StringValue, ?> method,
            ServerStreamHandler.Method<StringValue> handler) {
        bindServerStream(
                method,
                /* allowedOnLearner= */ true,
                (request, caller, sender) -> {
                    context.state().auth().checkAdmin(caller);
                    handler.run(request, caller, sender);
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
        Runnable checkDamage = () -> serving.checkDamage(context.state().member());
        checkDamage.run();
        Future<?> health = timer.scheduleWithFixedDelay(checkDamage, 1, 1, TimeUnit.SECONDS);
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
                        new MethodTable(boundMethods, tracing, context.limits().messageBytesMax()),
                        context.threads().timer());
        List<ServedMethod> all = new ArrayList<>(boundMethods);
        all.addAll(serving.methods(context.memory(), log));
        CallQuota storeQuota = context.state().policy().callQuota();
        CallQuota quota =
                storeQuota.isBounded() ? storeQuota : new LargeCallQuota(context.memory());
        for (ServedMethod method :
                new ConcurrencyServices(
                                local, context.threads().background(), context.memory(), quota, log)
                        .methods()) {
            all.add(new ServedMethod(method.descriptor(), guard.wrap(method.handler())));
        }
        all.replaceAll(method -> LoginRequirement.wrap(method, callers));
        all.replaceAll(method -> {
            ExemptRequests exempt = RateLimitMatcher.exemptRequestsOf(method.descriptor());
            // A keyspace's policy has a quota for open calls. The main store charges its budget.
            return storeQuota.isBounded()
                    ? OpenCallCharge.wrap(method, quota, callers, exempt)
                    : MainStoreCalls.wrap(method, context.memory(), callers, exempt);
        });
        return all;
    }

    /**
     * Binds the methods for keys, watches and leases. Ranges, writes, watches and renewals start on
     * the event loop, and move their long work to other threads by themselves.
     */
    private void bindKvWatchAndLease() {
        bindKv(KVGrpc.getRangeMethod(), KvCall.Kind.RANGE);
        bindKv(KVGrpc.getPutMethod(), KvCall.Kind.PUT);
        bindKv(KVGrpc.getDeleteRangeMethod(), KvCall.Kind.DELETE);
        bindKv(KVGrpc.getTxnMethod(), KvCall.Kind.TXN);
        bindServerStream(
                KVGrpc.getRangeStreamMethod(),
                /* allowedOnLearner= */ false,
                new RangeStream(context));
        bindUnary(KVGrpc.getCompactMethod(), kv::compact);
        add(
                WatchGrpc.getWatchMethod(),
                guard.wrap(new WatchHandler(context, leaderMonitor, callers)));
        add(
                LeaseGrpc.getLeaseKeepAliveMethod(),
                guard.wrap(new LeaseKeepAliveStream(context, leaderMonitor, callers)));
        bindUnary(LeaseGrpc.getLeaseGrantMethod(), lease::grant);
        bindUnary(LeaseGrpc.getLeaseRevokeMethod(), lease::revoke);
        bindUnary(LeaseGrpc.getLeaseTimeToLiveMethod(), lease::timeToLive);
        bindUnary(LeaseGrpc.getLeaseLeasesMethod(), lease::leases);
    }

    private void bindClusterAndMaintenance() {
        bindUnary(ClusterGrpc.getMemberListMethod(), cluster::memberList);
        bindUnary(ClusterGrpc.getMemberAddMethod(), cluster::memberAdd);
        bindUnary(ClusterGrpc.getMemberRemoveMethod(), cluster::memberRemove);
        bindUnary(ClusterGrpc.getMemberUpdateMethod(), cluster::memberUpdate);
        bindUnary(ClusterGrpc.getMemberPromoteMethod(), cluster::memberPromote);
        bindUnary(MaintenanceGrpc.getAlarmMethod(), maintenance::alarm);
        bindAllowedOnLearner(MaintenanceGrpc.getStatusMethod(), maintenance::status);
        bindLongComputation(MaintenanceGrpc.getDefragmentMethod(), maintenance::defragment);
        bindLongComputation(MaintenanceGrpc.getHashMethod(), maintenance::hash);
        bindLongComputation(MaintenanceGrpc.getHashKVMethod(), maintenance::hashKv);
        bindUnary(MaintenanceGrpc.getMoveLeaderMethod(), maintenance::moveLeader);
        bindUnary(MaintenanceGrpc.getDowngradeMethod(), maintenance::downgrade);
        bindServerStream(
                MaintenanceGrpc.getSnapshotMethod(),
                /* allowedOnLearner= */ true,
                new SnapshotStream(context));
        // These show keys and names, so only root may call them. They use the member's own state,
        // so they need no quorum.
        insightCalls.forEach((method, handler) -> bindAllowedOnLearner(method, rootOnly(handler)));
    }

    private <Q> UnaryHandler.Method<Q> rootOnly(UnaryHandler.Method<Q> method) {
        return (request, call) ->
                callers.identify(
                        call,
                        caller -> {
                            context.state().auth().checkAdmin(caller);
                            method.start(request, call);
                        });
    }

    private void bindAuth() {
        bindUnary(AuthGrpc.getAuthenticateMethod(), auth::authenticate);
        bindUnary(AuthGrpc.getUserAddMethod(), auth::addUser);
        bindUnary(AuthGrpc.getUserChangePasswordMethod(), auth::changePassword);
        bindUnary(AuthGrpc.getRoleAddMethod(), auth::addRole);
        bindUnary(
                AuthGrpc.getAuthEnableMethod(),
                authChangeHandler(InternalRaftRequest.AUTH_ENABLE_FIELD_NUMBER));
        bindUnary(
                AuthGrpc.getAuthDisableMethod(),
                authChangeHandler(InternalRaftRequest.AUTH_DISABLE_FIELD_NUMBER));
        bindUnary(
                AuthGrpc.getAuthStatusMethod(),
                authChangeHandler(InternalRaftRequest.AUTH_STATUS_FIELD_NUMBER));
        bindUnary(
                AuthGrpc.getUserGetMethod(),
                authQueryHandler(InternalRaftRequest.AUTH_USER_GET_FIELD_NUMBER));
        bindUnary(
                AuthGrpc.getUserListMethod(),
                authQueryHandler(InternalRaftRequest.AUTH_USER_LIST_FIELD_NUMBER));
        bindUnary(
                AuthGrpc.getUserDeleteMethod(),
                authChangeHandler(InternalRaftRequest.AUTH_USER_DELETE_FIELD_NUMBER));
        bindUnary(
                AuthGrpc.getUserGrantRoleMethod(),
                authChangeHandler(InternalRaftRequest.AUTH_USER_GRANT_ROLE_FIELD_NUMBER));
        bindUnary(
                AuthGrpc.getUserRevokeRoleMethod(),
                authChangeHandler(InternalRaftRequest.AUTH_USER_REVOKE_ROLE_FIELD_NUMBER));
        bindUnary(
                AuthGrpc.getRoleGetMethod(),
                authQueryHandler(InternalRaftRequest.AUTH_ROLE_GET_FIELD_NUMBER));
        bindUnary(
                AuthGrpc.getRoleListMethod(),
                authQueryHandler(InternalRaftRequest.AUTH_ROLE_LIST_FIELD_NUMBER));
        bindUnary(
                AuthGrpc.getRoleDeleteMethod(),
                authChangeHandler(InternalRaftRequest.AUTH_ROLE_DELETE_FIELD_NUMBER));
        bindUnary(
                AuthGrpc.getRoleGrantPermissionMethod(),
                authChangeHandler(InternalRaftRequest.AUTH_ROLE_GRANT_PERMISSION_FIELD_NUMBER));
        bindUnary(
                AuthGrpc.getRoleRevokePermissionMethod(),
                authChangeHandler(InternalRaftRequest.AUTH_ROLE_REVOKE_PERMISSION_FIELD_NUMBER));
    }

    /**
     * Returns the handler for a method of {@code Auth} whose request goes through the log
     * unchanged.
     */
    private <T extends Message> UnaryHandler.Method<T> authChangeHandler(int field) {
        return (request, call) -> auth.proposeChange(field, request, call);
    }

    /**
     * Returns a handler like {@link #authChangeHandler}, for a method that changes nothing and
     * whose response may be large.
     */
    private <T extends Message> UnaryHandler.Method<T> authQueryHandler(int field) {
        return (request, call) -> auth.proposeQuery(field, request, call);
    }

    private void add(MethodDescriptor<?, ?> method, Call.Handler handler) {
        boundMethods.add(new ServedMethod(method, handler));
    }

    private void bindKv(MethodDescriptor<?, ?> method, KvCall.Kind kind) {
        add(method, call -> KvCall.start(call, shared, admission, kind));
    }

    private <Q extends Message> void bindUnary(
            MethodDescriptor<Q, ?> method, UnaryHandler.Method<Q> start) {
        bindUnary(method, /* allowedOnLearner= */ false, context.threads().background(), start);
    }

    private <Q extends Message> void bindAllowedOnLearner(
            MethodDescriptor<Q, ?> method, UnaryHandler.Method<Q> start) {
        bindUnary(method, /* allowedOnLearner= */ true, context.threads().background(), start);
    }

    /**
     * Binds a method that reads or writes the whole database, and so runs on the threads for long
     * computations.
     */
    private <Q extends Message> void bindLongComputation(
            MethodDescriptor<Q, ?> method, UnaryHandler.Method<Q> start) {
        bindUnary(method, /* allowedOnLearner= */ false, context.threads().computations(), start);
    }

    private <Q extends Message> void bindUnary(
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

    private <Q extends Message> void bindServerStream(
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
