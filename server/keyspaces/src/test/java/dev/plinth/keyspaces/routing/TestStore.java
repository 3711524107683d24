package dev.plinth.keyspaces.routing;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AuthEnableRequest;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthRoleAddRequest;
import dev.plinth.api.etcdserverpb.AuthRoleListRequest;
import dev.plinth.api.etcdserverpb.AuthStatusRequest;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserGrantRoleRequest;
import dev.plinth.api.etcdserverpb.AuthUserListRequest;
import dev.plinth.api.etcdserverpb.AuthenticateRequest;
import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.HashKVRequest;
import dev.plinth.api.etcdserverpb.HashKVResponse;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseLeasesRequest;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.api.etcdserverpb.MemberListRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.StatusRequest;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.Metadata;
import io.grpc.stub.MetadataUtils;
import java.util.Base64;
import java.util.List;

/** A store with authentication and a secret, as its root sees it. */
record TestStore(String name, ClientPath way) {
    /** Its length is no multiple of three, so Base64 shows one of its repetitions whole. */
    private String secret() {
        String secret = "secret-of-" + name;
        return secret.length() % 3 == 0 ? secret + "-" : secret;
    }

    /** How the secret looks in protobuf and in JSON. */
    List<String> traces() {
        String whole = secret().substring(0, secret().length() / 3 * 3);
        return List.of(secret(), Base64.getEncoder().encodeToString(whole.getBytes(UTF_8)));
    }

    void fill() {
        AuthGrpc.AuthBlockingStub auth = AuthGrpc.newBlockingStub(way.grpc());
        for (String user : List.of("root", EveryCall.USER, secret())) {
            auth.userAdd(AuthUserAddRequest.newBuilder().setName(user).setPassword(name).build());
        }
        for (String role : List.of("root", EveryCall.ROLE, secret())) {
            auth.roleAdd(AuthRoleAddRequest.newBuilder().setName(role).build());
        }
        auth.userGrantRole(
                AuthUserGrantRoleRequest.newBuilder().setUser("root").setRole("root").build());
        LeaseGrpc.newBlockingStub(way.grpc())
                .leaseGrant(
                        LeaseGrantRequest.newBuilder().setID(EveryCall.LEASE).setTTL(3600).build());
        put(way.grpc(), EveryCall.KEY, EveryCall.LEASE);
        put(way.grpc(), "z/" + secret().repeat(4), EveryCall.LEASE);
        auth.authEnable(AuthEnableRequest.getDefaultInstance());
    }

    private void put(Channel channel, String key, long lease) {
        KVGrpc.newBlockingStub(channel)
                .put(
                        PutRequest.newBuilder()
                                .setKey(ByteString.copyFromUtf8(key))
                                .setValue(ByteString.copyFromUtf8(secret().repeat(4)))
                                .setLease(lease)
                                .build());
    }

    /** Undoes what would make its later calls fail early. */
    void recoverFrom(String method) {
        if (method.endsWith("/AuthDisable")) {
            AuthGrpc.newBlockingStub(way.grpc()).authEnable(AuthEnableRequest.getDefaultInstance());
        } else if (method.endsWith("/Alarm")) {
            MaintenanceGrpc.MaintenanceBlockingStub maintenance =
                    MaintenanceGrpc.newBlockingStub(asRoot());
            for (AlarmMember alarm :
                    maintenance.alarm(AlarmRequest.getDefaultInstance()).getAlarmsList()) {
                maintenance.alarm(
                        AlarmRequest.newBuilder()
                                .setAction(AlarmRequest.AlarmAction.DEACTIVATE)
                                .setMemberID(alarm.getMemberID())
                                .setAlarm(alarm.getAlarm())
                                .build());
            }
        } else if (method.matches(".*/(DeleteRange|Put|Txn|Unlock|Resign|Proclaim)")) {
            put(asRoot(), EveryCall.KEY, 0);
        }
    }

    String token() {
        return AuthGrpc.newBlockingStub(way.grpc())
                .authenticate(
                        AuthenticateRequest.newBuilder().setName("root").setPassword(name).build())
                .getToken();
    }

    Channel asRoot() {
        Metadata headers = new Metadata();
        headers.put(Metadata.Key.of("token", Metadata.ASCII_STRING_MARSHALLER), token());
        return ClientInterceptors.intercept(
                way.grpc(), MetadataUtils.newAttachHeadersInterceptor(headers));
    }

    List<Member> members() {
        return ClusterGrpc.newBlockingStub(asRoot())
                .memberList(MemberListRequest.getDefaultInstance())
                .getMembersList();
    }

    /** All that nobody else may change. */
    List<Object> state() {
        Channel root = asRoot();
        MaintenanceGrpc.MaintenanceBlockingStub maintenance = MaintenanceGrpc.newBlockingStub(root);
        AuthGrpc.AuthBlockingStub auth = AuthGrpc.newBlockingStub(root);
        HashKVResponse hash = maintenance.hashKV(HashKVRequest.getDefaultInstance());
        return List.of(
                hash.getHash(),
                hash.getHashRevision(),
                hash.getCompactRevision(),
                auth.authStatus(AuthStatusRequest.getDefaultInstance()).toBuilder()
                        .clearHeader()
                        .build(),
                List.copyOf(auth.userList(AuthUserListRequest.getDefaultInstance()).getUsersList()),
                List.copyOf(auth.roleList(AuthRoleListRequest.getDefaultInstance()).getRolesList()),
                LeaseGrpc.newBlockingStub(root)
                        .leaseLeases(LeaseLeasesRequest.getDefaultInstance())
                        .getLeasesList(),
                maintenance.alarm(AlarmRequest.getDefaultInstance()).getAlarmsList(),
                maintenance.status(StatusRequest.getDefaultInstance()).getDowngradeInfo(),
                members());
    }
}
