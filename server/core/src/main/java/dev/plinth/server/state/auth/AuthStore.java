package dev.plinth.server.state.auth;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import dev.plinth.api.authpb.Role;
import dev.plinth.api.authpb.User;
import dev.plinth.api.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.plinth.api.etcdserverpb.AuthUserGrantRoleRequest;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.RefusedException;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The users, the roles, and whether authentication is on, as stored in the database. This class
 * also identifies callers, and checks their passwords and permissions.
 *
 * <p>Only the apply loop changes the stored data, while it applies a log entry. Each change creates
 * a new immutable state. Any thread may check permissions. The results depend only on this state,
 * so all members make the same decisions when applying.
 *
 * <pre>
 *  auth       authEnabled -> 01 | 00      authRevision -> u64, big-endian, from 1
 *  authUsers  name -> authpb.User         authRoles  name -> authpb.Role
 * </pre>
 */
public final class AuthStore {
    private static final byte[] ENABLED_KEY = "authEnabled".getBytes(US_ASCII);
    private static final byte[] REVISION_KEY = "authRevision".getBytes(US_ASCII);

    /** etcd's text for a user without a password, and for an invalid hash. */
    static final String NO_PASSWORD_USER =
            "auth: authentication failed, password was given for no password user";

    private final Tokens tokens;
    private final Passwords passwords;
    private Backend backend;
    private volatile AuthState state;

    /**
     * Loads the users and roles from a database. If it has no auth revision yet, this writes
     * revision 1, without a log entry.
     */
    public AuthStore(Backend backend, Tokens tokens, Passwords passwords) {
        this.backend = backend;
        this.tokens = tokens;
        this.passwords = passwords;
        this.state = read(backend);
        if (state.revision == 0) {
            state = state.with(/* newEnabled= */ false, /* newRevision= */ 1);
            backend.beginMaintenance();
            putRevision(1);
            backend.endMaintenance();
        }
    }

    /** Switches to another database, after a snapshot from the leader. */
    public void recover(Backend from) {
        backend = from;
        state = read(from);
        tokens.forgetAll();
    }

    private static AuthState read(Backend backend) {
        byte[] enabled = backend.get(SchemaBucket.AUTH, ENABLED_KEY);
        byte[] revision = backend.get(SchemaBucket.AUTH, REVISION_KEY);
        AuthState[] loaded = {
            new AuthState(
                    enabled != null && enabled.length == 1 && enabled[0] == 1,
                    revision == null || revision.length != Long.BYTES
                            ? 0
                            : ByteBuffer.wrap(revision).getLong())
        };
        backend.forEach(
                SchemaBucket.AUTH_ROLES,
                (key, value) ->
                        loaded[0] =
                                loaded[0].withRole(
                                        AuthNames.decode(key, 0, key.length), parseRole(value)));
        backend.forEach(
                SchemaBucket.AUTH_USERS,
                (key, value) ->
                        loaded[0] =
                                loaded[0].withUser(
                                        AuthNames.decode(key, 0, key.length), parseUser(value)));
        return loaded[0];
    }

    static User parseUser(byte[] value) {
        try {
            return AuthNames.parse(User.getDefaultInstance(), ByteString.copyFrom(value));
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException("bucket authUsers holds a damaged user", e);
        }
    }

    static Role parseRole(byte[] value) {
        try {
            return Role.parseFrom(value);
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException("bucket authRoles holds a damaged role", e);
        }
    }

    Passwords passwords() {
        return passwords;
    }

    AuthState state() {
        return state;
    }

    /** Estimates the heap that the users and roles take. */
    public long heapBytes() {
        return state.heapBytes;
    }

    /**
     * Estimates how much a request may add to {@link #heapBytes}.
     *
     * @param pendingRequests changes that are not applied yet. Each may add a user or a permission
     *     to a role that this request concerns
     */
    public long growthBytes(MessageLite request, int pendingRequests) {
        return AuthSize.growthBytes(state, request, pendingRequests);
    }

    /** The size of the stored role or user that a grant would write again; otherwise 0. */
    public long rewrittenBytes(MessageLite request) {
        MessageLite stored =
                switch (request) {
                    case AuthRoleGrantPermissionRequest grant -> state.roles.get(grant.getName());
                    case AuthUserGrantRoleRequest grant -> state.users.get(grant.getUser());
                    default -> null;
                };
        return stored == null ? 0 : stored.getSerializedSize();
    }

    public boolean isEnabled() {
        return state.enabled;
    }

    /** Increases with every change of users, roles and permissions. */
    public long revision() {
        return state.revision;
    }

    /** Throws unless the caller may read the interval. */
    public void checkRead(Caller caller, ByteString key, ByteString rangeEnd)
            throws RefusedException {
        state.checkKeys(caller, key, rangeEnd, /* write= */ false);
    }

