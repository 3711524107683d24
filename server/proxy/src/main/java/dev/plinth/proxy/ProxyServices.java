package dev.plinth.proxy;

import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.api.etcdserverpb.MemberListRequest;
import dev.plinth.api.etcdserverpb.MemberListResponse;
import dev.plinth.api.etcdserverpb.RangeStreamResponse;
import dev.plinth.api.v3electionpb.ElectionGrpc;
import dev.plinth.api.v3lockpb.LockGrpc;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.memory.MemoryPlan;
import io.grpc.Channel;
import io.grpc.KnownLength;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.Marshaller;
import io.grpc.ServerInterceptors;
import io.grpc.ServerMethodDefinition;
import io.grpc.ServerServiceDefinition;
import io.grpc.ServiceDescriptor;
import io.grpc.stub.ServerCalls;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Builds the gRPC services that the proxy offers in place of a member. It handles keys, watches and
 * lease renewals itself, and relays most other methods unchanged.
 */
final class ProxyServices {
    /** The methods that do not change users or roles. */
    private static final Set<String> READ_ONLY_AUTH_METHODS =
            Set.of("AuthStatus", "Authenticate", "UserGet", "UserList", "RoleGet", "RoleList");

    private final Channel cluster;
    private final KeyNamespace namespace;
    private final ReadOrder readOrder;
    private final ResponseCache cache;
    private final WatchProxy watches;
    private final LeaseRenewalProxy renewals;

    /**
     * @param cluster makes calls in the name of {@link ClientIdentity#current()}
     */
    ProxyServices(
            Channel cluster,
            KeyNamespace namespace,
            ReadOrder readOrder,
            ProxyMetrics metrics,
            MemoryBudget memory,
            TaskScheduler scheduler) {
        this.cluster = cluster;
        this.namespace = namespace;
        this.readOrder = readOrder;
        this.cache = new ResponseCache(metrics, MemoryPlan.ofProcess().heapBytes());
        this.watches = new WatchProxy(cluster, namespace, metrics, memory, scheduler);
        this.renewals = new LeaseRenewalProxy(cluster, scheduler);
    }

    /**
     * Returns the definitions of the services.
     *
     * @param proxies supplies the proxies, which clients get as the member list; null to pass on
     *     the real list
     */
    List<ServerServiceDefinition> definitions(@Nullable Supplier<List<Member>> proxies) {
        return List.of(
                        kv(),
                        watches.bindService(),
                        relayedService(
                                LeaseGrpc.getServiceDescriptor(),
                                renewals.bindService()
                                        .getMethod(
                                                LeaseGrpc.getLeaseKeepAliveMethod()
                                                        .getFullMethodName()),
                                relay(
                                        LeaseGrpc.getLeaseTimeToLiveMethod(),
                                        UnaryOperator.identity(),
                                        namespace::withoutPrefix)),
                        proxies == null
                                ? relayedService(ClusterGrpc.getServiceDescriptor())
                                : relayedService(
                                        ClusterGrpc.getServiceDescriptor(),
                                        memberListMethod(proxies)),
                        auth(),
                        relayedService(MaintenanceGrpc.getServiceDescriptor()),
                        relayedService(ElectionGrpc.getServiceDescriptor()),
                        relayedService(LockGrpc.getServiceDescriptor()))
                .stream()
                .map(service ->
                        ServerInterceptors.intercept(service, new ClientIdentity.Incoming()))
                .toList();
    }

    private ServerServiceDefinition kv() {
        List<ServerMethodDefinition<?, ?>> overrides =
                new ArrayList<>(
                        new KvProxy(cluster, namespace, readOrder, cache)
                                .bindService()
                                .getMethods());
        overrides.add(
                relay(
                        KVGrpc.getRangeStreamMethod(),
                        namespace::withPrefix,
                        response ->
                                RangeStreamResponse.newBuilder()
                                        .setRangeResponse(
                                                namespace.withoutPrefix(
                                                        response.getRangeResponse()))
                                        .build()));
        return relayedService(
                KVGrpc.getServiceDescriptor(),
                overrides.toArray(ServerMethodDefinition<?, ?>[]::new));
    }

    /**
     * The service for users and roles. All of its methods but those in {@link
     * #READ_ONLY_AUTH_METHODS} may change what users can see, so they clear the cache.
     */
    private ServerServiceDefinition auth() {
        return relayedService(
                AuthGrpc.getServiceDescriptor(),
                AuthGrpc.getServiceDescriptor().getMethods().stream()
                        .filter(method ->
                                !READ_ONLY_AUTH_METHODS.contains(
                                        String.valueOf(method.getBareMethodName())))
                        .map(method ->
                                relay(
                                        withRawMessages(method),
                                        UnaryOperator.identity(),
                                        response -> {
                                            cache.clear();
                                            return response;
                                        }))
                        .toArray(ServerMethodDefinition<?, ?>[]::new));
    }

    private static ServerMethodDefinition<?, ?> memberListMethod(Supplier<List<Member>> proxies) {
        return ServerMethodDefinition.create(
                ClusterGrpc.getMemberListMethod(),
                ServerCalls.<MemberListRequest, MemberListResponse>asyncUnaryCall((_, client) -> {
                    client.onNext(
                            MemberListResponse.newBuilder().addAllMembers(proxies.get()).build());
                    client.onCompleted();
                }));
    }

    /**
     * Defines a service that relays all its methods to the cluster unchanged, except for those in
     * {@code overrides}. If two overrides have the same name, the later one counts.
     */
    private ServerServiceDefinition relayedService(
            ServiceDescriptor service, ServerMethodDefinition<?, ?>... overrides) {
        ServerServiceDefinition.Builder builder =
                ServerServiceDefinition.builder(service.getName());
        Map<String, ServerMethodDefinition<?, ?>> methods = new HashMap<>();
        for (MethodDescriptor<?, ?> method : service.getMethods()) {
            methods.put(
                    method.getFullMethodName(),
                    relay(
                            withRawMessages(method),
                            UnaryOperator.identity(),
                            UnaryOperator.identity()));
        }
        for (ServerMethodDefinition<?, ?> method : overrides) {
            methods.put(method.getMethodDescriptor().getFullMethodName(), method);
        }
        methods.values().forEach(builder::addMethod);
        return builder.build();
    }

    private <Q, A> ServerMethodDefinition<Q, A> relay(
            MethodDescriptor<Q, A> method,
            UnaryOperator<Q> mapRequest,
            UnaryOperator<A> mapResponse) {
        return ServerMethodDefinition.create(
                method, new Relay<>(cluster, method, mapRequest, mapResponse));
    }

    private static MethodDescriptor<byte[], byte[]> withRawMessages(MethodDescriptor<?, ?> method) {
        return method.toBuilder(RawMarshaller.INSTANCE, RawMarshaller.INSTANCE).build();
    }

    /** Passes messages on without decoding them. */
    private enum RawMarshaller implements Marshaller<byte[]> {
        INSTANCE;

        @Override
        public InputStream stream(byte[] message) {
            return new ByteArrayInputStream(message);
        }

        @Override
        public byte[] parse(InputStream stream) {
            try {
                if (!(stream instanceof KnownLength)) {
                    return stream.readAllBytes();
                }
                // Without the length, the bytes would be on the heap twice.
                byte[] message = new byte[stream.available()];
                new DataInputStream(stream).readFully(message);
                return message;
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }
}
