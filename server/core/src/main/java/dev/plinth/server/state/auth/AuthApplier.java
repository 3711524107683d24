package dev.plinth.server.state.auth;

import static dev.plinth.server.state.auth.AuthNames.parse;
import static dev.plinth.server.state.auth.AuthNames.readable;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import dev.plinth.api.authpb.Permission;
import dev.plinth.api.authpb.Role;
import dev.plinth.api.authpb.User;
import dev.plinth.api.etcdserverpb.AuthRoleAddRequest;
import dev.plinth.api.etcdserverpb.AuthRoleDeleteRequest;
import dev.plinth.api.etcdserverpb.AuthRoleGetRequest;
import dev.plinth.api.etcdserverpb.AuthRoleGetResponse;
import dev.plinth.api.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.plinth.api.etcdserverpb.AuthRoleListResponse;
import dev.plinth.api.etcdserverpb.AuthRoleRevokePermissionRequest;
import dev.plinth.api.etcdserverpb.AuthStatusResponse;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserChangePasswordRequest;
import dev.plinth.api.etcdserverpb.AuthUserDeleteRequest;
import dev.plinth.api.etcdserverpb.AuthUserGetRequest;
import dev.plinth.api.etcdserverpb.AuthUserGetResponse;
import dev.plinth.api.etcdserverpb.AuthUserGrantRoleRequest;
import dev.plinth.api.etcdserverpb.AuthUserListResponse;
import dev.plinth.api.etcdserverpb.AuthUserRevokeRoleRequest;
import dev.plinth.api.etcdserverpb.AuthenticateResponse;
import dev.plinth.api.etcdserverpb.InternalAuthenticateRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.key.KeyBytes;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.result.RefusedException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;

/**
 * Executes the log entries that manage users, roles and authentication. Only the apply loop may use
 * this class.
 */
public final class AuthApplier {
    private static final Comparator<ByteString> ORDER =
            ByteString.unsignedLexicographicalComparator();

    /** Requests that do not need the root role. Some of them check the caller themselves. */
    private static final Set<Integer> OPEN_TO_ALL =
            Set.of(
                    InternalRaftRequest.AUTH_STATUS_FIELD_NUMBER,
                    InternalRaftRequest.AUTHENTICATE_FIELD_NUMBER,
                    InternalRaftRequest.AUTH_USER_GET_FIELD_NUMBER,
                    InternalRaftRequest.AUTH_ROLE_GET_FIELD_NUMBER);

    private final AuthStore store;
    private final BooleanSupplier showsFullAccessForRoot;

    /**
     * Uses the given store.
     *
     * @param showsFullAccessForRoot true if responses describe the root role as having permission
     *     for everything, like etcd since 3.6; false if they show the permissions granted to it,
     *     like 3.5. This does not affect any state
     */
    public AuthApplier(AuthStore store, BooleanSupplier showsFullAccessForRoot) {
        this.store = store;
        this.showsFullAccessForRoot = showsFullAccessForRoot;
    }

    public AuthStore store() {
        return store;
    }

    /** Whether this field of {@code InternalRaftRequest} is an auth request. */
    public static boolean handles(int field) {
        return field >= InternalRaftRequest.AUTH_ENABLE_FIELD_NUMBER
                && field <= InternalRaftRequest.AUTH_ROLE_REVOKE_PERMISSION_FIELD_NUMBER;
    }

    /** Whether this auth request changes nothing and etcd only executes it for a waiting client. */
    public static boolean onlyReads(int field) {
        return field == InternalRaftRequest.AUTH_USER_GET_FIELD_NUMBER
                || field == InternalRaftRequest.AUTH_ROLE_GET_FIELD_NUMBER;
    }

    /** Executes a request, and logs what it has changed. */
    public MessageLite apply(int field, ByteString request, Caller caller, long index, Log log)
            throws RefusedException, InvalidProtocolBufferException {
        AuthState before = store.state();
        MessageLite response = apply(field, request, caller, index);
        AuthLog.logChange(field, request, before, store.state(), log);
        return response;
    }

