package dev.plinth.tools.client;

import com.google.protobuf.MessageLite;
import dev.plinth.client.engine.EventLoops;
import dev.plinth.client.engine.LeaseRenewer;
import dev.plinth.client.engine.OutgoingHeaders;
import dev.plinth.client.engine.RetryRules;
import dev.plinth.client.engine.RpcClient;
import dev.plinth.client.engine.RpcClientSettings;
import dev.plinth.client.engine.WatchMultiplexer;
import dev.plinth.server.outbound.Endpoint;
import dev.plinth.server.outbound.RouteResolver;
import dev.plinth.tools.direct.DirectCalls;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ClientCalls;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A client that behaves like etcdctl: it logs in first, waits for each response, and fails with
 * etcdctl's messages. Thread-safe.
 */
public final class EtcdClient implements AutoCloseable {
    /**
     * As in etcd's client: 100 attempts, with pauses of 25 ms that vary by 10 %. Calls that a
     * member rejects because it has just started are not repeated.
     */
    private static final RetryRules RETRIES =
            new RetryRules(
                    /* attemptsMax= */ 100,
                    TimeUnit.MILLISECONDS.toNanos(25),
                    /* jitter= */ 0.1,
                    /* retriesStartingMember= */ false);

    private final ClientSettings settings;
    private final RpcClient rpc;

    /** Closes the event loops if this client owns them. */
    private final Runnable closeLoops;

    /** One multiplexer for the watches that require a leader (true), and one for the others. */
    private final Map<Boolean, WatchMultiplexer> multiplexers = new ConcurrentHashMap<>();

    /** One renewer for each value of {@code endsOnRefusal} in {@link #renewer(boolean)}. */
    private final Map<Boolean, LeaseRenewer> renewers = new ConcurrentHashMap<>();

    private volatile String token = "";

    private EtcdClient(ClientSettings settings, RpcClient rpc, Runnable closeLoops) {
        this.settings = settings;
        this.rpc = rpc;
        this.closeLoops = closeLoops;
    }

    /**
     * Creates a client. If there is a user with a password, it logs in.
     *
     * @throws CallFailure if the login fails or takes too long, or an endpoint is invalid
     */
    public static EtcdClient connect(ClientSettings settings) throws CallFailure {
        // Use Java's selector: loading a native library would take longer than the few calls of a
        // tool.
        EventLoops ownLoops = EventLoops.selector();
        try {
            return connect(
                    settings,
                    ownLoops,
                    ownLoops::close,
                    /* mayGainServers= */ false,
                    /* windowBytes= */ 0);
        } catch (CallFailure e) {
            ownLoops.close();
            throw e;
        }
    }

    /**
     * Creates a client on event loops that the caller shares between clients. The caller must close
     * the clients first.
     */
    public static EtcdClient connect(ClientSettings settings, EventLoops shared)
            throws CallFailure {
        return connect(
                settings, shared, () -> {}, /* mayGainServers= */ false, /* windowBytes= */ 0);
    }

    /**
     * Creates a client on shared event loops that spreads its calls over all servers, including
     * those that it gets later through {@link #updateServers}.
     *
     * @param windowBytes the flow-control window of each stream
     */
    public static EtcdClient connectLoadBalanced(
            ClientSettings settings, EventLoops shared, int windowBytes) throws CallFailure {
        return connect(settings, shared, () -> {}, /* mayGainServers= */ true, windowBytes);
    }

    private static EtcdClient connect(
            ClientSettings settings,
            EventLoops loops,
            Runnable closeLoops,
            boolean mayGainServers,
            int windowBytes)
            throws CallFailure {
        return logIn(
                new EtcdClient(
                        settings, open(settings, loops, mayGainServers, windowBytes), closeLoops));
    }

