package dev.plinth.server.process.hostile;

import static dev.plinth.server.process.hostile.ExtremeRequests.NAME;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.StringValue;
import dev.plinth.api.etcdserverpb.AuthEnableRequest;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthRoleAddRequest;
import dev.plinth.api.etcdserverpb.AuthRoleDeleteRequest;
import dev.plinth.api.etcdserverpb.AuthRoleListRequest;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserDeleteRequest;
import dev.plinth.api.etcdserverpb.AuthUserGrantRoleRequest;
import dev.plinth.api.etcdserverpb.AuthUserListRequest;
import dev.plinth.api.etcdserverpb.AuthenticateRequest;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.KeyspaceSwitch;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.MemoryGroup;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.walio.peers.Launcher;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.AbstractStub;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A server in a control group of 256 MiB, with authentication on, and an ordinary client that has
 * logged in as root.
 */
final class SmallServer implements AutoCloseable {
    /** What the clients talk to. */
    enum Kind {
        MAIN_STORE,
        KEYSPACE,
        PROXY
    }

    private static final long MEMORY_BYTES = 256 << 20;
    private static final String ROOT = "root";
    private static final String[] FLAGS = {
        "--bcrypt-cost=4", "--warm-up=false", "--auth-token-ttl=3600"
    };
    private static final ByteString ZERO = ByteString.copyFrom(new byte[1]);

    private final Kind kind;
    private final Path folder;
    private final String[] flags;
    private final MemoryGroup group;
    private final int ownPort = LoopbackPorts.free();

    /** The member behind the proxy, without a limit. */
    private @Nullable ServerProcess upstream;

    private @Nullable ManagedChannel toUpstream;
    private ServerProcess process;
    private ManagedChannel connection;
    private Channel root;
    private String token = "";
    private int checkedLines;

    SmallServer(Kind kind, Path folder, String... moreFlags) throws IOException {
        this.kind = kind;
        this.flags = Stream.concat(Stream.of(FLAGS), Stream.of(moreFlags)).toArray(String[]::new);
        this.folder = folder;
        this.group = MemoryGroup.of(MEMORY_BYTES);
        this.process = launch();
        this.connection = connect(port());
        this.root = connection;
    }

    private ServerProcess launch() {
        if (kind != Kind.PROXY) {
            return ServerProcess.plinthStartingBy(group.runner(), folder.resolve("data"), flags);
        }
        if (upstream == null) {
            upstream = ServerProcess.plinth(folder.resolve("data"), flags);
            toUpstream = connect(URI.create("//" + upstream.endpoint()).getPort());
        }
        List<String> program = new ArrayList<>(group.runner());
        program.addAll(List.of(Launcher.program().toString(), "server", "grpc-proxy", "start"));
        return ServerProcess.in(
                folder,
                program,
                ownPort,
                List.of(
                        "--listen-addr=127.0.0.1:" + ownPort,
                        "--endpoints=" + upstream.endpoint()));
    }

    private static ManagedChannel connect(int port) {
        return NettyChannelBuilder.forAddress("127.0.0.1", port)
                .usePlaintext()
                .maxInboundMessageSize(Integer.MAX_VALUE)
                .build();
    }

    private int processPort() {
        return URI.create("//" + process.endpoint()).getPort();
    }

    int port() {
        return kind == Kind.KEYSPACE ? ownPort : processPort();
    }

    /** Returns another client. The proxy knows no users, so it reads any request. */
    ExtremeClient extremeClient(boolean isLoggedIn) {
        return new ExtremeClient(
                port(),
                isLoggedIn ? token : "",
                /* needsLogin= */ !isLoggedIn && kind != Kind.PROXY);
    }

    String token() {
        return token;
    }

    /** The connection of the ordinary client. */
    Channel root() {
        return root;
    }

    /** The memory of the server that the kernel cannot reclaim. */
    long anonymousMiB() {
        return MemoryGroup.anonymousMiB(process);
    }

    static <S extends AbstractStub<S>> S patient(S stub) {
        return stub.withWaitForReady().withDeadlineAfter(30, TimeUnit.SECONDS);
    }