    /** Throws unless the caller may write the interval. */
    public void checkWrite(Caller caller, ByteString key, ByteString rangeEnd)
            throws RefusedException {
        state.checkKeys(caller, key, rangeEnd, /* write= */ true);
    }

    /**
     * Throws if authentication is on and the caller has no credentials. It does not check that the
     * user exists, and a client certificate may name one that does not.
     */
    public void checkUser(Caller caller) throws RefusedException {
        state.checkUser(caller);
    }

    /** Throws if authentication is on and the caller does not have the root role. */
    public void checkAdmin(Caller caller) throws RefusedException {
        state.checkAdmin(caller);
    }

    public boolean hasUser(String name) {
        return state.users.containsKey(name);
    }

    /** Whether the caller has all permissions. */
    public boolean isRoot(Caller caller) {
        return state.isRoot(caller.user());
    }

    /** The root user, who makes the member's own requests. */
    public Caller root() {
        AuthState current = state;
        return current.enabled ? new Caller(AuthState.ROOT, current.revision) : Caller.NOBODY;
    }

    /**
     * Throws if users or permissions have changed since the caller was identified. Call this after
     * a read, because the caller may have lost its permission before the data was read.
     */
    public void checkUnchanged(Caller caller) throws RefusedException {
        if (caller.authRevision() != 0 && caller.authRevision() != state.revision) {
            throw RefusedException.of(EtcdError.AUTH_REVISION_OLD);
        }
    }

    /**
     * Returns the user whom a token identifies. The log must already be applied up to the token's
     * index.
     */
    public Caller callerOfToken(String token) throws RefusedException {
        return tokens.callerOf(token, state.revision);
    }

    /** The user named in a verified client certificate. */
    public Caller callerOfCertificate(String user) {
        return new Caller(user, state.revision);
    }

    /**
     * Checks a password. This is slow, because it runs bcrypt unless the login is a recent one.
     *
     * @return the auth revision at which the password was correct
     */
    public long checkPassword(String name, String password, RecentLogins recent)
            throws RefusedException {
        AuthState current = state;
        if (!current.enabled) {
            throw RefusedException.of(EtcdError.AUTH_NOT_ENABLED);
        }
        User user = current.users.get(name);
        if (user == null) {
            throw RefusedException.of(EtcdError.AUTHENTICATION_FAILED);
        }
        if (user.getOptions().getNoPassword()) {
            throw RefusedException.withUnknownStatus(NO_PASSWORD_USER);
        }
        if (!recent.matches(password, user.getPassword().toByteArray(), passwords::matches)) {
            throw RefusedException.of(EtcdError.AUTHENTICATION_FAILED);
        }
        return current.revision;
    }

    /** The object that creates and checks tokens. */
    public Tokens tokens() {
        return tokens;
    }

    /**
     * Turns authentication on or off. Turning it off increases the revision; turning it on does
     * not.
     */
    void setEnabled(boolean enabled) {
        backend.put(SchemaBucket.AUTH, ENABLED_KEY.clone(), new byte[] {(byte) (enabled ? 1 : 0)});
        AuthState changed = state.with(enabled, state.revision);
        if (enabled) {
            state = changed;
        } else {
            publishAtNextRevision(changed);
            tokens.forgetAll();
        }
    }

    private void publishAtNextRevision(AuthState changed) {
        long revision = changed.revision + 1;
        putRevision(revision);
        state = changed.with(changed.enabled, revision);
    }

    private void putRevision(long revision) {
        backend.put(
                SchemaBucket.AUTH,
                REVISION_KEY.clone(),
                ByteBuffer.allocate(Long.BYTES).putLong(revision).array());
    }

    /** Stores a user, or deletes it if {@code user} is null. Increments the auth revision. */
    void putUser(String name, @Nullable User user) {
        if (user == null) {
            backend.delete(SchemaBucket.AUTH_USERS, AuthNames.encode(name));
        } else {
            backend.put(SchemaBucket.AUTH_USERS, AuthNames.encode(name), AuthNames.encode(user));
        }
        publishAtNextRevision(state.withUser(name, user));
    }

    /** Stores a role, and increments the auth revision. */
    void putRole(String name, Role role) {
        backend.put(SchemaBucket.AUTH_ROLES, AuthNames.encode(name), role.toByteArray());
        publishAtNextRevision(state.withRole(name, role));
    }

    /** Deletes a role, including from all users, as a single change. */
    void removeRole(String name, UnaryOperator<User> withoutRole) {
        backend.delete(SchemaBucket.AUTH_ROLES, AuthNames.encode(name));
        AuthState changed = state.withRole(name, /* role= */ null);
        for (String holder : state.holdersOf(name).keySet()) {
            User user = withoutRole.apply(Objects.requireNonNull(state.users.get(holder)));
            backend.put(SchemaBucket.AUTH_USERS, AuthNames.encode(holder), AuthNames.encode(user));
            changed = changed.withUser(holder, user);
        }
        publishAtNextRevision(changed);
    }
}