    /**
     * Executes a request.
     *
     * @param index the log index before this entry, which becomes part of a token
     * @return the response without its header
     */
    public MessageLite apply(int field, ByteString request, Caller caller, long index)
            throws RefusedException, InvalidProtocolBufferException {
        if (!OPEN_TO_ALL.contains(field)) {
            store.checkAdmin(caller);
        }
        switch (field) {
            case InternalRaftRequest.AUTH_ENABLE_FIELD_NUMBER -> enable();
            case InternalRaftRequest.AUTH_DISABLE_FIELD_NUMBER -> disable();
            case InternalRaftRequest.AUTH_STATUS_FIELD_NUMBER -> {
                return AuthStatusResponse.newBuilder()
                        .setEnabled(store.isEnabled())
                        .setAuthRevision(store.revision())
                        .build();
            }
            case InternalRaftRequest.AUTHENTICATE_FIELD_NUMBER -> {
                return authenticate(
                        parse(InternalAuthenticateRequest.getDefaultInstance(), request), index);
            }
            case InternalRaftRequest.AUTH_USER_ADD_FIELD_NUMBER ->
                    addUser(parse(AuthUserAddRequest.getDefaultInstance(), request));
            case InternalRaftRequest.AUTH_USER_DELETE_FIELD_NUMBER ->
                    deleteUser(
                            parse(AuthUserDeleteRequest.getDefaultInstance(), request).getName());
            case InternalRaftRequest.AUTH_USER_GET_FIELD_NUMBER -> {
                return getUser(
                        parse(AuthUserGetRequest.getDefaultInstance(), request).getName(), caller);
            }
            case InternalRaftRequest.AUTH_USER_CHANGE_PASSWORD_FIELD_NUMBER ->
                    changePassword(
                            parse(AuthUserChangePasswordRequest.getDefaultInstance(), request));
            case InternalRaftRequest.AUTH_USER_GRANT_ROLE_FIELD_NUMBER ->
                    grantRole(parse(AuthUserGrantRoleRequest.getDefaultInstance(), request));
            case InternalRaftRequest.AUTH_USER_REVOKE_ROLE_FIELD_NUMBER ->
                    revokeRole(parse(AuthUserRevokeRoleRequest.getDefaultInstance(), request));
            case InternalRaftRequest.AUTH_USER_LIST_FIELD_NUMBER -> {
                return AuthUserListResponse.newBuilder()
                        .addAllUsers(readable(store.state().users.keySet()))
                        .build();
            }
            case InternalRaftRequest.AUTH_ROLE_LIST_FIELD_NUMBER -> {
                return AuthRoleListResponse.newBuilder()
                        .addAllRoles(readable(store.state().roles.keySet()))
                        .build();
            }
            case InternalRaftRequest.AUTH_ROLE_ADD_FIELD_NUMBER ->
                    addRole(parse(AuthRoleAddRequest.getDefaultInstance(), request).getName());
            case InternalRaftRequest.AUTH_ROLE_DELETE_FIELD_NUMBER ->
                    deleteRole(
                            parse(AuthRoleDeleteRequest.getDefaultInstance(), request).getRole());
            case InternalRaftRequest.AUTH_ROLE_GET_FIELD_NUMBER -> {
                return getRole(
                        parse(AuthRoleGetRequest.getDefaultInstance(), request).getRole(), caller);
            }
            case InternalRaftRequest.AUTH_ROLE_GRANT_PERMISSION_FIELD_NUMBER ->
                    grantPermission(
                            parse(AuthRoleGrantPermissionRequest.getDefaultInstance(), request));
            case InternalRaftRequest.AUTH_ROLE_REVOKE_PERMISSION_FIELD_NUMBER ->
                    revokePermission(
                            parse(AuthRoleRevokePermissionRequest.getDefaultInstance(), request));
            default -> throw new IllegalStateException("log entry of unknown kind " + field);
        }
        // The other responses only have a header, and empty messages of all types are encoded
        // alike.
        return AuthUserListResponse.getDefaultInstance();
    }

    private void enable() throws RefusedException {
        if (store.isEnabled()) {
            return;
        }
        User root = store.state().users.get(AuthState.ROOT);
        if (root == null) {
            throw RefusedException.of(EtcdError.ROOT_USER_MISSING);
        }
        if (!root.getRolesList().contains(AuthState.ROOT)) {
            throw RefusedException.of(EtcdError.ROOT_ROLE_MISSING);
        }
        store.setEnabled(true);
    }

    private void disable() {
        if (store.isEnabled()) {
            store.setEnabled(false);
        }
    }

    /** Creates a token. The member that received the request has already checked the password. */
    private AuthenticateResponse authenticate(InternalAuthenticateRequest request, long index)
            throws RefusedException {
        if (!store.isEnabled()) {
            throw RefusedException.of(EtcdError.AUTH_NOT_ENABLED);
        }
        User user = store.state().users.get(request.getName());
        if (user == null || user.getOptions().getNoPassword()) {
            throw RefusedException.of(EtcdError.AUTHENTICATION_FAILED);
        }
        // This takes the map's own String object, since a copy of a long name for each token would
        // fill the heap.
        String name = store.state().users.sharedKey(request.getName());
        String token = store.tokens().assign(request.getSimpleToken(), name, index);
        return AuthenticateResponse.newBuilder().setToken(token).build();
    }

