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
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The complete auth state at one moment. Immutable. A change creates a new state, which shares the
 * unchanged users and roles. A user's permissions are combined from their roles at the first check
 * after a change of that user or of any role.
 */
final class AuthState {
    static final String ROOT = "root";

    /**
     * Sorts names by their bytes, like the database. The order of a user's roles is stored, so it
     * must be the same on all members. Allocates nothing for names in the Basic Multilingual Plane.
     */
    static final Comparator<String> NAME_ORDER = AuthState::compareNames;

    private static final PersistentMap<Boolean> NO_HOLDERS = new PersistentMap<>();

    /** The intervals of a role's permissions, which the trees of all its users share. */
    private record RoleRanges(List<KeyRanges.Range> read, List<KeyRanges.Range> write) {}

    /**
     * What checks have computed, by the user's or role's name. States with the same roles share it.
     */
    private record Cache(Map<String, Rights> rights, Map<String, RoleRanges> ranges) {
        Cache() {
            this(new ConcurrentHashMap<>(), new ConcurrentHashMap<>());
        }
    }

    /** What this version of a user may do. */
    private record Rights(User user, KeyRanges read, KeyRanges write) {}

    final boolean enabled;

    /** The auth revision, which increases when users or roles change. Keys do not affect it. */
    final long revision;

    final PersistentMap<User> users;
    final PersistentMap<Role> roles;

    /** The estimated heap size of this state, once all users have been checked. */
    final long heapBytes;

    /** The names of the users who have each role. The role need not exist. */
    private final PersistentMap<PersistentMap<Boolean>> holders;

    private final Cache cache;

    /** Creates a state without users and roles. */
    AuthState(boolean enabled, long revision) {
        this(
                enabled,
                revision,
                new PersistentMap<>(),
                new PersistentMap<>(),
                /* heapBytes= */ 0,
                new PersistentMap<>(),
                new Cache());
    }

    private AuthState(
            boolean enabled,
            long revision,
            PersistentMap<User> users,
            PersistentMap<Role> roles,
            long heapBytes,
            PersistentMap<PersistentMap<Boolean>> holders,
            Cache cache) {
        this.enabled = enabled;
        this.revision = revision;
        this.users = users;
        this.roles = roles;
        this.heapBytes = heapBytes;
        this.holders = holders;
        this.cache = cache;
    }

    AuthState with(boolean newEnabled, long newRevision) {
        return new AuthState(newEnabled, newRevision, users, roles, heapBytes, holders, cache);
    }

    /** Returns a state with this user, or without one of this name if {@code user} is null. */
    AuthState withUser(String name, @Nullable User user) {
        User old = users.get(name);
        String sharedName = users.sharedKey(name);
        Set<String> lost = rolesOf(old);
        PersistentMap<PersistentMap<Boolean>> changed = holders;
        long bytes = heapBytes + AuthSize.of(user) - AuthSize.of(old);
        for (String role : rolesOf(user)) {
            if (!lost.remove(role)) {
                changed = changed.with(role, holdersOf(role).with(sharedName, true));
                bytes += AuthSize.ofNextHolder(roles.get(role), holdersOf(role).size());
            }
        }
        for (String role : lost) {
            PersistentMap<Boolean> rest = holdersOf(role).with(name, /* value= */ null);
            changed = changed.with(role, rest.isEmpty() ? null : rest);
            bytes -= AuthSize.ofNextHolder(roles.get(role), rest.size());
        }
        cache.rights().remove(name);
        return new AuthState(
                enabled, revision, users.with(name, user), roles, bytes, changed, cache);
    }

    private static Set<String> rolesOf(@Nullable User user) {
        return new HashSet<>(user == null ? List.of() : user.getRolesList());
    }

    /** Returns a state with this role, or without one of this name if {@code role} is null. */
    AuthState withRole(String name, @Nullable Role role) {
        Role old = roles.get(name);
        int holderCount = holdersOf(name).size();
        return new AuthState(
                enabled,
                revision,
                users,
                roles.with(name, role),
                heapBytes + AuthSize.of(role, holderCount) - AuthSize.of(old, holderCount),
                holders,
                new Cache());
    }

    /** The users who have a role, as the keys of the result. */
    PersistentMap<Boolean> holdersOf(String role) {
        PersistentMap<Boolean> found = holders.get(role);
        return found == null ? NO_HOLDERS : found;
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

    // A changed user is a new object, and comparing the content would take long.
    @SuppressWarnings("ReferenceEquality")
    private @Nullable Rights rightsOf(String name) {
        User user = users.get(name);
        if (user == null) {
            return null;
        }
        Rights cached = cache.rights().get(name);
        if (cached == null || cached.user() != user) {
            cached = combineRoles(user);
            cache.rights().put(users.sharedKey(name), cached);
        }
        return cached;
    }

    private Rights combineRoles(User user) {
        List<KeyRanges.Range> read = new ArrayList<>();
        List<KeyRanges.Range> write = new ArrayList<>();
        for (String name : user.getRolesList()) {
            Role role = roles.get(name);
            if (role != null) {
                RoleRanges ranges = cache.ranges().computeIfAbsent(name, _ -> rangesOf(role));
                read.addAll(ranges.read());
                write.addAll(ranges.write());
            }
        }
        return new Rights(user, KeyRanges.of(read), KeyRanges.of(write));
    }

    private static RoleRanges rangesOf(Role role) {
        List<KeyRanges.Range> read = new ArrayList<>();
        List<KeyRanges.Range> write = new ArrayList<>();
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
        return new RoleRanges(read, write);
    }

    boolean isRoot(String user) {
        return holdersOf(ROOT).containsKey(user);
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
        Rights callerRights = rightsOf(caller.user());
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
