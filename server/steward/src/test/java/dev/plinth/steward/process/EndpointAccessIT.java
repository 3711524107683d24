package dev.plinth.steward.process;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.AuthRoleGetRequest;
import dev.plinth.api.etcdserverpb.AuthUserGetRequest;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseRevokeRequest;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveRequest;
import dev.plinth.api.etcdserverpb.MemberAddRequest;
import dev.plinth.api.etcdserverpb.MemberUpdateRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.v3electionpb.CampaignRequest;
import dev.plinth.api.v3electionpb.LeaderKey;
import dev.plinth.api.v3electionpb.LeaderRequest;
import dev.plinth.api.v3electionpb.ProclaimRequest;
import dev.plinth.api.v3electionpb.ResignRequest;
import dev.plinth.api.v3lockpb.LockRequest;
import dev.plinth.api.v3lockpb.UnlockRequest;
import dev.plinth.server.clients.gateway.EndpointTable;
import dev.plinth.server.clients.status.HttpRoute;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.routes.Access;
import dev.plinth.server.routes.Route;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Calls every endpoint in docs/reference/api.md on a member with auth on: without a token, as a
 * user without permissions, and as a user with permissions for all keys. The results must match the
 * table.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 5, unit = TimeUnit.MINUTES)
class EndpointAccessIT {
    private static final ByteString KEY = ByteString.copyFromUtf8("k");
    private static final long LEASE = 77;
    private static final int CALL_SECONDS = 20;
    private static final Pattern MEMBER_ID = Pattern.compile("\"id\":(\\d+)");

    /**
     * Requests that pass validation, so that the call gets as far as the permission check. Other
     * calls work with an empty request.
     */
    private static final Map<String, Message> REQUESTS =
            Map.ofEntries(
                    Map.entry("KV/Range", RangeRequest.newBuilder().setKey(KEY).build()),
                    Map.entry("KV/RangeStream", RangeRequest.newBuilder().setKey(KEY).build()),
                    Map.entry("KV/Put", PutRequest.newBuilder().setKey(KEY).build()),
                    Map.entry(
                            "KV/DeleteRange", DeleteRangeRequest.newBuilder().setKey(KEY).build()),
                    Map.entry(
                            "KV/Txn",
                            TxnRequest.newBuilder()
                                    .addSuccess(
                                            RequestOp.newBuilder()
                                                    .setRequestPut(
                                                            PutRequest.newBuilder().setKey(KEY)))
                                    .build()),
                    Map.entry(
                            "Watch/Watch",
                            WatchRequest.newBuilder()
                                    .setCreateRequest(WatchCreateRequest.newBuilder().setKey(KEY))
                                    .build()),
                    Map.entry(
                            "Lease/LeaseGrant", LeaseGrantRequest.newBuilder().setTTL(60).build()),
                    Map.entry(
                            "Lease/LeaseRevoke",
                            LeaseRevokeRequest.newBuilder().setID(LEASE).build()),
                    Map.entry(
                            "Lease/LeaseKeepAlive",
                            LeaseKeepAliveRequest.newBuilder().setID(LEASE).build()),
                    Map.entry(
                            "Lease/LeaseTimeToLive",
                            LeaseTimeToLiveRequest.newBuilder().setID(LEASE).build()),
                    Map.entry(
                            "Cluster/MemberAdd",
                            MemberAddRequest.newBuilder()
                                    .addPeerURLs("http://127.0.0.1:1")
                                    .build()),
                    Map.entry(
                            "Cluster/MemberUpdate",
                            MemberUpdateRequest.newBuilder()
                                    .addPeerURLs("http://127.0.0.1:1")
                                    .build()),
                    Map.entry(
                            "Maintenance/Alarm",
                            AlarmRequest.newBuilder()
                                    .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                                    .setAlarm(AlarmType.NOSPACE)
                                    .build()),
                    Map.entry(
                            "Auth/UserGet",
                            AuthUserGetRequest.newBuilder().setName("root").build()),
                    Map.entry(
                            "Auth/RoleGet",
                            AuthRoleGetRequest.newBuilder().setRole("root").build()),
                    Map.entry("Lock/Lock", LockRequest.newBuilder().setName(KEY).build()),
                    Map.entry("Lock/Unlock", UnlockRequest.newBuilder().setKey(KEY).build()),
                    Map.entry(
                            "Election/Campaign", CampaignRequest.newBuilder().setName(KEY).build()),
                    Map.entry(
                            "Election/Proclaim",
                            ProclaimRequest.newBuilder().setLeader(leader()).build()),
                    Map.entry("Election/Leader", LeaderRequest.newBuilder().setName(KEY).build()),
                    Map.entry(
                            "Election/Resign",
                            ResignRequest.newBuilder().setLeader(leader()).build()),
                    Map.entry("Election/Observe", LeaderRequest.newBuilder().setName(KEY).build()));

