package dev.plinth.server.process.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.plinth.api.authpb.Permission;
import dev.plinth.api.etcdserverpb.AuthEnableRequest;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthRoleAddRequest;
import dev.plinth.api.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserGrantRoleRequest;
import dev.plinth.api.etcdserverpb.AuthenticateRequest;
import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.HashKVRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.MemberAddRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.server.harness.ClusterNode;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.Metadata;
import io.grpc.stub.MetadataUtils;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * A member that got its state from a snapshot must enforce the same permissions as the others.
 * Before 3.5.6, etcd loaded users and roles but did not derive permissions from them. The member
 * refused entries that the others applied, and the states diverged unnoticed (etcd issue 14571).
 */
@Timeout(value = 4, unit = TimeUnit.MINUTES)
class AuthNewMemberIT {
    private static final long CALL_SECONDS = 60;

    /**
     * Many more entries than the leader keeps for slow followers, so a new member needs a snapshot.
     */
    private static final int KEYS = 200;

    private static final String KEPT_BYTES = "1024";

    @TempDir Path dir;

    @Test
    void memberRestoredFromSnapshotEnforcesTheSamePermissions() {
        List<String> flags = List.of("--bcrypt-cost=4", "--snapshot-catchup-bytes=" + KEPT_BYTES);
        try (ClusterNode one = ClusterNode.plinth("m1", dir);
                ClusterNode two = ClusterNode.plinth("m2", dir)) {
            one.start(ClusterNode.cluster(List.of(one)), "new", flags).process().awaitReady();
            enableAuth(one.channel());
            Channel alice = as("alice", one, one);
            for (int i = 0; i < KEYS; i++) {
                put(alice, "k" + i);
            }
            var _ =
                    ClusterGrpc.newBlockingStub(as("root", one, one))
                            .memberAdd(
                                    MemberAddRequest.newBuilder()
                                            .addPeerURLs(two.peerUrl())
                                            .build());
            two.start(ClusterNode.cluster(List.of(one, two)), "existing", flags)
                    .process()
                    .awaitReady();
            assertThat(two.process().log()).anyMatch(line -> line.contains("applied snapshot"));

            for (ClusterNode through : List.of(one, two)) {
                Channel caller = as("alice", through, through);
                put(caller, "k/through/" + through);
                assertThatThrownBy(() -> put(caller, "x"))
                        .hasMessageContaining("PERMISSION_DENIED: etcdserver: permission denied");
            }
            long revision = read(one);
            assertThat(read(two)).isEqualTo(revision);
            assertThat(revision).isEqualTo(1 + KEYS + 2);
            assertThat(hash(two, one, revision)).isEqualTo(hash(one, one, revision));
        }
    }

    private static void enableAuth(Channel nobody) {
        AuthGrpc.AuthBlockingStub auth = AuthGrpc.newBlockingStub(nobody);
        for (String user : List.of("root", "alice")) {
            var _ =
                    auth.userAdd(
                            AuthUserAddRequest.newBuilder()
                                    .setName(user)
                                    .setPassword(user + "-pw")
                                    .build());
            String role = user + (user.equals("root") ? "" : "-role");
            var _ = auth.roleAdd(AuthRoleAddRequest.newBuilder().setName(role).build());
            var _ =
                    auth.userGrantRole(
                            AuthUserGrantRoleRequest.newBuilder()
                                    .setUser(user)
                                    .setRole(role)
                                    .build());
        }
        Permission ofKeysWithK =
                Permission.newBuilder()
                        .setPermType(Permission.Type.READWRITE)
                        .setKey(ByteString.copyFromUtf8("k"))
                        .setRangeEnd(ByteString.copyFromUtf8("l"))
                        .build();
        var _ =
                auth.roleGrantPermission(
                        AuthRoleGrantPermissionRequest.newBuilder()
                                .setName("alice-role")
                                .setPerm(ofKeysWithK)
                                .build());
        var _ = auth.authEnable(AuthEnableRequest.getDefaultInstance());
    }

    /** A channel to one member, with a token from another one. */
    private static Channel as(String user, ClusterNode asked, ClusterNode used) {
        String token =
                AuthGrpc.newBlockingStub(asked.channel())
                        .withWaitForReady()
                        .withDeadlineAfter(CALL_SECONDS, TimeUnit.SECONDS)
                        .authenticate(
                                AuthenticateRequest.newBuilder()
                                        .setName(user)
                                        .setPassword(user + "-pw")
                                        .build())
                        .getToken();
        Metadata headers = new Metadata();
        headers.put(Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER), token);
        return ClientInterceptors.intercept(
                used.channel(), MetadataUtils.newAttachHeadersInterceptor(headers));
    }

    private static void put(Channel caller, String key) {
        var _ =
                KVGrpc.newBlockingStub(caller)
                        .withDeadlineAfter(CALL_SECONDS, TimeUnit.SECONDS)
                        .put(PutRequest.newBuilder().setKey(ByteString.copyFromUtf8(key)).build());
    }

    /** The revision of a linearizable read through a member. */
    private static long read(ClusterNode node) {
        return KVGrpc.newBlockingStub(as("root", node, node))
                .range(RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8("k0")).build())
                .getHeader()
                .getRevision();
    }

    private static int hash(ClusterNode node, ClusterNode asked, long revision) {
        return MaintenanceGrpc.newBlockingStub(as("root", asked, node))
                .hashKV(HashKVRequest.newBuilder().setRevision(revision).build())
                .getHash();
    }
}