    /**
     * Like {@link #connect(ClientSettings)}, for a process that makes a few unary calls and ends.
     * The client makes its calls with {@link DirectCalls}, which starts faster, and starts gRPC
     * only if it has to.
     */
    public static EtcdClient connectForFewCalls(ClientSettings settings) throws CallFailure {
        RpcClientSettings rpcSettings;
        try {
            rpcSettings =
                    rpcClientSettings(settings, /* mayGainServers= */ false, /* windowBytes= */ 0);
        } catch (IllegalArgumentException e) {
            throw CallFailure.local(TlsFlags.errorText(e));
        }
        RandomGenerator random = new Random();
        DirectCalls direct = DirectCalls.of(rpcSettings, random);
        if (direct == null) {
            return connect(settings);
        }
        RpcClient rpc =
                RpcClient.startingWith(
                        direct, rpcSettings, (status, _) -> CallFailure.of(status), random);
        return logIn(new EtcdClient(settings, rpc, () -> {}));
    }

    private static EtcdClient logIn(EtcdClient client) throws CallFailure {
        try {
            client.token = await(client.rpc.token());
            return client;
        } catch (CallFailure e) {
            client.rpc.close();
            throw e;
        }
    }

    private static RpcClient open(
            ClientSettings settings, EventLoops loops, boolean mayGainServers, int windowBytes)
            throws CallFailure {
        try {
            return RpcClient.open(
                    rpcClientSettings(settings, mayGainServers, windowBytes),
                    (status, _) -> CallFailure.of(status),
                    RandomGenerator.getDefault(),
                    loops);
        } catch (IOException | GeneralSecurityException | IllegalArgumentException e) {
            throw CallFailure.local(TlsFlags.errorText(e));
        }
    }

    private static RpcClientSettings rpcClientSettings(
            ClientSettings settings, boolean mayGainServers, int windowBytes) throws CallFailure {
        List<Endpoint> endpoints =
                settings.endpoints().stream()
                        .map(text -> Endpoint.of(text, settings.tls() != null))
                        .toList();
        if (endpoints.isEmpty()) {
            throw CallFailure.local("etcdclient: no available endpoints");
        }
        boolean logsIn =
                settings.token().isEmpty()
                        && !settings.user().isEmpty()
                        && !settings.password().isEmpty();
        return new RpcClientSettings(
                endpoints,
                RouteResolver.of(System.getenv()),
                settings.tls(),
                logsIn ? new RpcClientSettings.User(settings.user(), settings.password()) : null,
                /* token= */ null, // headers() sends a token that the flags name
                Duration.ofNanos(settings.dialTimeoutNanos()),
                Duration.ofNanos(settings.keepAliveTimeNanos()),
                Duration.ofNanos(settings.keepAliveTimeoutNanos()),
                settings.probesIdle(),
                RETRIES,
                /* sendBytesMax= */ Integer.MAX_VALUE, // requireAllowedSize limits the requests
                settings.maxReceiveBytes() == 0 ? Integer.MAX_VALUE : settings.maxReceiveBytes(),
                windowBytes,
                /* spreadsCalls= */ mayGainServers || endpoints.size() > 1,
                /* checksHealth= */ false,
                // Without an executor for callbacks, they run on the connection's thread.
                /* callbackExecutor= */ null,
                // The executor for work that may block is the calling thread.
                Runnable::run);
    }

    private static <T> T await(CompletableFuture<T> response) throws CallFailure {
        try {
            return response.get();
        } catch (InterruptedException _) {
            response.cancel(true);
            Thread.currentThread().interrupt();
            throw CallFailure.of(Status.CANCELLED);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof CallFailure failure
                    ? failure
                    : CallFailure.local(String.valueOf(e.getCause()));
        }
    }

    public List<Endpoint> servers() {
        return rpc.endpoints().current();
    }

    /** Uses the servers that the cluster reports, as far as this client can connect to them. */
    public void updateServers(List<Endpoint> reported) {
        rpc.useReportedEndpoints(reported);
    }

    public ClientSettings settings() {
        return settings;
    }

    /**
     * Returns the headers of a call. A token from the user's flags is sent as a plain header,
     * because the client cannot renew it.
     */
    private OutgoingHeaders headers(boolean requiresLeader) {
        return new OutgoingHeaders(
                requiresLeader,
                settings.token().isEmpty() ? Map.of() : Map.of("token", settings.token()));
    }