    AuthGrpc.AuthBlockingStub auth() {
        return patient(AuthGrpc.newBlockingStub(root));
    }

    KVGrpc.KVBlockingStub keys() {
        return patient(KVGrpc.newBlockingStub(root));
    }

    /** The way to the member for cleaning up. A proxy refuses the longest lists. */
    private Channel member() {
        return toUpstream == null ? root : withToken(toUpstream);
    }

    private AuthGrpc.AuthBlockingStub memberAuth() {
        return patient(AuthGrpc.newBlockingStub(member()));
    }

    private KVGrpc.KVBlockingStub memberKeys() {
        return patient(KVGrpc.newBlockingStub(member()));
    }

    private void awaitReady() {
        if (kind == Kind.PROXY) {
            process.awaitLine("started gRPC proxy");
        } else {
            process.awaitReady();
        }
    }

    void awaitLine(String text) {
        process.awaitLine(text);
    }

    /** Waits for the first start, and turns authentication on. */
    void setUp() {
        awaitReady();
        if (kind == Kind.KEYSPACE) {
            createKeyspace();
        }
        var _ =
                auth().userAdd(
                                AuthUserAddRequest.newBuilder()
                                        .setName(ROOT)
                                        .setPassword(ROOT)
                                        .build());
        var _ =
                auth().userGrantRole(
                                AuthUserGrantRoleRequest.newBuilder()
                                        .setUser(ROOT)
                                        .setRole(ROOT)
                                        .build());
        var _ = auth().authEnable(AuthEnableRequest.getDefaultInstance());
        logIn();
        resetUsersAndRoles();
    }

    private void createKeyspace() {
        String change =
                """
                {"action": "CREATE", "keyspace": "tested", "settings":
                  {"address": {"port": %d, "serverNames": [], "clientNames": []}, "quotaBytes": %d}}
                """
                        .formatted(ownPort, 2L << 30);
        ManagedChannel main = connect(processPort());
        try {
            var _ =
                    ClientCalls.blockingUnaryCall(
                            main,
                            KeyspaceSwitch.CHANGE,
                            CallOptions.DEFAULT.withDeadlineAfter(1, TimeUnit.MINUTES),
                            StringValue.of(change));
        } finally {
            main.shutdownNow();
        }
    }

    private void logIn() {
        root = connection;
        token =
                auth().authenticate(
                                AuthenticateRequest.newBuilder()
                                        .setName(ROOT)
                                        .setPassword(ROOT)
                                        .build())
                        .getToken();
        root = withToken(connection);
    }

    /** Checks that the calls work for which a client has no token. */
    void checkLoginAndHealth() {
        logIn();
        var _ =
                patient(HealthGrpc.newBlockingStub(connection))
                        .check(HealthCheckRequest.getDefaultInstance());
    }

    private Channel withToken(Channel channel) {
        Metadata headers = new Metadata();
        headers.put(ExtremeClient.TOKEN, token);
        return ClientInterceptors.intercept(
                channel, MetadataUtils.newAttachHeadersInterceptor(headers));
    }

    /** Kills the server, and starts it again in the same memory. */
    void restart() {
        connection.shutdownNow();
        process.kill();
        process.close();
        checkedLines = 0;
        process = launch();
        connection = connect(port());
        awaitReady();
        logIn();
    }

    /** Leaves root, and one user and role without permissions. */
    void resetUsersAndRoles() {
        for (String role :
                memberAuth().roleList(AuthRoleListRequest.getDefaultInstance()).getRolesList()) {
            var _ =
                    memberAuth()
                            .roleDelete(AuthRoleDeleteRequest.newBuilder().setRole(role).build());
        }
        for (String user :
                memberAuth().userList(AuthUserListRequest.getDefaultInstance()).getUsersList()) {
            if (!user.equals(ROOT)) {
                var _ =
                        memberAuth()
                                .userDelete(
                                        AuthUserDeleteRequest.newBuilder().setName(user).build());
            }
        }
        var _ = memberAuth().roleAdd(AuthRoleAddRequest.newBuilder().setName(NAME).build());
        var _ =
                memberAuth()
                        .userAdd(
                                AuthUserAddRequest.newBuilder()
                                        .setName(NAME)
                                        .setPassword(NAME)
                                        .build());
    }