    private void addUser(AuthUserAddRequest request) throws RefusedException {
        if (request.getName().isEmpty()) {
            throw RefusedException.of(EtcdError.USER_NAME_EMPTY);
        }
        if (store.state().users.containsKey(request.getName())) {
            throw RefusedException.of(EtcdError.USER_EXISTS);
        }
        AuthNames.checkLength(request.getName());
        User.Builder user = User.newBuilder().setName(AuthNames.bytes(request.getName()));
        user.setOptions(request.getOptions());
        if (!request.getOptions().getNoPassword()) {
            user.setPassword(
                    passwordHashToStore(request.getPassword(), request.getHashedPassword()));
        }
        store.putUser(request.getName(), user.build());
    }

    /**
     * Returns the password hash to store. A client may send a hash itself, in any format, and all
     * members must make the same decision about it. Members before 3.5 put the plain password into
     * the entry, and each member hashes it.
     */
    private ByteString passwordHashToStore(String password, String hashedPassword)
            throws RefusedException {
        if (!password.isEmpty() && hashedPassword.isEmpty()) {
            return passwordHashToStore(/* password= */ "", store.passwords().hash(password));
        }
        byte[] hash = GoBase64.decode(hashedPassword);
        if (hash == null) {
            throw RefusedException.withUnknownStatus(AuthStore.NO_PASSWORD_USER);
        }
        return ByteString.copyFrom(hash);
    }

    /** Returns the user, or refuses the request if there is none. */
    private User requireUser(String name) throws RefusedException {
        User user = store.state().users.get(name);
        if (user == null) {
            throw RefusedException.of(EtcdError.USER_NOT_FOUND);
        }
        return user;
    }

    /** Returns the role, or refuses the request if there is none. */
    private Role requireRole(String name) throws RefusedException {
        Role role = store.state().roles.get(name);
        if (role == null) {
            throw RefusedException.of(EtcdError.ROLE_NOT_FOUND);
        }
        return role;
    }

    private void deleteUser(String name) throws RefusedException {
        if (store.isEnabled() && name.equals(AuthState.ROOT)) {
            throw RefusedException.of(EtcdError.INVALID_AUTH_MANAGEMENT);
        }
        requireUser(name);
        // Null deletes the user.
        store.putUser(name, null);
        store.tokens().forgetUser(name);
    }

    /**
     * Any user may ask for their own data. Like etcd, this only compares the names. So an anonymous
     * caller who asks for the empty name passes the check, and gets "user not found".
     */
    private AuthUserGetResponse getUser(String name, Caller caller) throws RefusedException {
        if (!caller.user().equals(name)) {
            store.checkAdmin(caller);
        }
        return AuthUserGetResponse.newBuilder()
                .addAllRoles(readable(requireUser(name).getRolesList()))
                .build();
    }

    private void changePassword(AuthUserChangePasswordRequest request) throws RefusedException {
        User user = requireUser(request.getName());
        User.Builder changed = user.toBuilder();
        if (user.getOptions().getNoPassword()) {
            changed.clearPassword();
        } else {
            changed.setPassword(
                    passwordHashToStore(request.getPassword(), request.getHashedPassword()));
        }
        store.putUser(request.getName(), changed.build());
        store.tokens().forgetUser(request.getName());
    }

    private void grantRole(AuthUserGrantRoleRequest request) throws RefusedException {
        User user = requireUser(request.getUser());
        // The root role can be granted without having been created.
        if (!request.getRole().equals(AuthState.ROOT)) {
            requireRole(request.getRole());
        }
        if (user.getRolesList().contains(request.getRole())) {
            return;
        }
        List<String> roles = new ArrayList<>(user.getRolesList());
        roles.add(request.getRole());
        roles.sort(AuthState.NAME_ORDER);
        store.putUser(request.getUser(), user.toBuilder().clearRoles().addAllRoles(roles).build());
    }

    private void revokeRole(AuthUserRevokeRoleRequest request) throws RefusedException {
        boolean isRoot =
                request.getName().equals(AuthState.ROOT)
                        && request.getRole().equals(AuthState.ROOT);
        if (store.isEnabled() && isRoot) {
            throw RefusedException.of(EtcdError.INVALID_AUTH_MANAGEMENT);
        }
        User user = requireUser(request.getName());
        if (!user.getRolesList().contains(request.getRole())) {
            throw RefusedException.of(EtcdError.ROLE_NOT_GRANTED);
        }
        store.putUser(request.getName(), withoutRole(user, request.getRole()));
    }

