package dev.plinth.server.boot.discovery;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthenticateRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.server.config.DiscoveryConfig;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.key.KeyBytes;
import dev.plinth.server.observability.Log;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Finds the initial members through another etcd cluster, in the same way as etcd.
 *
 * <pre>
 *  /_etcd/registry/TOKEN/_config/size     number of initial members, decimal; set by the operator
 *  /_etcd/registry/TOKEN/members/ID-HEX   name=url,name=url2 of one of them
 * </pre>
 *
 * <p>The members with the lowest create revisions form the cluster, and are its <em>founders</em>.
 * A discovery token can only be used for one cluster. If the service cannot be reached, each step
 * is retried after 2, 4, … 256 seconds, forever.
 */
public final class DiscoveryService {
    private static final int BACKOFF_EXPONENT_MAX = 8;
    private static final int FOUNDERS_MAX = 1000;
    private static final Metadata.Key<String> AUTH_TOKEN_HEADER =
            Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER);

    /** Sleeps between two attempts. */
    public interface Sleeper {
        /** Returns after this many seconds. */
        void sleepSeconds(long seconds) throws InterruptedException;
    }

    /** A part of the discovery that is repeated until it succeeds. */
    private interface Step<T> {
        T run(Channel service) throws StatusException, InterruptedException;
    }

    private final Channel service;
    private final Metadata headers = new Metadata();
    private final DiscoveryConfig.CallSettings settings;
    private final Sleeper sleeper;
    private final Log log;
    private final String registry;
    private final String membersPrefix;

    /**
     * @param service connects to the other etcd cluster
     * @param sleeper sleeps between attempts
     */
    public DiscoveryService(
            Channel service, DiscoveryConfig.CallSettings settings, Sleeper sleeper, Log log) {
        this.service = service;
        this.settings = settings;
        this.sleeper = sleeper;
        this.log = log;
        // Like etcd, this drops slashes at the ends of the token.
        this.registry = Path.of("/_etcd/registry", settings.token()).normalize().toString();
        this.membersPrefix = registry + "/members/";
    }

    /**
     * Registers this member and waits for the others.
     *
     * @param memberId this member, hexadecimal
     * @param ownUrls {@code name=url} for each of its peer URLs, separated by commas
     * @return a value for {@code --initial-cluster}
     * @throws DiscoveryException if the token is not usable for this member
     */
    public String join(String memberId, String ownUrls)
            throws DiscoveryException, InterruptedException {
        int size = readClusterSize();
        String ownKey = membersPrefix + memberId;
        RangeResponse present = withRetries(this::listMembers);
        requireRoomInCluster(present, size, ownKey);
        withRetries(channel -> put(channel, ownKey, ownUrls));
        // Others may have taken the last places in the meantime.
        RangeResponse registered = withRetries(this::listMembers);
        requireRoomInCluster(registered, size, ownKey);
        Map<String, String> founders = withRetries(channel -> awaitFounders(channel, size));
        return String.join(",", founders.values().stream().limit(size).toList());
    }

    /** Gets an authentication token for the next requests, unless there is one. */
    private void authenticate(Channel channel) {
        if (settings.user().isEmpty()
                || settings.password().isEmpty()
                || headers.containsKey(AUTH_TOKEN_HEADER)) {
            return;
        }
        AuthenticateRequest request =
                AuthenticateRequest.newBuilder()
                        .setName(settings.user())
                        .setPassword(settings.password())
                        .build();
        try {
            headers.put(
                    AUTH_TOKEN_HEADER,
                    ClientCalls.blockingUnaryCall(
                                    channel,
                                    AuthGrpc.getAuthenticateMethod(),
                                    optionsWithDeadline(),
                                    request)
                            .getToken());
        } catch (StatusRuntimeException e) {
            if (!EtcdError.AUTH_NOT_ENABLED.text().equals(e.getStatus().getDescription())) {
                throw e;
            }
        }
    }

    /** Reads the number of initial members, which the operator has set. */
    private int readClusterSize() throws DiscoveryException, InterruptedException {
        String key = registry + "/_config/size";
        RangeRequest request = RangeRequest.newBuilder().setKey(utf8(key)).build();
        RangeResponse found =
                withRetries(channel ->
                        ClientCalls.blockingUnaryCall(
                                channel, KVGrpc.getRangeMethod(), optionsWithDeadline(), request));
        if (found.getKvsCount() == 0) {
            throw new DiscoveryException("discovery: size key not found");
        }
        String text = found.getKvs(0).getValue().toStringUtf8();
        if (!text.matches("[0-9]{1,4}") || Integer.parseInt(text) == 0) {
            throw new DiscoveryException("discovery: size key is bad");
        }
        return Integer.parseInt(text);
    }

    /** Lists the registered members in the order of their registration. */
    private RangeResponse listMembers(Channel channel) {
        RangeRequest request =
                RangeRequest.newBuilder()
                        .setKey(utf8(membersPrefix))
                        .setRangeEnd(KeyBytes.prefixEnd(utf8(membersPrefix)))
                        .setSortTarget(RangeRequest.SortTarget.CREATE)
                        .setSortOrder(RangeRequest.SortOrder.ASCEND)
                        .setLimit(FOUNDERS_MAX)
                        .build();
        return ClientCalls.blockingUnaryCall(
                channel, KVGrpc.getRangeMethod(), optionsWithDeadline(), request);
    }

    /** Writes a key. Always returns true, because a {@link Step} needs a result. */
    private Boolean put(Channel channel, String key, String value) {
        PutRequest request =
                PutRequest.newBuilder().setKey(utf8(key)).setValue(utf8(value)).build();
        var _ =
                ClientCalls.blockingUnaryCall(
                        channel, KVGrpc.getPutMethod(), optionsWithDeadline(), request);
        return true;
    }

    /** Throws if enough other members have registered before this one to fill the cluster. */
    private void requireRoomInCluster(RangeResponse members, int size, String ownKey)
            throws DiscoveryException {
        boolean isAmongFirst =
                members.getKvsList().stream()
                        .limit(size)
                        .anyMatch(member -> member.getKey().toStringUtf8().equals(ownKey));
        if (!isAmongFirst && members.getKvsCount() >= size) {
            log.warn("failed to bootstrap; discovery token was already used");
            log.warn("do not reuse discovery token; generate a new one to bootstrap a cluster");
            throw new DiscoveryException("discovery: cluster is full");
        }
    }

    /**
     * Returns the registered members once there are enough. This lists them first, because a watch
     * cannot continue from a revision that was compacted.
     */
    private Map<String, String> awaitFounders(Channel channel, int size)
            throws StatusException, InterruptedException {
        Map<String, String> founders = new LinkedHashMap<>();
        RangeResponse registered = listMembers(channel);
        registered.getKvsList().forEach(member -> addIfValid(founders, member));
        if (founders.size() < size) {
            awaitMore(channel, registered.getHeader().getRevision() + 1, size, founders);
        }
        return founders;
    }

    /**
     * Watches from revision {@code from} on, and adds newly registered members to {@code founders}
     * until it has {@code size} of them.
     */
    private void awaitMore(Channel channel, long from, int size, Map<String, String> founders)
            throws StatusException, InterruptedException {
        BlockingClientCall<WatchRequest, WatchResponse> watch =
                ClientCalls.blockingBidiStreamingCall(
                        channel, WatchGrpc.getWatchMethod(), CallOptions.DEFAULT);
        try {
            watch.write(
                    WatchRequest.newBuilder()
                            .setCreateRequest(
                                    WatchCreateRequest.newBuilder()
                                            .setKey(utf8(membersPrefix))
                                            .setRangeEnd(KeyBytes.prefixEnd(utf8(membersPrefix)))
                                            .setStartRevision(from))
                            .build());
            while (founders.size() < size) {
                WatchResponse response = watch.read();
                if (response == null || response.getCanceled()) {
                    throw Status.UNAVAILABLE.withDescription("the watch has ended").asException();
                }
                for (Event event : response.getEventsList()) {
                    if (event.getType() == Event.EventType.PUT) {
                        addIfValid(founders, event.getKv());
                        log.info("found peer from discovery service", "total", founders.size());
                    }
                }
            }
        } finally {
            watch.cancel("the founders are known", null);
        }
    }

    /**
     * Puts a registration into {@code founders}, which maps registry keys to their values. An
     * invalid or repeated registration is logged and skipped.
     */
    private void addIfValid(Map<String, String> founders, KeyValue member) {
        String key = member.getKey().toStringUtf8();
        String value = member.getValue().toStringUtf8();
        if (!key.substring(membersPrefix.length()).matches("[0-9a-f]{1,16}")) {
            log.warn("invalid peer registry key", "key", key);
        } else if (value.indexOf('=') <= 0) {
            log.warn("invalid peer info returned from discovery service", "key", key);
        } else if (founders.putIfAbsent(key, value) != null) {
            log.warn("found duplicate peer from discovery service", "key", key);
        }
    }

    private <T> T withRetries(Step<T> step) throws InterruptedException {
        for (int failures = 1; ; failures++) {
            try {
                Channel channel =
                        ClientInterceptors.intercept(
                                service, MetadataUtils.newAttachHeadersInterceptor(headers));
                authenticate(channel);
                return step.run(channel);
            } catch (StatusException | StatusRuntimeException e) {
                // The authentication token may have expired.
                headers.discardAll(AUTH_TOKEN_HEADER);
                long seconds = 1L << Math.min(failures, BACKOFF_EXPONENT_MAX);
                log.warn(
                        "retry connecting to discovery service",
                        "error",
                        e.getMessage()
                                + (e.getCause() == null ? "" : ": " + e.getCause().getMessage()),
                        "backoff",
                        seconds + "s");
                sleeper.sleepSeconds(seconds);
            }
        }
    }

    private CallOptions optionsWithDeadline() {
        return CallOptions.DEFAULT.withDeadlineAfter(
                settings.requestTimeoutNanos(), TimeUnit.NANOSECONDS);
    }

    private static ByteString utf8(String text) {
        return ByteString.copyFromUtf8(text);
    }
}
