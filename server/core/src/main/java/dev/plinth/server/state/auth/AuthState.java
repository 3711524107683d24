package dev.plinth.server.state.auth;

import com.google.protobuf.ByteString;
import dev.plinth.api.authpb.Permission;
import dev.plinth.api.authpb.Role;
import dev.plinth.api.authpb.User;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.RefusedException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The complete auth state at one moment. Immutable. Each user's permissions are combined from their
 * roles when the state is created, so a check takes two lookups.
 */
final class AuthState {
    static final String ROOT = "root";

    /**
     * Sorts names by their bytes, like the database. The order of a user's roles is stored, so it
     * must be the same on all members. Allocates nothing for names in the Basic Multilingual Plane.
     */
    static final Comparator<String> NAME_ORDER = AuthState::compareNames;

    private record Rights(KeyRanges read, KeyRanges write) {}

    final boolean enabled;

    /** The auth revision, which increases when users or roles change. Keys do not affect it. */
    final long revision;

    final SortedMap<String, User> users;
    final SortedMap<String, Role> roles;
    private final Map<String, Rights> rights = new HashMap<>();

    /** The estimated heap size of this state; negative until it is first computed. */
    private volatile long heapBytes = -1;

    AuthState(
            boolean enabled,
            long revision,
            SortedMap<String, User> users,
            SortedMap<String, Role> roles) {
        this.enabled = enabled;
        this.revision = revision;
        this.users = new TreeMap<>(users);
        this.roles = new TreeMap<>(roles);
        users.forEach((name, user) -> rights.put(name, rightsOf(user)));
    }

    private static int compareNames(String a, String b) {
        int common = Math.min(a.length(), b.length());
        for (int i = 0; i < common; i++) {
            char left = a.charAt(i);
            char right = b.charAt(i);
            if (left != right) {
                // Surrogates sort before U+E000 to U+FFFF in UTF-16, but after them in UTF-8.
                return Character.isSurrogate(left) || Character.isSurrogate(right)
                        ? Arrays.compareUnsigned(AuthNames.encode(a), AuthNames.encode(b))
                        : Character.compare(left, right);
            }
        }
        return Integer.compare(a.length(), b.length());
    }

    private Rights rightsOf(User user) {
        List<KeyRanges.Range> read = new ArrayList<>();
        List<KeyRanges.Range> write = new ArrayList<>();
        for (String name : user.getRolesList()) {
            Role role = roles.get(name);
            if (role == null) {
                continue;
            }
            for (Permission permission : role.getKeyPermissionList()) {
                KeyRanges.Range range =
                        KeyRanges.Range.of(permission.getKey(), permission.getRangeEnd());
                // An undefined type of permission grants nothing.
                switch (permission.getPermType()) {
                    case READ -> read.add(range);
                    case WRITE -> write.add(range);
                    case READWRITE -> {
                        read.add(range);
                        write.add(range);
                    }
                    case UNRECOGNIZED -> {}
                }
            }
        }
        return new Rights(KeyRanges.of(read), KeyRanges.of(write));
    }

    long heapBytes() {
        if (heapBytes < 0) {
            heapBytes = AuthSize.of(this);
        }
        return heapBytes;
    }

    boolean isRoot(String user) {
        User found = users.get(user);
        return found != null && found.getRolesList().contains(ROOT);
    }

    /**
     * Throws unless the caller may write the interval, or read it if {@code write} is false. A
     * caller with the auth revision 0 counts as having no credentials, even if its token names a
     * user.
     */
    void checkKeys(Caller caller, ByteString key, ByteString rangeEnd, boolean write)
            throws RefusedException {
        if (!enabled) {
            return;
        }
        if (caller.authRevision() == 0) {
            throw RefusedException.of(EtcdError.USER_NAME_EMPTY);
        }
        // Unsigned, like in etcd. A service outside the cluster may have signed the caller's JWT,
        // and can put any number into it.
        if (Long.compareUnsigned(caller.authRevision(), revision) < 0) {
            throw RefusedException.of(EtcdError.AUTH_REVISION_OLD);
        }
        if (isRoot(caller.user())) {
            return;
        }
        Rights callerRights = rights.get(caller.user());
        if (callerRights == null
                || !permits(write ? callerRights.write() : callerRights.read(), key, rangeEnd)) {
            throw RefusedException.of(EtcdError.PERMISSION_DENIED);
        }
    }

    private static boolean permits(KeyRanges ranges, ByteString key, ByteString rangeEnd) {
        return rangeEnd.isEmpty()
                ? ranges.contains(key)
                : ranges.covers(KeyRanges.Range.of(key, rangeEnd));
    }

    /** Throws if authentication is on and the caller has no credentials. */
    void checkUser(Caller caller) throws RefusedException {
        if (enabled && caller.authRevision() == 0) {
            throw RefusedException.of(EtcdError.USER_NAME_EMPTY);
        }
    }

    /** Throws if authentication is on and the caller does not have the root role. */
    void checkAdmin(Caller caller) throws RefusedException {
        if (!enabled) {
            return;
        }
        // Like etcd, this ignores the caller's auth revision: etcd compares revisions only for
        // requests on keys. So unlike checkKeys, it accepts a JWT with the revision 0, which a
        // service outside the cluster may have signed.
        if (caller.user().isEmpty()) {
            throw RefusedException.of(EtcdError.USER_NAME_EMPTY);
        }
        if (!users.containsKey(caller.user())) {
            throw RefusedException.of(EtcdError.USER_NOT_FOUND);
        }
        if (!isRoot(caller.user())) {
            throw RefusedException.of(EtcdError.PERMISSION_DENIED);
        }
    }
}
