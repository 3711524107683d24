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
import io.grpc.Channel;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.Marshaller;
import io.grpc.ServerInterceptors;
import io.grpc.ServerMethodDefinition;
import io.grpc.ServerServiceDefinition;
import io.grpc.ServiceDescriptor;
import io.grpc.stub.ServerCalls;
import java.io.ByteArrayInputStream;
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
    private static final Set<String> READING_AUTH =
            Set.of("AuthStatus", "Authenticate", "UserGet", "UserList", "RoleGet", "RoleList");

    private final Channel cluster;
    private final KeyNamespace keys;
    private final ReadOrder order;
    private final ResponseCache cache;
    private final WatchProxy watches;
    private final RenewalProxy renewals;

    /**
     * @param cluster makes calls in the name of {@link ClientIdentity#current()}
     */
    ProxyServices(
            Channel cluster,
            KeyNamespace keys,
            ReadOrder order,
            ProxyMetrics metrics,
            TaskScheduler scheduler) {
        this.cluster = cluster;
        this.keys = keys;
        this.order = order;
        this.cache = new ResponseCache(metrics);
        this.watches = new WatchProxy(cluster, keys, metrics, scheduler);
        this.renewals = new RenewalProxy(cluster, scheduler);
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
                        service(
                                LeaseGrpc.getServiceDescriptor(),
                                renewals.bindService()
                                        .getMethod(
                                                LeaseGrpc.getLeaseKeepAliveMethod()
                                                        .getFullMethodName()),
                                relay(
                                        LeaseGrpc.getLeaseTimeToLiveMethod(),
                                        UnaryOperator.identity(),
                                        keys::out)),
                        proxies == null
                                ? service(ClusterGrpc.getServiceDescriptor())
                                : service(ClusterGrpc.getServiceDescriptor(), members(proxies)),
                        auth(),
                        service(MaintenanceGrpc.getServiceDescriptor()),
                        service(ElectionGrpc.getServiceDescriptor()),
                        service(LockGrpc.getServiceDescriptor()))
                .stream()
                .map(service ->
                        ServerInterceptors.intercept(service, new ClientIdentity.Incoming()))
                .toList();
    }

    private ServerServiceDefinition kv() {
        List<ServerMethodDefinition<?, ?>> own =
                new ArrayList<>(
                        new KvProxy(cluster, keys, order, cache).bindService().getMethods());
        own.add(
                relay(
                        KVGrpc.getRangeStreamMethod(),
                        keys::in,
                        response ->
                                RangeStreamResponse.newBuilder()
                                        .setRangeResponse(keys.out(response.getRangeResponse()))
                                        .build()));
        return service(
                KVGrpc.getServiceDescriptor(), own.toArray(ServerMethodDefinition<?, ?>[]::new));
    }

    /**
     * The service for users and roles. All of its methods but those in {@link #READING_AUTH} may
     * change what users can see, so they clear the cache.
     */
    private ServerServiceDefinition auth() {
        return service(
                AuthGrpc.getServiceDescriptor(),
                AuthGrpc.getServiceDescriptor().getMethods().stream()
                        .filter(method ->
                                !READING_AUTH.contains(String.valueOf(method.getBareMethodName())))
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

    private static ServerMethodDefinition<?, ?> members(Supplier<List<Member>> proxies) {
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
    private ServerServiceDefinition service(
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
            MethodDescriptor<Q, A> method, UnaryOperator<Q> requests, UnaryOperator<A> responses) {
        return ServerMethodDefinition.create(
                method, new Relay<>(cluster, method, requests, responses));
    }

    private static MethodDescriptor<byte[], byte[]> withRawMessages(MethodDescriptor<?, ?> method) {
        return method.toBuilder(Bytes.INSTANCE, Bytes.INSTANCE).build();
    }

    /** Passes messages on without decoding them. */
    private enum Bytes implements Marshaller<byte[]> {
        INSTANCE;

        @Override
        public InputStream stream(byte[] message) {
            return new ByteArrayInputStream(message);
        }

        @Override
        public byte[] parse(InputStream stream) {
            try {
                return stream.readAllBytes();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }
}