    private static User withoutRole(User user, String role) {
        List<String> roles = new ArrayList<>(user.getRolesList());
        roles.remove(role);
        return user.toBuilder().clearRoles().addAllRoles(roles).build();
    }

    private void addRole(String name) throws RefusedException {
        if (name.isEmpty()) {
            throw RefusedException.of(EtcdError.ROLE_NAME_EMPTY);
        }
        if (store.state().roles.containsKey(name)) {
            throw RefusedException.of(EtcdError.ROLE_EXISTS);
        }
        AuthNames.checkLength(name);
        store.putRole(name, Role.newBuilder().setName(AuthNames.bytes(name)).build());
    }

    private void deleteRole(String name) throws RefusedException {
        if (store.isEnabled() && name.equals(AuthState.ROOT)) {
            throw RefusedException.of(EtcdError.INVALID_AUTH_MANAGEMENT);
        }
        requireRole(name);
        store.removeRole(name, user -> withoutRole(user, name));
    }

    private AuthRoleGetResponse getRole(String name, Caller caller) throws RefusedException {
        User user = store.state().users.get(caller.user());
        boolean callerHasRole = user != null && user.getRolesList().contains(name);
        if (!callerHasRole) {
            store.checkAdmin(caller);
        }
        Role role = requireRole(name);
        AuthRoleGetResponse.Builder response = AuthRoleGetResponse.newBuilder();
        if (name.equals(AuthState.ROOT) && showsFullAccessForRoot.getAsBoolean()) {
            Permission everything =
                    Permission.newBuilder()
                            .setPermType(Permission.Type.READWRITE)
                            .setRangeEnd(KeyBytes.ZERO)
                            .build();
            return response.addPerm(everything).build();
        }
        return response.addAllPerm(role.getKeyPermissionList()).build();
    }

    private void grantPermission(AuthRoleGrantPermissionRequest request) throws RefusedException {
        if (!request.hasPerm()) {
            throw RefusedException.of(EtcdError.PERMISSION_NOT_GIVEN);
        }
        Permission granted = request.getPerm();
        ByteString end = granted.getRangeEnd();
        boolean inverted =
                !end.isEmpty()
                        && !end.equals(KeyBytes.ZERO)
                        && ORDER.compare(granted.getKey(), end) >= 0;
        if (granted.getKey().isEmpty() || inverted) {
            throw RefusedException.of(EtcdError.INVALID_AUTH_MANAGEMENT);
        }
        Role role = requireRole(request.getName());
        List<Permission> permissions = new ArrayList<>(role.getKeyPermissionList());
        // If several permissions have this start key, only the first can be replaced, as in etcd.
        int at = indexOfFirstKeyAtLeast(permissions, granted.getKey());
        // The type may be an undefined number; etcd stores that too.
        Permission stored =
                Permission.newBuilder()
                        .setPermTypeValue(granted.getPermTypeValue())
                        .setKey(granted.getKey())
                        .setRangeEnd(end)
                        .build();
        if (at < permissions.size()
                && permissions.get(at).getKey().equals(granted.getKey())
                && permissions.get(at).getRangeEnd().equals(end)) {
            permissions.set(at, stored);
        } else {
            permissions.add(stored);
            // Permissions with the same key must end up in the same order as in etcd, whose sort is
            // not stable.
            GoSort.sort(permissions, (a, b) -> ORDER.compare(a.getKey(), b.getKey()));
        }
        store.putRole(
                request.getName(),
                role.toBuilder().clearKeyPermission().addAllKeyPermission(permissions).build());
    }

    private static int indexOfFirstKeyAtLeast(List<Permission> permissions, ByteString key) {
        int at = 0;
        while (at < permissions.size() && ORDER.compare(permissions.get(at).getKey(), key) < 0) {
            at++;
        }
        return at;
    }

    private void revokePermission(AuthRoleRevokePermissionRequest request) throws RefusedException {
        Role role = requireRole(request.getRole());
        List<Permission> kept =
                role.getKeyPermissionList().stream()
                        .filter(permission ->
                                !permission.getKey().equals(request.getKey())
                                        || !permission.getRangeEnd().equals(request.getRangeEnd()))
                        .toList();
        if (kept.size() == role.getKeyPermissionCount()) {
            throw RefusedException.of(EtcdError.PERMISSION_NOT_GRANTED);
        }
        store.putRole(
                request.getRole(),
                role.toBuilder().clearKeyPermission().addAllKeyPermission(kept).build());
    }
}
