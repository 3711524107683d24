package dev.plinth.server.interop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.plinth.api.authpb.Permission;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AuthEnableRequest;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthRoleAddRequest;
import dev.plinth.api.etcdserverpb.AuthRoleGetRequest;
import dev.plinth.api.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.plinth.api.etcdserverpb.AuthRoleListRequest;
import dev.plinth.api.etcdserverpb.AuthStatusRequest;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserChangePasswordRequest;
import dev.plinth.api.etcdserverpb.AuthUserGetRequest;
import dev.plinth.api.etcdserverpb.AuthUserGrantRoleRequest;
import dev.plinth.api.etcdserverpb.AuthUserListRequest;
import dev.plinth.api.etcdserverpb.AuthenticateRequest;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.HashKVRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseLeasesRequest;
import dev.plinth.api.etcdserverpb.LeaseRevokeRequest;
import dev.plinth.api.etcdserverpb.LeaseStatus;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.harness.ClusterNode;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.MetadataUtils;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Plinth and the real etcd apply the same log. If one refuses an entry, the other must refuse it
 * too, or their states diverge. The requests here pass all checks in clients and in the API, so
 * only the state machine can refuse them. Each is sent through both members. After each, both
 * members must have the same keys, users, roles, leases and alarms.
 */
class ApplyAgreementIT {
    private static final List<String> FLAGS = List.of("--bcrypt-cost=4");
    private static final Metadata.Key<String> TOKEN =
            Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER);
    private static final int UNKNOWN = 7;

    @TempDir Path dir;

    private final List<ClusterNode> members = new ArrayList<>();
    private String token = "";

    @AfterEach
    void stop() {
        members.forEach(ClusterNode::close);
    }

    @Test
    void bothMembersRefuseTheSameEntries() {
        members.add(ClusterNode.etcd("e1", dir));
        members.add(ClusterNode.plinth("p1", dir));
        String cluster = ClusterNode.cluster(members);
        members.forEach(node -> node.start(cluster, "new", FLAGS));
        members.forEach(node -> node.process().awaitReady());
        members.getLast().putPatiently(bytes("k"), bytes("v"));

        revisionsThatAreNotThere();
        unknownNumbers();
        hashesOfClients();
        namesBeyondTheFirstPlane();
        intervalsThatEndBeforeTheyBegin();
    }

    private void revisionsThatAreNotThere() {
        for (long revision : new long[] {-2, -1, 2, 1000}) {
            throughEach(
                    "a put beside a list at revision " + revision,
                    to ->
                            keys(to).txn(
                                            TxnRequest.newBuilder()
                                                    .addSuccess(listAt(revision))
                                                    .addSuccess(put("k"))
                                                    .build()));
        }
    }

    private void unknownNumbers() {
        throughEach(
                "a comparison of unknown kind",
                to ->
                        keys(to).txn(
                                        TxnRequest.newBuilder()
                                                .addCompare(
                                                        Compare.newBuilder()
                                                                .setKey(bytes("k"))
                                                                .setTargetValue(UNKNOWN)
                                                                .setResultValue(UNKNOWN))
                                                .addSuccess(put("k"))
                                                .build()));
        // etcd 3.5 crashes when it applies such an alarm, so Plinth never proposes one.
        assertThatThrownBy(() -> alarm(members.getLast().channel(), 1))
                .hasMessage("INVALID_ARGUMENT: etcdserver: unknown alarm type 7");
        for (int action : new int[] {0, 2}) {
            throughEach("an alarm of unknown kind", to -> alarm(to, action));
        }
        throughEach("a role", to -> auth(to).roleAdd(role("r")));
        throughEach("a permission of unknown kind", to -> grant(to, "r", UNKNOWN, "a", ""));
    }

    /** Clients may send a password hash, which may be invalid. */
    private void hashesOfClients() {
        throughEach(
                "a user",
                to ->
                        auth(to).userAdd(
                                        AuthUserAddRequest.newBuilder()
                                                .setName("alice")
                                                .setPassword("pw")
                                                .build()));
        for (String hash :
                List.of("YWI=", "YWI", "YW\nI=", "YWJ=", "Y===", "YWI=YWI=", "-_-_", "")) {
            throughEach(
                    "the hash '" + hash + "'",
                    to ->
                            auth(to).userChangePassword(
                                            AuthUserChangePasswordRequest.newBuilder()
                                                    .setName("alice")
                                                    .setHashedPassword(hash)
                                                    .build()));
        }
    }

    /** UTF-16 and UTF-8 order these differently. */
    private void namesBeyondTheFirstPlane() {
        for (String role : List.of("\uff21", "\ud83d\ude00", "z")) {
            throughEach("role " + role, to -> auth(to).roleAdd(role(role)));
            throughEach("grant of " + role, to -> auth(to).userGrantRole(grant("alice", role)));
        }
    }

    private void intervalsThatEndBeforeTheyBegin() {
        throughEach("an empty interval", to -> grant(to, "r", 2, "c", "c"));
        throughEach("an inverted interval", to -> grant(to, "r", 2, "c", "b"));
        throughEach("an interval without begin", to -> grant(to, "r", 2, "", "b"));
        for (String range : List.of("c-d", "e-z")) {
            throughEach(
                    "rights on " + range,
                    to -> grant(to, "r", 2, range.substring(0, 1), range.substring(2)));
        }
        throughEach("the role", to -> auth(to).userGrantRole(grant("alice", "r")));
        throughEach(
                "a lease",
                to ->
                        LeaseGrpc.newBlockingStub(to)
                                .leaseGrant(
                                        LeaseGrantRequest.newBuilder()
                                                .setID(UNKNOWN)
                                                .setTTL(3600)
                                                .build()));
        Channel any = members.getFirst().channel();
        for (String user : List.of("root", "bob")) {
            var _ =
                    auth(any)
                            .userAdd(
                                    AuthUserAddRequest.newBuilder()
                                            .setName(user)
                                            .setPassword("pw")
                                            .build());
        }
        var _ = auth(any).userGrantRole(grant("root", "root"));
        var _ = auth(any).userGrantRole(grant("bob", "r"));
        var _ = auth(any).authEnable(AuthEnableRequest.getDefaultInstance());
        token = login("root");
        String bob = login("bob");
        for (String end : List.of("b", "c", "d", "e", "k", "\0")) {
            throughEach(
                    "a put beside a list from k to " + end,
                    to ->
                            keys(as(bob, to))
                                    .txn(
                                            TxnRequest.newBuilder()
                                                    .addSuccess(list("k", end))
                                                    .addSuccess(put("k"))
                                                    .build()));
            throughEach(
                    "a put beside a deletion from k to " + end,
                    to ->
                            keys(as(bob, to))
                                    .txn(
                                            TxnRequest.newBuilder()
                                                    .addSuccess(delete("k", end))
                                                    .addSuccess(put("j"))
                                                    .build()));
        }
        throughEach(
                "the end of a lease, by nobody",
                to ->
                        LeaseGrpc.newBlockingStub(to)
                                .leaseRevoke(
                                        LeaseRevokeRequest.newBuilder().setID(UNKNOWN).build()));
    }

    // --- requests ---

    private static ByteString bytes(String text) {
        return ByteString.copyFromUtf8(text);
    }

    private static KVGrpc.KVBlockingStub keys(Channel to) {
        return KVGrpc.newBlockingStub(to);
    }

    private static AuthGrpc.AuthBlockingStub auth(Channel to) {
        return AuthGrpc.newBlockingStub(to);
    }

    private static RequestOp put(String key) {
        return RequestOp.newBuilder()
                .setRequestPut(PutRequest.newBuilder().setKey(bytes(key)).setValue(bytes("w")))
                .build();
    }

    private static RequestOp list(String key, String end) {
        return RequestOp.newBuilder()
                .setRequestRange(
                        RangeRequest.newBuilder().setKey(bytes(key)).setRangeEnd(bytes(end)))
                .build();
    }

    private static RequestOp listAt(long revision) {
        return RequestOp.newBuilder()
                .setRequestRange(RangeRequest.newBuilder().setKey(bytes("k")).setRevision(revision))
                .build();
    }

    private static RequestOp delete(String key, String end) {
        return RequestOp.newBuilder()
                .setRequestDeleteRange(
                        DeleteRangeRequest.newBuilder().setKey(bytes(key)).setRangeEnd(bytes(end)))
                .build();
    }

    private static Message alarm(Channel to, int action) {
        return MaintenanceGrpc.newBlockingStub(to)
                .alarm(
                        AlarmRequest.newBuilder()
                                .setActionValue(action)
                                .setMemberID(1)
                                .setAlarmValue(UNKNOWN)
                                .build());
    }

    private static AuthRoleAddRequest role(String name) {
        return AuthRoleAddRequest.newBuilder().setName(name).build();
    }

    private static AuthUserGrantRoleRequest grant(String user, String role) {
        return AuthUserGrantRoleRequest.newBuilder().setUser(user).setRole(role).build();
    }

    private static Message grant(Channel to, String role, int kind, String key, String end) {
        return auth(to).roleGrantPermission(
                        AuthRoleGrantPermissionRequest.newBuilder()
                                .setName(role)
                                .setPerm(
                                        Permission.newBuilder()
                                                .setPermTypeValue(kind)
                                                .setKey(bytes(key))
                                                .setRangeEnd(bytes(end)))
                                .build());
    }

    private String login(String user) {
        return auth(members.getFirst().channel())
                .authenticate(
                        AuthenticateRequest.newBuilder().setName(user).setPassword("pw").build())
                .getToken();
    }

    private static Channel as(String token, Channel to) {
        Metadata headers = new Metadata();
        headers.put(TOKEN, token);
        return ClientInterceptors.intercept(to, MetadataUtils.newAttachHeadersInterceptor(headers));
    }

    // --- comparison ---

    private void throughEach(String what, Function<Channel, Message> request) {
        members.forEach(node -> through(node, what, request));
    }

    private void through(ClusterNode node, String what, Function<Channel, Message> request) {
        String response;
        try {
            response = "carried out: " + request.apply(node.channel());
        } catch (StatusRuntimeException refused) {
            response = String.valueOf(refused.getMessage());
        }
        assertThat(state(members.getLast()))
                .as("after %s through %s, %s", what, node, response)
                .isEqualTo(state(members.getFirst()));
    }

    /** Everything that log entries can change, as this member has it. */
    private String state(ClusterNode node) {
        Channel to = token.isEmpty() ? node.channel() : as(token, node.channel());
        // Waits until this member has applied everything that the other one has answered.
        long revision =
                keys(to).range(RangeRequest.newBuilder().setKey(bytes("k")).build())
                        .getHeader()
                        .getRevision();
        StringBuilder state = new StringBuilder("revision " + revision);
        state.append(" hash ")
                .append(
                        MaintenanceGrpc.newBlockingStub(to)
                                .hashKV(HashKVRequest.getDefaultInstance())
                                .getHash());
        state.append(" auth ")
                .append(
                        auth(to).authStatus(AuthStatusRequest.getDefaultInstance())
                                .getAuthRevision());
        state.append(" leases ")
                .append(
                        LeaseGrpc.newBlockingStub(to)
                                .leaseLeases(LeaseLeasesRequest.getDefaultInstance())
                                .getLeasesList()
                                .stream()
                                .map(LeaseStatus::getID)
                                .toList());
        state.append(" alarms ")
                .append(
                        MaintenanceGrpc.newBlockingStub(to)
                                .alarm(AlarmRequest.getDefaultInstance())
                                .getAlarmsList());
        List<String> roles =
                auth(to).roleList(AuthRoleListRequest.getDefaultInstance()).getRolesList();
        state.append(" roles ").append(roles);
        for (String role : roles) {
            state.append(
                    auth(to).roleGet(AuthRoleGetRequest.newBuilder().setRole(role).build())
                            .getPermList());
        }
        for (String user :
                auth(to).userList(AuthUserListRequest.getDefaultInstance()).getUsersList()) {
            state.append(' ').append(user);
            state.append(
                    auth(to).userGet(AuthUserGetRequest.newBuilder().setName(user).build())
                            .getRolesList());
        }
        return state.toString();
    }
}
