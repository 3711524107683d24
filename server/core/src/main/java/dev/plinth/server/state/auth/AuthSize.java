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
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Estimates the heap that users and roles take. Add all roles before the first user. */
public final class AuthSize {
    /**
     * The heap for one permission of one user. Each user has its own tree of the permissions of all
     * its roles.
     */
    private static final long USER_PERMISSION_BYTES = 80;

    /** The heap for the interval of one permission, which the trees of all users share. */
    private static final long INTERVAL_BYTES = 208;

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
    private final Set<String> heldRoles = new HashSet<>();
    private long bytes;

    public long bytes() {
        return bytes;
    }

    /** Adds a stored role. Throws an {@link IllegalStateException} if it is damaged. */
    public void addRole(byte[] key, byte[] value) {
        Role role = AuthStore.parseRole(value);
        permissionCounts.put(AuthNames.decode(key, 0, key.length), role.getKeyPermissionCount());
        bytes += of(role, /* holders= */ 0);
    }

    /** Adds a stored user. Throws an {@link IllegalStateException} if it is damaged. */
    public void addUser(byte[] value) {
        User user = AuthStore.parseUser(value);
        bytes += of(user);
        for (String role : user.getRolesList()) {
            int permissions = permissionCounts.getOrDefault(role, 0);
            boolean isFirstHolder = permissions > 0 && heldRoles.add(role);
            bytes += permissions * (USER_PERMISSION_BYTES + (isFirstHolder ? INTERVAL_BYTES : 0));
        }
    }

    /** The heap for a role, with what it takes for the users who hold it; 0 for null. */
    static long of(@Nullable Role role, int holders) {
        if (role == null) {
            return 0;
        }
        long sum = USER_OR_ROLE_BYTES + HEAP_PER_NAME_BYTE * role.getName().size();
        for (Permission permission : role.getKeyPermissionList()) {
            sum += LIST_ITEM_BYTES + permission.getSerializedSize();
        }
        return sum + role.getKeyPermissionCount() * perPermission(holders);
    }

    /** The heap that a role takes for one further user, if {@code holders} have it; 0 for null. */
    static long ofNextHolder(@Nullable Role role, int holders) {
        return role == null
                ? 0
                : role.getKeyPermissionCount()
                        * (perPermission(holders + 1L) - perPermission(holders));
    }

    private static long perPermission(long holders) {
        return holders == 0 ? 0 : INTERVAL_BYTES + USER_PERMISSION_BYTES * holders;
    }

    /** The heap for a user, without the permissions of its roles; 0 for null. */
    static long of(@Nullable User user) {
        return user == null
                ? 0
                : USER_OR_ROLE_BYTES
                        + HEAP_PER_NAME_BYTE * user.getSerializedSize()
                        + HEAP_PER_UNKNOWN_FIELD_BYTE
                                * user.getOptions().getUnknownFields().getSerializedSize()
                        + LIST_ITEM_BYTES * user.getRolesCount();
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
                        + ofNextHolder(role, state.holdersOf(grant.getRole()).size())
                        + perPermission(1) * pendingRequests;
            }
            case AuthRoleGrantPermissionRequest grant -> {
                long usersWithRole = state.holdersOf(grant.getName()).size();
                yield LIST_ITEM_BYTES
                        + requestHeapBytes
                        + perPermission(usersWithRole + pendingRequests);
            }
            default -> 0;
        };
    }
}
