package dev.plinth.server.state.auth;

import static dev.plinth.server.state.auth.AuthNames.parse;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.plinth.api.authpb.User;
import dev.plinth.api.etcdserverpb.AuthRoleAddRequest;
import dev.plinth.api.etcdserverpb.AuthRoleDeleteRequest;
import dev.plinth.api.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.plinth.api.etcdserverpb.AuthRoleRevokePermissionRequest;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserChangePasswordRequest;
import dev.plinth.api.etcdserverpb.AuthUserDeleteRequest;
import dev.plinth.api.etcdserverpb.AuthUserGrantRoleRequest;
import dev.plinth.api.etcdserverpb.AuthUserRevokeRoleRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.server.observability.Log;
import java.util.List;

/**
 * Logs changes of users, roles and permissions with the same messages as etcd, because auditors
 * search logs for them.
 */
final class AuthLog {
    private AuthLog() {}

    /**
     * Logs what a request has changed. Call this after the request was applied without an error.
     */
    static void logChange(
            int requestFieldNumber, ByteString request, AuthState before, AuthState after, Log log)
            throws InvalidProtocolBufferException {
        if (before.enabled != after.enabled) {
            log.info(after.enabled ? "enabled authentication" : "disabled authentication");
            return;
        }
        if (before.revision == after.revision) {
            return;
        }
        switch (requestFieldNumber) {
            case InternalRaftRequest.AUTH_USER_ADD_FIELD_NUMBER ->
                    log.info(
                            "added a user",
                            "user-name",
                            parse(AuthUserAddRequest.getDefaultInstance(), request).getName());
            case InternalRaftRequest.AUTH_USER_DELETE_FIELD_NUMBER -> {
                String user = parse(AuthUserDeleteRequest.getDefaultInstance(), request).getName();
                log.info("deleted a user", "user-name", user, "user-roles", roles(before, user));
            }
            case InternalRaftRequest.AUTH_USER_CHANGE_PASSWORD_FIELD_NUMBER -> {
                String user =
                        parse(AuthUserChangePasswordRequest.getDefaultInstance(), request)
                                .getName();
                log.info(
                        "changed a password of a user",
                        "user-name",
                        user,
                        "user-roles",
                        roles(after, user));
            }
            case InternalRaftRequest.AUTH_USER_GRANT_ROLE_FIELD_NUMBER -> {
                var grant = parse(AuthUserGrantRoleRequest.getDefaultInstance(), request);
                log.info(
                        "granted a role to a user",
                        "user-name",
                        grant.getUser(),
                        "user-roles",
                        roles(after, grant.getUser()),
                        "added-role-name",
                        grant.getRole());
            }
            case InternalRaftRequest.AUTH_USER_REVOKE_ROLE_FIELD_NUMBER -> {
                var revoke = parse(AuthUserRevokeRoleRequest.getDefaultInstance(), request);
                log.info(
                        "revoked a role from a user",
                        "user-name",
                        revoke.getName(),
                        "old-user-roles",
                        roles(before, revoke.getName()),
                        "new-user-roles",
                        roles(after, revoke.getName()),
                        "revoked-role-name",
                        revoke.getRole());
            }
            case InternalRaftRequest.AUTH_ROLE_ADD_FIELD_NUMBER ->
                    log.info(
                            "created a role",
                            "role-name",
                            parse(AuthRoleAddRequest.getDefaultInstance(), request).getName());
            case InternalRaftRequest.AUTH_ROLE_DELETE_FIELD_NUMBER ->
                    log.info(
                            "deleted a role",
                            "role-name",
                            parse(AuthRoleDeleteRequest.getDefaultInstance(), request).getRole());
            case InternalRaftRequest.AUTH_ROLE_GRANT_PERMISSION_FIELD_NUMBER -> {
                var grant = parse(AuthRoleGrantPermissionRequest.getDefaultInstance(), request);
                // etcd calls the role a user here.
                log.info(
                        "granted/updated a permission to a user",
                        "user-name",
                        grant.getName(),
                        "permission-name",
                        grant.getPerm().getPermType(),
                        "key",
                        grant.getPerm().getKey().toStringUtf8(),
                        "range-end",
                        grant.getPerm().getRangeEnd().toStringUtf8());
            }
            case InternalRaftRequest.AUTH_ROLE_REVOKE_PERMISSION_FIELD_NUMBER -> {
                var revoke = parse(AuthRoleRevokePermissionRequest.getDefaultInstance(), request);
                log.info(
                        "revoked a permission on range",
                        "role-name",
                        revoke.getRole(),
                        "key",
                        revoke.getKey().toStringUtf8(),
                        "range-end",
                        revoke.getRangeEnd().toStringUtf8());
            }
            default -> {}
        }
    }

    private static List<String> roles(AuthState state, String name) {
        User user = state.users.get(name);
        return user == null ? List.of() : user.getRolesList();
    }
}