    /**
     * Makes a call and waits for the response. While the servers are unavailable, reads are
     * retried. Writes are only retried if the request was certainly not sent.
     *
     * @param deadline null for no time limit
     */
    public <Q, A> A call(MethodDescriptor<Q, A> method, Q request, @Nullable Deadline deadline)
            throws CallFailure {
        requireAllowedSize(request);
        return await(
                rpc.call(
                        method,
                        request,
                        headers(/* requiresLeader= */ false),
                        deadline,
                        response -> response));
    }

    /**
     * Throws if a request is larger than the limit, with the message of etcd's Go client. gRPC for
     * Java would give another message.
     */
    private void requireAllowedSize(Object request) throws CallFailure {
        int max = settings.maxRequestBytes();
        if (max > 0
                && request instanceof MessageLite message
                && message.getSerializedSize() > max) {
            throw CallFailure.of(
                    Status.RESOURCE_EXHAUSTED.withDescription(
                            "trying to send message larger than max (%s vs. %s)"
                                    .formatted(message.getSerializedSize(), max)));
        }
    }

    /**
     * Waits for some time, or until the thread is interrupted. The thread then remains interrupted.
     */
    public static void pause(long nanos) {
        try {
            TimeUnit.NANOSECONDS.sleep(nanos);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Receives the responses of a stream. */
    @FunctionalInterface
    public interface ResponseConsumer<A, X extends Exception> {
        void read(A response) throws X;
    }

    /** Makes a call that has many responses, and returns after the last one. It is not retried. */
    public <Q, A, X extends Exception> void stream(
            MethodDescriptor<Q, A> method,
            Q request,
            @Nullable Deadline deadline,
            ResponseConsumer<A, X> reader)
            throws CallFailure, X {
        CallOptions options = CallOptions.DEFAULT.withWaitForReady().withDeadline(deadline);
        Channel channel = channelWithToken();
        BlockingClientCall<Q, A> call =
                ClientCalls.blockingV2ServerStreamingCall(channel, method, options, request);
        try {
            for (A response = call.read(); response != null; response = call.read()) {
                reader.read(response);
            }
        } catch (StatusException e) {
            throw CallFailure.of(e.getStatus());
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw CallFailure.of(Status.CANCELLED);
        } finally {
            call.cancel("closed", null);
        }
    }

    /**
     * A channel to the servers whose calls carry the token that this client has now. When the token
     * expires, get another channel.
     */
    public Channel channelWithToken() {
        return rpc.channelWithHeaders(headers(/* requiresLeader= */ false), token);
    }

    /** Returns the multiplexer whose watches share a stream. */
    WatchMultiplexer multiplexer(boolean requiresLeader) {
        return multiplexers.computeIfAbsent(
                requiresLeader,
                _ ->
                        new WatchMultiplexer(
                                rpc,
                                headers(requiresLeader),
                                EtcdClient::canReopen,
                                Thread::startVirtualThread));
    }

    /**
     * Returns the renewer, which renews all its leases over one stream.
     *
     * @param endsOnRefusal whether a lease counts as lost as soon as a server rejects a renewal. If
     *     not, the renewer retries until the lease has expired
     */
    LeaseRenewer renewer(boolean endsOnRefusal) {
        return renewers.computeIfAbsent(
                endsOnRefusal,
                _ ->
                        new LeaseRenewer(
                                rpc,
                                headers(/* requiresLeader= */ false),
                                status -> endsOnRefusal && !canReopen(status),
                                Thread::startVirtualThread,
                                System::nanoTime));
    }

    /** Time limit for the first renewal of a lease, as in etcd's own client. */
    long firstRenewalTimeoutNanos() {
        return settings.dialTimeoutNanos() + TimeUnit.SECONDS.toNanos(1);
    }

    /** Whether to open another stream after one ended with this status, as etcd's client does. */
    private static boolean canReopen(Status status) {
        return status.getCode() == Status.Code.UNAVAILABLE
                || status.getCode() == Status.Code.INTERNAL;
    }

    /** Asks the server for progress notifications on all watch streams. */
    public void requestProgress() {
        multiplexers.values().forEach(WatchMultiplexer::requestProgress);
    }

    @Override
    public void close() {
        multiplexers.values().forEach(each -> each.close(CallFailure.of(Status.CANCELLED)));
        renewers.values().forEach(LeaseRenewer::close);
        rpc.close();
        closeLoops.run();
    }
}
