package dev.plinth.server.state.auth;

import com.google.protobuf.MessageLite;
import dev.plinth.api.authpb.Permission;
import dev.plinth.api.authpb.Role;
import dev.plinth.api.authpb.User;
import dev.plinth.api.etcdserverpb.AuthRoleAddRequest;
import dev.plinth.api.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserChangePasswordRequest;
import dev.plinth.api.etcdserverpb.AuthUserGrantRoleRequest;
import java.util.HashMap;
import java.util.Map;

/** Estimates the heap that users and roles take. Add all roles before the first user. */
public final class AuthSize {
    /**
     * The heap for one permission of one user. Each user has its own tree of the permissions of all
     * its roles.
     */
    private static final long USER_PERMISSION_BYTES = 288;

    /** The heap for one user or role, apart from its content. */
    private static final long USER_OR_ROLE_BYTES = 512;

    /** The heap for one permission of a role, or for one role of a user. */
    private static final long LIST_ITEM_BYTES = 128;

    /**
     * The heap per byte of a name: one byte in the message, and up to two in the String that is the
     * key of a map.
     */
    private static final long HEAP_PER_NAME_BYTE = 3;

    /**
     * The heap per byte of unknown protobuf fields, which are kept with several objects for each
     * field.
     */
    private static final long HEAP_PER_UNKNOWN_FIELD_BYTE = 64;

    /**
     * A password hash up to this length counts as no growth, so that a password can change in a
     * store that is full.
     */
    private static final int UNCOUNTED_HASH_CHARS_MAX = 128;

    private final Map<String, Integer> permissionCounts = new HashMap<>();
    private long bytes;

    public long bytes() {
        return bytes;
    }

    /** Adds a stored role. Throws an {@link IllegalStateException} if it is damaged. */
    public void addRole(byte[] key, byte[] value) {
        add(AuthNames.decode(key, 0, key.length), AuthStore.parseRole(value));
    }

    /** Adds a stored user. Throws an {@link IllegalStateException} if it is damaged. */
    public void addUser(byte[] value) {
        add(AuthStore.parseUser(value));
    }

    private void add(String name, Role role) {
        permissionCounts.put(name, role.getKeyPermissionCount());
        bytes += USER_OR_ROLE_BYTES + HEAP_PER_NAME_BYTE * role.getName().size();
        for (Permission permission : role.getKeyPermissionList()) {
            bytes += LIST_ITEM_BYTES + permission.getSerializedSize();
        }
    }

    private void add(User user) {
        bytes += USER_OR_ROLE_BYTES + HEAP_PER_NAME_BYTE * user.getSerializedSize();
        bytes +=
                HEAP_PER_UNKNOWN_FIELD_BYTE
                        * user.getOptions().getUnknownFields().getSerializedSize();
        for (String role : user.getRolesList()) {
            bytes +=
                    LIST_ITEM_BYTES
                            + USER_PERMISSION_BYTES * permissionCounts.getOrDefault(role, 0);
        }
    }

    static long of(AuthState state) {
        AuthSize size = new AuthSize();
        state.roles.forEach(size::add);
        state.users.values().forEach(size::add);
        return size.bytes;
    }

    /**
     * Estimates how much heap an auth request may add.
     *
     * @param pendingRequests how many earlier auth requests are not applied yet. Each of them may
     *     add a user or a permission to the role in this request
     */
    static long growthBytes(AuthState state, MessageLite request, int pendingRequests) {
        long requestHeapBytes = HEAP_PER_NAME_BYTE * request.getSerializedSize();
        return switch (request) {
            case AuthUserAddRequest add ->
                    USER_OR_ROLE_BYTES
                            + requestHeapBytes
                            + HEAP_PER_UNKNOWN_FIELD_BYTE
                                    * add.getOptions().getUnknownFields().getSerializedSize();
            case AuthRoleAddRequest _ -> USER_OR_ROLE_BYTES + requestHeapBytes;
            case AuthUserChangePasswordRequest change ->
                    change.getHashedPassword().length() <= UNCOUNTED_HASH_CHARS_MAX
                            ? 0
                            : requestHeapBytes;
            case AuthUserGrantRoleRequest grant -> {
                Role role = state.roles.getOrDefault(grant.getRole(), Role.getDefaultInstance());
                yield LIST_ITEM_BYTES
                        + requestHeapBytes
                        + USER_PERMISSION_BYTES * (role.getKeyPermissionCount() + pendingRequests);
            }
            case AuthRoleGrantPermissionRequest grant -> {
                long usersWithRole =
                        state.users.values().stream()
                                .filter(user -> user.getRolesList().contains(grant.getName()))
                                .count();
                yield LIST_ITEM_BYTES
                        + requestHeapBytes
                        + USER_PERMISSION_BYTES * (usersWithRole + pendingRequests);
            }
            default -> 0;
        };
    }
}