    private static final MethodDescriptor.Marshaller<byte[]> BYTES =
            new MethodDescriptor.Marshaller<>() {
                @Override
                public InputStream stream(byte[] value) {
                    return new ByteArrayInputStream(value);
                }

                @Override
                public byte[] parse(InputStream stream) {
                    try {
                        return stream.readAllBytes();
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                }
            };

    /** One member and its ports. */
    private record Ports(ServerProcess server, int client, int peer, int metrics) {}

    @TempDir static Path dir;
    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private Ports full;
    private Ports plain;
    private ManagedChannel channel;

    private static LeaderKey leader() {
        return LeaderKey.newBuilder().setName(KEY).setKey(KEY).build();
    }

    @BeforeAll
    void start() {
        List<String> flags = new ArrayList<>();
        for (HttpRoute route : HttpRoute.values()) {
            addFlag(route.route(), flags);
        }
        for (PeerRoute route : PeerRoute.values()) {
            // That flag needs an API server. ChartIT has members with it.
            if (route != PeerRoute.POD) {
                addFlag(route.route(), flags);
            }
        }
        full = member("full", flags);
        plain = member("plain", List.of());
        full.server().awaitReady();
        plain.server().awaitReady();
        channel = NettyChannelBuilder.forTarget(full.server().endpoint()).usePlaintext().build();
        enableAuth();
    }

    private static void addFlag(Route route, List<String> flags) {
        if (route.flag() != null && !flags.contains("--" + route.flag())) {
            flags.add("--" + route.flag());
        }
    }

    private static Ports member(String name, List<String> more) {
        int client = LoopbackPorts.free();
        int peer = LoopbackPorts.free();
        int metrics = LoopbackPorts.free();
        List<String> flags =
                new ArrayList<>(
                        List.of(
                                "--name=" + name,
                                "--data-dir=" + dir.resolve(name),
                                "--listen-client-urls=http://127.0.0.1:" + client,
                                "--advertise-client-urls=http://127.0.0.1:" + client,
                                "--listen-peer-urls=http://127.0.0.1:" + peer,
                                "--initial-advertise-peer-urls=http://127.0.0.1:" + peer,
                                "--initial-cluster=" + name + "=http://127.0.0.1:" + peer,
                                "--listen-metrics-urls=http://127.0.0.1:" + metrics,
                                "--bcrypt-cost=4"));
        flags.addAll(more);
        return new Ports(ServerProcess.plinthWith(client, flags), client, peer, metrics);
    }

    private void enableAuth() {
        post("lease/grant", "{\"TTL\":3600,\"ID\":" + LEASE + "}");
        post("kv/put", "{\"key\":\"aw==\",\"lease\":" + LEASE + "}");
        post("auth/role/add", "{\"name\":\"root\"}");
        post("auth/role/add", "{\"name\":\"keys\"}");
        post(
                "auth/role/grant",
                "{\"name\":\"keys\",\"perm\":{\"permType\":2,\"key\":\"AA==\",\"range_end\":\"AA==\"}}");
        for (String user : List.of("root", "keeper", "guest")) {
            post("auth/user/add", "{\"name\":\"%s\",\"password\":\"pw\"}".formatted(user));
        }
        post("auth/user/grant", "{\"user\":\"root\",\"role\":\"root\"}");
        post("auth/user/grant", "{\"user\":\"keeper\",\"role\":\"keys\"}");
        post("auth/enable", "{}");
    }

    private String post(String path, String body) {
        String response = Http.post(full.server(), "/v3/" + path, body);
        assertThat(response).doesNotContain("\"code\"");
        return response;
    }

    @AfterAll
    void stop() {
        if (channel != null) {
            channel.shutdownNow();
        }
        http.close();
        for (Ports member : new Ports[] {full, plain}) {
            if (member != null) {
                member.server().close();
            }
        }
    }

    @Test
    void callsFollowTheAccessTable() {
        List<String> wrong = new ArrayList<>();
        Metadata.Key<String> token = Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER);
        for (String user : List.of("", "guest", "keeper")) {
            Metadata headers = new Metadata();
            if (!user.isEmpty()) {
                String login = "{\"name\":\"%s\",\"password\":\"pw\"}".formatted(user);
                headers.put(
                        token,
                        post("auth/authenticate", login)
                                .replaceFirst("(?s).*\"token\":\"([^\"]*)\".*", "$1"));
            }
            for (EndpointTable.Call call : EndpointTable.calls()) {
                boolean isOpen =
                        switch (call.access()) {
                            case ANYBODY -> true;
                            case USER -> !user.isEmpty();
                            case KEYS -> user.equals("keeper");
                            default -> false;
                        };
                String response = answer(call, headers);
                if (isRefusal(response) == isOpen) {
                    wrong.add("'" + user + "' " + call + ": " + response);
                }
            }
        }
        assertThat(wrong).isEmpty();
    }

