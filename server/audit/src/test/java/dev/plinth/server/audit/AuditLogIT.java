package dev.plinth.server.audit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.SnapshotRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.ServerProcess;
import io.grpc.ManagedChannel;
import io.grpc.StatusException;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The audit log of a real member. */
class AuditLogIT {
    private static final String SECRET = "s3cr3t-value";

    @TempDir private Path dir = Path.of("");

    private static String base64(String text) {
        return Base64.getEncoder().encodeToString(text.getBytes(UTF_8));
    }

    private static ByteString bytes(String text) {
        return ByteString.copyFromUtf8(text);
    }

    private static RequestOp put(String key) {
        return RequestOp.newBuilder()
                .setRequestPut(PutRequest.newBuilder().setKey(bytes(key)).setValue(bytes(SECRET)))
                .build();
    }

    /** The lines without their time and address, and with single quotes. */
    private static List<String> lines(Path file) throws IOException {
        List<String> lines = new ArrayList<>();
        for (String text : Files.readAllLines(file)) {
            JsonObject line = JsonParser.parseString(text).getAsJsonObject();
            assertThat(Instant.parse(line.remove("ts").getAsString()))
                    .isBeforeOrEqualTo(Instant.now());
            assertThat(line.remove("from").getAsString()).matches("127\\.0\\.0\\.1:\\d+");
            lines.add(line.toString().replace('"', '\''));
        }
        return lines;
    }

    @Test
    void logsWritesAdministrationAndRefusalsButNoSecrets() throws Exception {
        Path file = dir.resolve("audit.log");
        String token;
        try (ServerProcess server =
                ServerProcess.plinth(
                        dir.resolve("data"), "--audit-log=" + file, "--bcrypt-cost=4")) {
            overGrpc(server);
            token = overJson(server);
            var _ = server.stop();
        }
        assertThat(Files.readString(file)).doesNotContain(SECRET, base64(SECRET), token, "\033");
        assertThat(lines(file))
                .containsExactly(
                        "{'call':'Put','result':'ok','revision':2,'keys':[{'op':'put','key':'a\\\\x1b\\\\x0a\\\\xff'}]}",
                        "{'call':'Txn','succeeded':false,'result':'ok','revision':3,'keys':[{'op':'put','key':'else'},{'op':'put','key':'nested'}]}",
                        "{'call':'DeleteRange','deleted':2,'result':'ok','revision':4,'keys':[{'op':'delete','key':'b','end':'z'}]}",
                        "{'call':'Snapshot','result':'ok'}",
                        "{'call':'LeaseGrant','lease':'ff','ttl':60,'result':'ok','revision':4}",
                        "{'call':'Txn','succeeded':true,'result':'ok','revision':5,'keys':[{'op':'put','key':'lock/ff'}]}",
                        "{'call':'UserAdd','name':'root','result':'ok','revision':5}",
                        "{'call':'UserAdd','name':'eve','result':'ok','revision':5}",
                        "{'call':'UserGrantRole','name':'root','role':'root','result':'ok','revision':5}",
                        "{'call':'AuthEnable','result':'ok','revision':5}",
                        "{'call':'Authenticate','result':'invalid_argument','error':'etcdserver: authentication failed, invalid user ID or password'}",
                        "{'call':'Authenticate','user':'eve','result':'ok','revision':5}",
                        "{'call':'Range','user':'eve','result':'permission_denied','error':'etcdserver: permission denied','keys':[{'op':'get','key':'k'}]}",
                        "{'call':'Put','user':'eve','result':'invalid_argument','error':'etcdserver: key is not provided','keys':[{'op':'put','key':''}]}",
                        "{'call':'Authenticate','user':'root','result':'ok','revision':5}",
                        "{'call':'UserChangePassword','user':'root','name':'root','result':'ok','revision':5}",
                        "{'call':'Watch','result':'invalid_argument','error':'etcdserver: user name is empty','keys':[{'op':'watch','key':'k'}]}");
    }

