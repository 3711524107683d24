package dev.plinth.server.replication.maintenance;

import com.google.protobuf.MessageLite;
import dev.plinth.api.authpb.UserAddOptions;
import dev.plinth.api.etcdserverpb.AuthEnableRequest;
import dev.plinth.api.etcdserverpb.AuthRoleAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserChangePasswordRequest;
import dev.plinth.api.etcdserverpb.AuthUserGrantRoleRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.Passwords;
import dev.plinth.server.state.result.RefusedException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Implements {@code --root-password-file}: switches authentication on before a member serves its
 * first client, with the requests that an administrator would send. These requests carry no
 * credentials, so they are refused once any member has switched authentication on. They therefore
 * cannot overwrite a password that was changed later.
 */
public final class RootUserBootstrap {
    private static final String ROOT = "root";

    private final InternalProposer proposer;
    private final AuthStore auth;
    private final Passwords passwords;
    private final @Nullable String password;
    private final LocalMember member;
    private final Log log;

    /**
     * @param password the password of the user root; null to leave authentication as it is
     */
    public RootUserBootstrap(
            LocalMember member,
            AuthStore auth,
            Passwords passwords,
            @Nullable String password,
            Log log) {
        this.proposer = new InternalProposer(member);
        this.auth = auth;
        this.passwords = passwords;
        this.password = password;
        this.member = member;
        this.log = log;
    }

    /** Whether {@link #ensureAuthEnabled} would change anything. */
    public boolean isDue() {
        return password != null && !auth.isEnabled();
    }

    /**
     * Unless authentication is on, gives root the password and switches it on. Call this when the
     * member has caught up. Blocks.
     *
     * @throws StartException if authentication is still off
     */
    public void ensureAuthEnabled() throws StartException {
        if (password == null || auth.isEnabled()) {
            return;
        }
        try {
            switchOn(passwords.hash(password));
            log.info("switched authentication on, with the password in --root-password-file");
        } catch (RefusedException e) {
            // A refusal is no error if another member has switched authentication on meanwhile.
            if (!auth.isEnabled()) {
                throw new StartException("cannot switch authentication on: " + e.getMessage(), e);
            }
        }
    }

    /** Does the same in the background, once the member's take-over is complete. */
    public void enableAuthAfterTakeOver(Consumer<StartException> onFailure) {
        CompletableFuture.delayedExecutor(50, TimeUnit.MILLISECONDS, Thread::startVirtualThread)
                .execute(() -> {
                    if (member.isProvisional()) {
                        enableAuthAfterTakeOver(onFailure);
                        return;
                    }
                    try {
                        ensureAuthEnabled();
                    } catch (StartException e) {
                        log.fatal("stopping the member", "error", e.getMessage());
                        onFailure.accept(e);
                    }
                });
    }

    private void switchOn(String hash) throws RefusedException {
        proposeAndWait(
                InternalRaftRequest.AUTH_USER_ADD_FIELD_NUMBER,
                AuthUserAddRequest.newBuilder()
                        .setName(ROOT)
                        .setHashedPassword(hash)
                        .setOptions(UserAddOptions.getDefaultInstance())
                        .build());
        // The user may have existed, with another password.
        proposeAndWait(
                InternalRaftRequest.AUTH_USER_CHANGE_PASSWORD_FIELD_NUMBER,
                AuthUserChangePasswordRequest.newBuilder()
                        .setName(ROOT)
                        .setHashedPassword(hash)
                        .build());
        proposeAndWait(
                InternalRaftRequest.AUTH_ROLE_ADD_FIELD_NUMBER,
                AuthRoleAddRequest.newBuilder().setName(ROOT).build());
        proposeAndWait(
                InternalRaftRequest.AUTH_USER_GRANT_ROLE_FIELD_NUMBER,
                AuthUserGrantRoleRequest.newBuilder().setUser(ROOT).setRole(ROOT).build());
        proposeAndWait(
                InternalRaftRequest.AUTH_ENABLE_FIELD_NUMBER,
                AuthEnableRequest.getDefaultInstance());
    }

    /**
     * Proposes a request and waits for its result. It is no error if the user or role exists. The
     * wait needs no limit, because every proposal ends, at the latest with a timeout or when the
     * member stops.
     */
    private void proposeAndWait(int field, MessageLite request) throws RefusedException {
        CompletableFuture<Optional<RefusedException>> outcome = new CompletableFuture<>();
        proposer.propose(field, request, refusal -> outcome.complete(Optional.ofNullable(refusal)));
        RefusedException refusal = outcome.join().orElse(null);
        if (refusal != null
                && refusal.error() != EtcdError.USER_EXISTS
                && refusal.error() != EtcdError.ROLE_EXISTS) {
            throw refusal;
        }
    }
}
