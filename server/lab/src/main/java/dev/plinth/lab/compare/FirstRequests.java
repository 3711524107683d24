package dev.plinth.lab.compare;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.AuthDisableRequest;
import dev.plinth.api.etcdserverpb.AuthEnableRequest;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthRoleAddRequest;
import dev.plinth.api.etcdserverpb.AuthRoleDeleteRequest;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserDeleteRequest;
import dev.plinth.api.etcdserverpb.AuthUserGrantRoleRequest;
import dev.plinth.api.etcdserverpb.AuthenticateRequest;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.MetadataUtils;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * How long a server takes to start, and how long its first request of each kind takes. {@code bench
 * compare --cold} prints these times, and {@code plinth train} makes the same requests. The
 * requests are made in the order of the fields. The transaction comes first, so its time also
 * includes connecting, and the first run of the code that all requests need.
 */
public record FirstRequests(
        double startMillis,
        double txnMillis,
        double leaseMillis,
        double watchMillis,
        double jsonMillis,
        double loginMillis) {
    private static final int TIMEOUT_SECONDS = 60;
    private static final ByteString KEY = ByteString.copyFromUtf8("first");
    private static final String ROOT = "root";

    static final List<Figure<FirstRequests>> FIGURES =
            List.of(
                    new Figure<>("start until ready, ms", FirstRequests::startMillis),
                    new Figure<>("first transaction, ms", FirstRequests::txnMillis),
                    new Figure<>("first lease, ms", FirstRequests::leaseMillis),
                    new Figure<>("first watch, until its event, ms", FirstRequests::watchMillis),
                    new Figure<>("first JSON request, ms", FirstRequests::jsonMillis),
                    new Figure<>("first login, ms", FirstRequests::loginMillis));

    @FunctionalInterface
    private interface Request {
        void make() throws IOException, InterruptedException;
    }

    /**
     * Makes the requests, and removes what they created. Only the lease remains, for a minute.
     *
     * @param startMillis how long the server took to start, which the caller has measured
     */
    public static FirstRequests measure(String endpoint, double startMillis)
            throws IOException, InterruptedException {
        ManagedChannel channel = NettyChannelBuilder.forTarget(endpoint).usePlaintext().build();
        try {
            double txn = timeMillis(() -> createKey(channel));
            double lease = timeMillis(() -> grantLease(channel));
            double watch = timeMillis(() -> watchOnePut(channel));
            // The key "first" in Base64.
            double json = timeMillis(() -> readAsJson(endpoint, "{\"key\":\"Zmlyc3Q=\"}"));
            enableAuth(channel);
            double login = timeMillis(() -> logIn(channel));
            cleanUp(channel);
            return new FirstRequests(startMillis, txn, lease, watch, json, login);
        } finally {
            channel.shutdownNow();
        }
    }

    private static double timeMillis(Request request) throws IOException, InterruptedException {
        long start = System.nanoTime();
        request.make();
        return (System.nanoTime() - start) / 1e6;
    }

    /**
     * Creates the key as Kubernetes creates an object: with a put that requires that the key does
     * not exist.
     */
    private static void createKey(ManagedChannel channel) {
        Compare isAbsent =
                Compare.newBuilder()
                        .setKey(KEY)
                        .setTarget(Compare.CompareTarget.MOD)
                        .setModRevision(0)
                        .build();
        var _ =
                kv(channel)
                        .txn(
                                TxnRequest.newBuilder()
                                        .addCompare(isAbsent)
                                        .addSuccess(
                                                RequestOp.newBuilder().setRequestPut(putRequest()))
                                        .build());
    }

    private static void grantLease(ManagedChannel channel) {
        var leases =
                LeaseGrpc.newBlockingStub(channel)
                        .withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS);
        var _ = leases.leaseGrant(LeaseGrantRequest.newBuilder().setTTL(60).build());
    }

    private static PutRequest putRequest() {
        return PutRequest.newBuilder().setKey(KEY).setValue(KEY).build();
    }

    private static void watchOnePut(ManagedChannel channel)
            throws IOException, InterruptedException {
        CompletableFuture<Void> created = new CompletableFuture<>();
        CompletableFuture<Void> notified = new CompletableFuture<>();
        StreamObserver<WatchRequest> requests =
                WatchGrpc.newStub(channel)
                        .watch(
                                new StreamObserver<>() {
                                    @Override
                                    public void onNext(WatchResponse response) {
                                        if (response.getCreated()) {
                                            created.complete(null);
                                        }
                                        if (response.getEventsCount() > 0) {
                                            notified.complete(null);
                                        }
                                    }

                                    @Override
                                    public void onError(Throwable failure) {
                                        created.completeExceptionally(failure);
                                        notified.completeExceptionally(failure);
                                    }

                                    @Override
                                    public void onCompleted() {
                                        onError(new IOException("the server ended the watch"));
                                    }
                                });
        requests.onNext(
                WatchRequest.newBuilder()
                        .setCreateRequest(WatchCreateRequest.newBuilder().setKey(KEY))
                        .build());
        await(created);
        var _ = kv(channel).put(putRequest());
        await(notified);
        requests.onCompleted();
    }

    private static void await(CompletableFuture<Void> future)
            throws IOException, InterruptedException {
        try {
            future.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            throw new IOException("the watch failed", e);
        }
    }

    /**
     * Posts a range request to the JSON gateway, and drops the response. It uses {@link
     * HttpURLConnection}, the only HTTP client in a release's Java runtime.
     */
    static void readAsJson(String endpoint, String request) throws IOException {
        URL url = URI.create("http://" + endpoint + "/v3/kv/range").toURL();
        HttpURLConnection connection = (HttpURLConnection) url.openConnection();
        connection.setRequestMethod("POST");
        connection.setDoOutput(true);
        connection.setReadTimeout(TIMEOUT_SECONDS * 1000);
        connection.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
        // This throws an exception if the server returned an error.
        try (InputStream response = connection.getInputStream()) {
            response.transferTo(OutputStream.nullOutputStream());
        }
    }

    private static void enableAuth(ManagedChannel channel) {
        AuthGrpc.AuthBlockingStub auth = auth(channel);
        var _ =
                auth.userAdd(
                        AuthUserAddRequest.newBuilder().setName(ROOT).setPassword(ROOT).build());
        var _ = auth.roleAdd(AuthRoleAddRequest.newBuilder().setName(ROOT).build());
        var _ =
                auth.userGrantRole(
                        AuthUserGrantRoleRequest.newBuilder().setUser(ROOT).setRole(ROOT).build());
        var _ = auth.authEnable(AuthEnableRequest.getDefaultInstance());
    }

    private static String logIn(ManagedChannel channel) {
        return auth(channel)
                .authenticate(
                        AuthenticateRequest.newBuilder().setName(ROOT).setPassword(ROOT).build())
                .getToken();
    }

    private static void cleanUp(ManagedChannel channel) {
        Metadata headers = new Metadata();
        headers.put(Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER), logIn(channel));
        var _ =
                auth(channel)
                        .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers))
                        .authDisable(AuthDisableRequest.getDefaultInstance());
        var _ = auth(channel).userDelete(AuthUserDeleteRequest.newBuilder().setName(ROOT).build());
        var _ = auth(channel).roleDelete(AuthRoleDeleteRequest.newBuilder().setRole(ROOT).build());
        var _ = kv(channel).deleteRange(DeleteRangeRequest.newBuilder().setKey(KEY).build());
    }

    private static KVGrpc.KVBlockingStub kv(ManagedChannel channel) {
        return KVGrpc.newBlockingStub(channel).withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    private static AuthGrpc.AuthBlockingStub auth(ManagedChannel channel) {
        return AuthGrpc.newBlockingStub(channel)
                .withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }
}
