package dev.plinth.server.clients.api.lease;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.plinth.api.authpb.Permission;
import dev.plinth.api.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.plinth.api.etcdserverpb.AuthRoleRevokePermissionRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.mvcc.WriteView;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.auth.RequestRights;
import dev.plinth.server.state.result.RefusedException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A lease may only be used by those who may write all its keys, also if they passed before. */
final class LeaseRightsTest {
    private static final long LEASE = 7;
    private static final ByteString FIRST = ByteString.copyFromUtf8("a");
    private static final ByteString END = ByteString.copyFromUtf8("b");

    @Test
    void earlierCheckDoesNotCoverNewKeysOrOtherRights(@TempDir Path folder) {
        try (var around =
                new ServiceSurroundings(folder, MemoryBudget.unbounded(), Runnable::run)) {
            around.addUser("alice", "writer");
            around.apply(
                    InternalRaftRequest.AUTH_ROLE_GRANT_PERMISSION_FIELD_NUMBER,
                    AuthRoleGrantPermissionRequest.newBuilder()
                            .setName("writer")
                            .setPerm(
                                    Permission.newBuilder()
                                            .setPermType(Permission.Type.WRITE)
                                            .setKey(FIRST)
                                            .setRangeEnd(END))
                            .build());
            around.enableAuth();
            AuthStore auth = around.context.state().auth();
            RequestRights rights = new RequestRights(auth, around.store.lessor());
            around.store.lessor().grant(LEASE, 100, 0);
            Caller alice = new Caller("alice", auth.revision());

            put(around, "a1", LEASE);
            assertAllowed(rights, alice);
            put(around, "a2", LEASE);
            assertAllowed(rights, alice);
            put(around, "c", LEASE);
            assertRefused(rights, alice, EtcdError.PERMISSION_DENIED);
            assertRefused(rights, alice, EtcdError.PERMISSION_DENIED);
            put(around, "c", 0);
            assertAllowed(rights, alice);

            around.apply(
                    InternalRaftRequest.AUTH_ROLE_REVOKE_PERMISSION_FIELD_NUMBER,
                    AuthRoleRevokePermissionRequest.newBuilder()
                            .setRole("writer")
                            .setKey(FIRST)
                            .setRangeEnd(END)
                            .build());
            assertRefused(rights, alice, EtcdError.AUTH_REVISION_OLD);
            assertRefused(
                    rights, new Caller("alice", auth.revision()), EtcdError.PERMISSION_DENIED);
        }
    }

    private static void put(ServiceSurroundings around, String key, long lease) {
        try (WriteView view = around.store.write()) {
            view.put(ByteString.copyFromUtf8(key).toByteArray(), new byte[0], lease);
            view.end();
        }
    }

    private static void assertAllowed(RequestRights rights, Caller caller) {
        assertThatCode(() -> rights.checkLease(LEASE, caller)).doesNotThrowAnyException();
    }

    private static void assertRefused(RequestRights rights, Caller caller, EtcdError error) {
        assertThatThrownBy(() -> rights.checkLease(LEASE, caller))
                .isInstanceOfSatisfying(
                        RefusedException.class, e -> assertThat(e.error()).isEqualTo(error));
    }
}