    private static void overGrpc(ServerProcess server) {
        ManagedChannel channel =
                NettyChannelBuilder.forTarget(server.endpoint()).usePlaintext().build();
        try {
            var kv = KVGrpc.newBlockingStub(channel);
            ByteString odd = ByteString.copyFrom(new byte[] {'a', 033, '\n', (byte) 0xFF});
            var _ = kv.put(PutRequest.newBuilder().setKey(odd).setValue(bytes(SECRET)).build());
            var _ = kv.range(RangeRequest.newBuilder().setKey(odd).build());
            var _ =
                    kv.txn(
                            TxnRequest.newBuilder()
                                    .addCompare(
                                            Compare.newBuilder()
                                                    .setKey(bytes("absent"))
                                                    .setTarget(Compare.CompareTarget.VALUE)
                                                    .setValue(bytes(SECRET)))
                                    .addSuccess(put("then"))
                                    .addFailure(put("else"))
                                    .addFailure(
                                            RequestOp.newBuilder()
                                                    .setRequestTxn(
                                                            TxnRequest.newBuilder()
                                                                    .addSuccess(put("nested"))))
                                    .build());
            var _ =
                    kv.deleteRange(
                            DeleteRangeRequest.newBuilder()
                                    .setKey(bytes("b"))
                                    .setRangeEnd(bytes("z"))
                                    .build());
            MaintenanceGrpc.newBlockingStub(channel)
                    .snapshot(SnapshotRequest.getDefaultInstance())
                    .forEachRemaining(_ -> {});
        } finally {
            channel.shutdownNow();
        }
    }

    /** Returns a token that was used. */
    private static String overJson(ServerProcess server) throws InterruptedException {
        Http.post(server, "/v3/lease/grant", "{\"ID\":255,\"TTL\":60}");
        Http.post(
                server,
                "/v3/lock/lock",
                "{\"name\":\"%s\",\"lease\":255}".formatted(base64("lock")));
        for (String user : List.of("root", "eve")) {
            Http.post(server, "/v3/auth/user/add", credentials(user));
        }
        Http.post(server, "/v3/auth/user/grant", "{\"user\":\"root\",\"role\":\"root\"}");
        Http.post(server, "/v3/auth/enable", "{}");
        Http.post(server, "/v3/auth/authenticate", credentials(SECRET));
        String token = logIn(server, "eve");
        Http.post(server, "/v3/kv/range", "{\"key\":\"aw==\"}", token);
        Http.post(server, "/v3/kv/put", "{\"value\":\"%s\"}".formatted(base64(SECRET)), token);
        Http.post(server, "/v3/auth/user/changepw", credentials("root"), logIn(server, "root"));
        watch(server);
        return token;
    }

    private static void watch(ServerProcess server) throws InterruptedException {
        ManagedChannel channel =
                NettyChannelBuilder.forTarget(server.endpoint()).usePlaintext().build();
        try {
            var stream = WatchGrpc.newBlockingV2Stub(channel).watch();
            var _ =
                    stream.write(
                            dev.plinth.api.etcdserverpb.WatchRequest.newBuilder()
                                    .setCreateRequest(
                                            WatchCreateRequest.newBuilder().setKey(bytes("k")))
                                    .build());
            assertThat(Objects.requireNonNull(stream.read()).getCanceled()).isTrue();
        } catch (StatusException e) {
            throw new AssertionError(e);
        } finally {
            channel.shutdownNow();
        }
    }

    private static String credentials(String user) {
        return "{\"name\":\"%s\",\"password\":\"%s\"}".formatted(user, SECRET);
    }

    private static String logIn(ServerProcess server, String user) {
        String response = Http.post(server, "/v3/auth/authenticate", credentials(user));
        return JsonParser.parseString(response).getAsJsonObject().get("token").getAsString();
    }

    @Test
    void aFullDiskStopsNoWrites() {
        try (ServerProcess server =
                ServerProcess.plinth(dir.resolve("data"), "--audit-log=/dev/full")) {
            Http.post(server, "/v3/kv/put", "{\"key\":\"aw==\"}");
            server.awaitLine("cannot write the audit log");
            assertThat(Http.post(server, "/v3/kv/put", "{\"key\":\"aw==\"}"))
                    .contains("\"revision\":\"3\"");
        }
    }
}