    @Test
    void gatewayRefusesTheSameCallsWithoutAToken() throws Exception {
        List<String> wrong = new ArrayList<>();
        for (EndpointTable.Call call : EndpointTable.calls()) {
            Message request = REQUESTS.get(shortName(call));
            String body = request == null ? "{}" : JsonFormat.printer().print(request);
            for (String path : call.paths()) {
                String response = firstLine(path, body);
                if (isRefusal(response) == (call.access() == Access.ANYBODY)) {
                    wrong.add(path + ": " + response);
                }
            }
        }
        assertThat(wrong).isEmpty();
    }

    /** The response of a stream never ends. */
    private String firstLine(String path, String body) throws Exception {
        HttpRequest request =
                HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + full.client() + path))
                        .POST(HttpRequest.BodyPublishers.ofString(body))
                        .timeout(Duration.ofSeconds(CALL_SECONDS))
                        .build();
        try (BufferedReader lines =
                new BufferedReader(
                        new InputStreamReader(
                                http.send(request, HttpResponse.BodyHandlers.ofInputStream())
                                        .body(),
                                StandardCharsets.UTF_8))) {
            return String.valueOf(lines.readLine());
        }
    }

    private static String shortName(EndpointTable.Call call) {
        return call.name().substring(call.name().lastIndexOf('.') + 1);
    }

    private static boolean isRefusal(String response) {
        return response.contains("user name is empty") || response.contains("permission denied");
    }

    /** The error of the call or of the watch that it created, or an empty string. */
    private String answer(EndpointTable.Call call, Metadata headers) {
        boolean isUnary = call.kind().equals("unary");
        MethodDescriptor<byte[], byte[]> method =
                MethodDescriptor.<byte[], byte[]>newBuilder()
                        .setFullMethodName(call.name())
                        .setType(
                                isUnary
                                        ? MethodDescriptor.MethodType.UNARY
                                        : MethodDescriptor.MethodType.BIDI_STREAMING)
                        .setRequestMarshaller(BYTES)
                        .setResponseMarshaller(BYTES)
                        .build();
        Message message = REQUESTS.get(shortName(call));
        byte[] request = message == null ? new byte[0] : message.toByteArray();
        CallOptions options = CallOptions.DEFAULT.withDeadlineAfter(CALL_SECONDS, TimeUnit.SECONDS);
        var caller =
                io.grpc.ClientInterceptors.intercept(
                        channel, MetadataUtils.newAttachHeadersInterceptor(headers));
        try {
            if (isUnary) {
                var _ = ClientCalls.blockingUnaryCall(caller, method, options, request);
                return "";
            }
            Iterator<byte[]> responses =
                    ClientCalls.blockingServerStreamingCall(caller, method, options, request);
            byte[] first = responses.hasNext() ? responses.next() : new byte[0];
            return shortName(call).equals("Watch/Watch")
                    ? WatchResponse.parseFrom(first).getCancelReason()
                    : "";
        } catch (StatusRuntimeException e) {
            return String.valueOf(e.getStatus());
        } catch (InvalidProtocolBufferException e) {
            throw new AssertionError(e);
        }
    }

    @Test
    void otherClientPathsExistOnlyWithTheirFlags() throws Exception {
        List<String> wrong = new ArrayList<>();
        for (HttpRoute route : HttpRoute.values()) {
            for (String path : route.route().paths()) {
                String asked =
                        path.replace(
                                "*",
                                route == HttpRoute.CONSOLE ? "console.js" : "serializable_read");
                boolean isFree = route.route().flag() == null;
                check(full.client(), asked, true, wrong);
                check(plain.client(), asked, isFree, wrong);
                check(full.metrics(), asked, route.isOnMetricsPort(), wrong);
            }
        }
        assertThat(wrong).isEmpty();
    }

    private void check(int port, String path, boolean isThere, List<String> wrong)
            throws Exception {
        int status = call(port, path, "").statusCode();
        // 409 is the response to stopping a flight recording that does not run.
        if (isThere ? status != 200 && status != 409 : status != 404) {
            wrong.add(port + path + ": " + status);
        }
    }

    @Test
    void peerPortFollowsTheAccessTable() throws Exception {
        List<String> wrong = new ArrayList<>();
        Matcher id = MEMBER_ID.matcher(call(full.peer(), "/members", "").body());
        assertThat(id.find()).isTrue();
        for (PeerRoute route : PeerRoute.values()) {
            String path = route.route().paths().getFirst();
            String asked = path.replace("*", route == PeerRoute.STREAM ? "message/1" : id.group(1));
            String body =
                    switch (route) {
                        case HASH -> "{}";
                        case REJOIN -> "{\"peerURLs\":[\"http://127.0.0.1:" + full.peer() + "\"]}";
                        default -> "";
                    };
            HttpResponse<String> response = call(full.peer(), asked, body);
            String expected =
                    switch (route.route().access()) {
                        // The request has no cluster ID.
                        case MEMBER -> "412 incompatible version";
                        // etcd gives the same response to callers other than root.
                        case ROOT -> "500 {\"message\":\"Internal Server Error\"}";
                        case CONFIRMED -> "403 the member at ";
                        default ->
                                switch (route) {
                                    case POD, REPLICAS, KEYSPACES -> "404 404 page not found";
                                    case REPAIR -> "404 this member needs no repair";
                                    case LEASES, LEASES_INTERNAL -> "404 lease not found";
                                    default -> "200 ";
                                };
                    };
            String found = response.statusCode() + " " + response.body();
            if (!found.startsWith(expected)) {
                wrong.add(asked + ": " + found);
            }
            if (route.route().flag() != null) {
                String without = call(plain.peer(), asked, body).body();
                if (!without.equals("404 page not found\n")) {
                    wrong.add("without --" + route.route().flag() + " " + asked + ": " + without);
                }
            }
        }
        assertThat(wrong).isEmpty();
    }

    /** Uses GET, or POST for paths that require it. */
    private HttpResponse<String> call(int port, String path, String body) throws Exception {
        HttpResponse<String> response = send("GET", port, path, body);
        return response.statusCode() == 405 ? send("POST", port, path, body) : response;
    }

    private HttpResponse<String> send(String method, int port, String path, String body)
            throws Exception {
        return http.send(
                HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path))
                        .method(method, HttpRequest.BodyPublishers.ofString(body))
                        .timeout(Duration.ofSeconds(CALL_SECONDS))
                        .build(),
                HttpResponse.BodyHandlers.ofString());
    }
}