    /**
     * Puts a key. Returns false if the stored keys have filled the index, which is the only reason
     * for which a member may refuse that.
     */
    boolean put() {
        try {
            var _ = putRevision();
            return true;
        } catch (StatusRuntimeException e) {
            if (String.valueOf(e.getMessage()).contains("the key index takes")) {
                return false;
            }
            // As in etcd, a put fails if permissions change before it is applied.
            if (EtcdError.AUTH_REVISION_OLD.text().equals(e.getStatus().getDescription())) {
                return put();
            }
            throw e;
        }
    }

    private long putRevision() {
        return keys().put(PutRequest.newBuilder().setKey(ZERO).build()).getHeader().getRevision();
    }

    /** Deletes all keys, and takes the manual's steps to free the index. */
    void resetKeys() {
        long revision = 0;
        for (boolean hasMore = true; hasMore; ) {
            // A deletion of all keys at once may exceed the budget.
            RangeResponse some =
                    memberKeys()
                            .range(
                                    RangeRequest.newBuilder()
                                            .setKey(ZERO)
                                            .setRangeEnd(ZERO)
                                            .setCountOnly(true)
                                            .build());
            long limit = some.getCount() > 1000 ? 5000 : 1;
            some =
                    memberKeys()
                            .range(
                                    RangeRequest.newBuilder()
                                            .setKey(ZERO)
                                            .setRangeEnd(ZERO)
                                            .setKeysOnly(true)
                                            .setLimit(limit)
                                            .build());
            hasMore = some.getMore();
            revision = some.getHeader().getRevision();
            if (some.getKvsCount() > 0) {
                ByteString last = some.getKvs(some.getKvsCount() - 1).getKey();
                revision =
                        memberKeys()
                                .deleteRange(
                                        DeleteRangeRequest.newBuilder()
                                                .setKey(ZERO)
                                                .setRangeEnd(last.concat(ZERO))
                                                .build())
                                .getHeader()
                                .getRevision();
            }
        }
        compact(revision);
        compact(putRevision());
    }

    private void compact(long revision) {
        var _ =
                keys().compact(
                                CompactionRequest.newBuilder()
                                        .setRevision(revision)
                                        .setPhysical(true)
                                        .build());
    }

    /**
     * Checks that the server runs, and that its log and its metrics are short and show no fault.
     */
    void checkOutputs() {
        List<String> log = process.log();
        for (String line : log.subList(checkedLines, log.size())) {
            assertThat(line.length()).as(() -> "length of " + beginning(line)).isLessThan(64 << 10);
            assertThat(showsFault(line)).as(() -> beginning(line)).isFalse();
        }
        checkedLines = log.size();
        assertThat(process.handle().isAlive()).as("the server runs").isTrue();
    }

    void checkMetrics() {
        assertThat(Http.get(process.endpoint(), "/metrics").length())
                .as("length of the metrics")
                .isLessThan(1 << 20);
    }

    private static boolean showsFault(String line) {
        return Stream.of("OutOfMemoryError", "StackOverflowError", "request failed")
                .anyMatch(line::contains);
    }

    /** The first fault in the log, or else its end, for the message of a failure. */
    String describeLog() {
        List<String> log = process.log();
        return (process.handle().isAlive() ? "running: " : "ended: ")
                + beginning(
                        log.stream()
                                .filter(SmallServer::showsFault)
                                .findFirst()
                                .orElse(log.getLast()));
    }

    private static String beginning(String line) {
        return line.substring(0, Math.min(line.length(), 1000));
    }

    @Override
    public void close() throws IOException {
        connection.shutdownNow();
        process.kill();
        process.close();
        if (toUpstream != null) {
            toUpstream.shutdownNow();
        }
        if (upstream != null) {
            upstream.close();
        }
        group.close();
    }
}
