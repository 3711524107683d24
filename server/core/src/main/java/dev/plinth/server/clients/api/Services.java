package dev.plinth.server.clients.api;

import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import com.google.protobuf.StringValue;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.server.clients.call.CallGuard;
import dev.plinth.server.clients.call.Callers;
import dev.plinth.server.clients.call.ServerStreamHandler;
import dev.plinth.server.clients.call.UnaryHandler;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.encoding.EncodedRequest;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.encoding.ReceivedMessage;
import dev.plinth.server.clients.encoding.RequestMarshaller;
import dev.plinth.server.clients.encoding.ResponseMarshaller;
import dev.plinth.server.shared.observe.Counter;
import dev.plinth.server.shared.observe.Log;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptors;
import io.grpc.ServerServiceDefinition;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * All services of the client port, for one member.
 *
 * <p>Created once. {@link #definitions} returns the same services for sockets or for the in-process
 * transport.
 */
public final class Services {
    /**
     * Methods that run on a socket's event loop. They never block, and are short until they pass
     * their work to another thread.
     */
    private static final Set<String> ON_EVENT_LOOP =
            Set.of(
                    KVGrpc.getRangeMethod().getFullMethodName(),
                    KVGrpc.getPutMethod().getFullMethodName(),
                    KVGrpc.getDeleteRangeMethod().getFullMethodName(),
                    KVGrpc.getTxnMethod().getFullMethodName(),
                    LeaseGrpc.getLeaseKeepAliveMethod().getFullMethodName(),
                    WatchGrpc.getWatchMethod().getFullMethodName());

    /**
     * These read or write the whole database without a pause. A snapshot is not among them, because
     * it mostly waits for its receiver.
     */
    private static final Set<String> COMPUTING =
            Set.of(
                    MaintenanceGrpc.getDefragmentMethod().getFullMethodName(),
                    MaintenanceGrpc.getHashMethod().getFullMethodName(),
                    MaintenanceGrpc.getHashKVMethod().getFullMethodName());

    private final ServiceContext context;
    private final CallGuard guard;
    private final KvService kv;
    private final LeaseService lease;
    private final ClusterService cluster;
    private final MaintenanceService maintenance;
    private final AuthService auth;
    private final Map<MethodDescriptor<StringValue, StringValue>, UnaryHandler.Method<StringValue>>
            insightCalls;
    private final Callers callers;
    private final LeaderWatch leaderWatch;
    private final int messageBytesMax;
    private final List<ServerServiceDefinition> own;
    private final ServingState serving;

    /**
     * Creates the services, and starts monitoring streams that require a leader.
     *
     * @param stopsOnDefrag whether gRPC's health service reports "not serving" during a
     *     defragmentation
     */
    public Services(ServiceContext context, boolean stopsOnDefrag) {
        this(context, stopsOnDefrag, Map.of());
    }

    /** The same for a member whose extensions serve these {@link InsightCalls}. */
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
        Callers identities =
                new Callers(
                        context.state(),
                        context.limits().requestTimeoutNanos(),
                        context.threads().background(),
                        log);
        this.callers = identities;
        this.kv = new KvService(context, proposer, space, identities);
        this.lease = new LeaseService(context, proposer, space, identities);
        this.cluster = new ClusterService(context.state(), context.cluster().members(), identities);
        this.serving = new ServingState(stopsOnDefrag);
        this.maintenance = new MaintenanceService(context, proposer, identities, serving);
        this.auth = new AuthService(context.state(), context.passwords(), proposer, identities);
        this.insightCalls = insightCalls;
        this.leaderWatch = new LeaderWatch(context.state().member(), log);
        this.messageBytesMax = context.limits().messageBytesMax();
        this.own = bind();
        leaderWatch.start(context.threads().timer(), context.limits().electionTimeoutNanos());
        var _ =
                context.threads()
                        .timer()
                        .scheduleWithFixedDelay(
                                () -> serving.look(context.state().member()),
                                1,
                                1,
                                TimeUnit.SECONDS);
    }

    static boolean runsOnEventLoop(String fullMethodName) {
        return ON_EVENT_LOOP.contains(fullMethodName);
    }

    /** Whether a method may compute for a long time. */
    static boolean computesForLong(String fullMethodName) {
        return COMPUTING.contains(fullMethodName);
    }

    /** The services for sockets. These include gRPC's health service, which has no JSON form. */
    public List<ServerServiceDefinition> definitions() {
        return Stream.concat(own.stream(), Stream.of(serving.service())).toList();
    }

    public List<ServerServiceDefinition> inProcessDefinitions() {
        return own;
    }

    /** Adds the checks at the start of every call to other services. */
    public List<ServerServiceDefinition> guarded(List<ServerServiceDefinition> services) {
        return services.stream()
                .map(service -> ServerInterceptors.intercept(service, new GuardInterceptor(guard)))
                .toList();
    }

    private List<ServerServiceDefinition> bind() {
        return List.of(
                new Binder(KVGrpc.SERVICE_NAME)
                        .unary(KVGrpc.getRangeMethod(), RangeRequest::getSerializable, kv::range)
                        .serverStream(
                                KVGrpc.getRangeStreamMethod(),
                                /* allowedOnLearner= */ false,
                                new RangeStream(context))
                        .unary(
                                KVGrpc.getPutMethod(),
                                encoding(InternalRaftRequest.PUT_FIELD_NUMBER, PutRequest.parser()),
                                kv::put)
                        .unary(
                                KVGrpc.getDeleteRangeMethod(),
                                encoding(
                                        InternalRaftRequest.DELETE_RANGE_FIELD_NUMBER,
                                        DeleteRangeRequest.parser()),
                                kv::deleteRange)
                        .unary(
                                KVGrpc.getTxnMethod(),
                                RequestMarshaller.encoding(
                                        InternalRaftRequest.TXN_FIELD_NUMBER,
                                        TxnRequest.parser(),
                                        new EncodedTxnCheck(context.limits().txnOperationsMax()),
                                        messageBytesMax),
                                kv::txn)
                        .unary(KVGrpc.getCompactMethod(), kv::compact)
                        .build(),
                new Binder(WatchGrpc.SERVICE_NAME)
                        .stream(
                                        WatchGrpc.getWatchMethod(),
                                        new WatchHandler(context, guard, leaderWatch, callers))
                                .build(),
                lease(),
                new Binder(ClusterGrpc.SERVICE_NAME)
                        .unary(ClusterGrpc.getMemberListMethod(), cluster::memberList)
                        .unary(ClusterGrpc.getMemberAddMethod(), cluster::memberAdd)
                        .unary(ClusterGrpc.getMemberRemoveMethod(), cluster::memberRemove)
                        .unary(ClusterGrpc.getMemberUpdateMethod(), cluster::memberUpdate)
                        .unary(ClusterGrpc.getMemberPromoteMethod(), cluster::memberPromote)
                        .build(),
                maintenance(),
                auth(),
                insight());
    }

    /** These calls show keys and names. They use the member's own state, so they need no quorum. */
    private ServerServiceDefinition insight() {
        Binder binder = new Binder(InsightCalls.SERVICE);
        insightCalls.forEach((method, handler) ->
                binder.unary(method, CallGuard.ALSO_ON_LEARNER, forRoot(handler)));
        return binder.build();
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

    private ServerServiceDefinition lease() {
        return new Binder(LeaseGrpc.SERVICE_NAME)
                        .unary(LeaseGrpc.getLeaseGrantMethod(), lease::grant)
                        .unary(LeaseGrpc.getLeaseRevokeMethod(), lease::revoke)
                        .stream(
                                LeaseGrpc.getLeaseKeepAliveMethod(),
                                new LeaseKeepAliveStream(context, guard, leaderWatch, callers))
                        .unary(LeaseGrpc.getLeaseTimeToLiveMethod(), lease::timeToLive)
                        .unary(LeaseGrpc.getLeaseLeasesMethod(), lease::leases)
                        .build();
    }

    private ServerServiceDefinition maintenance() {
        return new Binder(MaintenanceGrpc.SERVICE_NAME)
                .unary(MaintenanceGrpc.getAlarmMethod(), maintenance::alarm)
                .unary(
                        MaintenanceGrpc.getStatusMethod(),
                        CallGuard.ALSO_ON_LEARNER,
                        maintenance::status)
                .unary(MaintenanceGrpc.getDefragmentMethod(), maintenance::defragment)
                .unary(MaintenanceGrpc.getHashMethod(), maintenance::hash)
                .unary(MaintenanceGrpc.getHashKVMethod(), maintenance::hashKv)
                .unary(MaintenanceGrpc.getMoveLeaderMethod(), maintenance::moveLeader)
                .unary(MaintenanceGrpc.getDowngradeMethod(), maintenance::downgrade)
                .serverStream(
                        MaintenanceGrpc.getSnapshotMethod(),
                        /* allowedOnLearner= */ true,
                        new SnapshotStream(context.state(), context.measurements()))
                .build();
    }

    private ServerServiceDefinition auth() {
        return new Binder(AuthGrpc.SERVICE_NAME)
                .unary(AuthGrpc.getAuthenticateMethod(), auth::authenticate)
                .unary(AuthGrpc.getUserAddMethod(), auth::addUser)
                .unary(AuthGrpc.getUserChangePasswordMethod(), auth::changePassword)
                .unary(AuthGrpc.getRoleAddMethod(), auth::addRole)
                .unary(
                        AuthGrpc.getAuthEnableMethod(),
                        administration(InternalRaftRequest.AUTH_ENABLE_FIELD_NUMBER))
                .unary(
                        AuthGrpc.getAuthDisableMethod(),
                        administration(InternalRaftRequest.AUTH_DISABLE_FIELD_NUMBER))
                .unary(
                        AuthGrpc.getAuthStatusMethod(),
                        administration(InternalRaftRequest.AUTH_STATUS_FIELD_NUMBER))
                .unary(
                        AuthGrpc.getUserGetMethod(),
                        administration(InternalRaftRequest.AUTH_USER_GET_FIELD_NUMBER))
                .unary(
                        AuthGrpc.getUserListMethod(),
                        administration(InternalRaftRequest.AUTH_USER_LIST_FIELD_NUMBER))
                .unary(
                        AuthGrpc.getUserDeleteMethod(),
                        administration(InternalRaftRequest.AUTH_USER_DELETE_FIELD_NUMBER))
                .unary(
                        AuthGrpc.getUserGrantRoleMethod(),
                        administration(InternalRaftRequest.AUTH_USER_GRANT_ROLE_FIELD_NUMBER))
                .unary(
                        AuthGrpc.getUserRevokeRoleMethod(),
                        administration(InternalRaftRequest.AUTH_USER_REVOKE_ROLE_FIELD_NUMBER))
                .unary(
                        AuthGrpc.getRoleGetMethod(),
                        administration(InternalRaftRequest.AUTH_ROLE_GET_FIELD_NUMBER))
                .unary(
                        AuthGrpc.getRoleListMethod(),
                        administration(InternalRaftRequest.AUTH_ROLE_LIST_FIELD_NUMBER))
                .unary(
                        AuthGrpc.getRoleDeleteMethod(),
                        administration(InternalRaftRequest.AUTH_ROLE_DELETE_FIELD_NUMBER))
                .unary(
                        AuthGrpc.getRoleGrantPermissionMethod(),
                        administration(InternalRaftRequest.AUTH_ROLE_GRANT_PERMISSION_FIELD_NUMBER))
                .unary(
                        AuthGrpc.getRoleRevokePermissionMethod(),
                        administration(
                                InternalRaftRequest.AUTH_ROLE_REVOKE_PERMISSION_FIELD_NUMBER))
                .build();
    }

    /** Adds a method whose request goes through the log unchanged. */
    private <T extends Message> UnaryHandler.Method<T> administration(int field) {
        return (request, call) -> auth.administer(field, request, call);
    }

    @SuppressWarnings("unchecked") // A message's parser returns messages of its type.
    private <T extends Message> RequestMarshaller<T> decoding(MethodDescriptor<T, ?> method) {
        var marshaller = (MethodDescriptor.PrototypeMarshaller<T>) method.getRequestMarshaller();
        T prototype = Objects.requireNonNull(marshaller.getMessagePrototype());
        return RequestMarshaller.decoding(
                (Parser<T>) prototype.getParserForType(), messageBytesMax);
    }

    private <T extends Message> RequestMarshaller<EncodedRequest<T>> encoding(
            int field, Parser<T> parser) {
        return RequestMarshaller.encoding(field, parser, (_, _, _) -> {}, messageBytesMax);
    }

    private final class Binder {
        private final ServerServiceDefinition.Builder service;

        Binder(String name) {
            this.service = ServerServiceDefinition.builder(name);
        }

        <Q extends Message> Binder unary(
                MethodDescriptor<Q, ?> method, UnaryHandler.Method<Q> start) {
            return unary(method, decoding(method), start);
        }

        <Q extends Message> Binder unary(
                MethodDescriptor<Q, ?> method,
                CallGuard.LearnerRule<? super Q> learnerRule,
                UnaryHandler.Method<Q> start) {
            return unary(method, decoding(method), learnerRule, start);
        }

        <Q> Binder unary(
                MethodDescriptor<?, ?> method,
                RequestMarshaller<Q> requests,
                UnaryHandler.Method<Q> start) {
            return unary(method, requests, CallGuard.NOT_ON_LEARNER, start);
        }

        <Q> Binder unary(
                MethodDescriptor<?, ?> method,
                RequestMarshaller<Q> requests,
                CallGuard.LearnerRule<? super Q> learnerRule,
                UnaryHandler.Method<Q> start) {
            service.addMethod(
                    method.toBuilder(requests, ResponseMarshaller.INSTANCE).build(),
                    new UnaryHandler<>(
                            context.state().member(),
                            context.measurements(),
                            context.memory(),
                            guard,
                            learnerRule,
                            start));
            return this;
        }

        <Q extends Message> Binder serverStream(
                MethodDescriptor<Q, ?> method,
                boolean allowedOnLearner,
                ServerStreamHandler.Method<Q> run) {
            service.addMethod(
                    method.toBuilder(decoding(method), ResponseMarshaller.INSTANCE).build(),
                    new ServerStreamHandler<>(
                            guard,
                            allowedOnLearner,
                            callers,
                            context.threads().background(),
                            context.measurements(),
                            run));
            return this;
        }

        <Q extends Message> Binder stream(
                MethodDescriptor<Q, ?> method,
                ServerCallHandler<ReceivedMessage<Q>, EncodedResponse> handler) {
            service.addMethod(
                    method.toBuilder(decoding(method), ResponseMarshaller.INSTANCE).build(),
                    handler);
            return this;
        }

        ServerServiceDefinition build() {
            return service.build();
        }
    }
}
