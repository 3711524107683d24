package dev.plinth.server.clients.call;

import dev.plinth.mvcc.error.MvccException;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.state.apply.MvccRefusals;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.result.RefusedException;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Determines which user makes a call.
 *
 * <p>etcd has two types of tokens, simple ones and JWTs. A simple token contains a log index. A
 * member that has not applied the log up to there may not know the token yet, so the call waits.
 * While authentication is off, no token is checked.
 */
public final class Callers {
    private static final String BEARER = "Bearer ";

    /** Continues a request once its user is known. */
    public interface Action {
        void run(Caller caller) throws RefusedException;
    }

    /** Receives the error if the request cannot continue. */
    public interface RefusalHandler {
        void refuse(RefusedException reason);
    }

    private final AuthStore auth;
    private final LocalMember member;
    private final long waitNanos;
    private final Executor background;
    private final Log log;

    /**
     * @param background runs calls that had to wait for their token, because they may read a lot
     *     and the apply loop must go on
     */
    public Callers(MemberState state, long requestTimeoutNanos, Executor background, Log log) {
        this.log = log;
        this.background = background;
        this.auth = state.auth();
        this.member = state.member();
        this.waitNanos = requestTimeoutNanos;
    }

    /** Runs the action with the call's user, or rejects the call. */
    public void identify(UnaryCall call, Action action) {
        if (awaitsToken(call.call())) {
            // Anybody can make up a token with a future index, so the call must not keep its turn
            // in the scheduler while it waits.
            call.permit().giveUpTurn();
        }
        identify(
                call.permit(),
                caller -> {
                    call.recordUser(caller.user());
                    action.run(caller);
                },
                call::refuse);
    }

    /** Whether the member has yet to apply the log up to the index in the call's token. */
    private boolean awaitsToken(Call call) {
        String token = auth.isEnabled() ? token(call.headers()) : null;
        return token != null
                && Long.compareUnsigned(member.appliedIndex(), auth.tokens().requiredIndex(token))
                        < 0;
    }

    /** The user of a call, as far as this member knows it without waiting; otherwise empty. */
    public static String userOf(AuthStore auth, Call call) {
        if (!auth.isEnabled()) {
            return "";
        }
        String token = token(call.headers());
        try {
            return token == null
                    ? Objects.requireNonNullElse(Client.certificateUser(call), "")
                    : auth.callerOfToken(token).user();
        } catch (RefusedException _) {
            return "";
        }
    }

    /** The user of a call; null if this member has to catch up with its token first. */
    public @Nullable Caller tryIdentify(Call call) throws RefusedException {
        if (!auth.isEnabled()) {
            return Caller.NOBODY;
        }
        String token = token(call.headers());
        if (token == null) {
            String name = Client.certificateUser(call);
            return name == null ? Caller.NOBODY : auth.callerOfCertificate(name);
        }
        long index = auth.tokens().requiredIndex(token);
        // The text does not have the format of this member's tokens.
        if (index < 0) {
            throw RefusedException.of(EtcdError.INVALID_AUTH_TOKEN);
        }
        return Long.compareUnsigned(member.appliedIndex(), index) >= 0
                ? auth.callerOfToken(token)
                : null;
    }

    /** Whether authentication is on. */
    boolean needsLogin() {
        return auth.isEnabled();
    }

    /**
     * Throws if authentication is on and the call's client has not logged in. Returns false if this
     * member has to catch up with the call's token before it knows.
     */
    public boolean tryCheckLogin(Call call) throws RefusedException {
        Caller caller = tryIdentify(call);
        if (caller != null) {
            auth.checkUser(caller);
        }
        return caller != null;
    }

    /**
     * Runs the action with the user of the permit's call: immediately, or on another thread after a
     * wait for the token. Errors go to {@code onRefusal}.
     */
    public void identify(Permit permit, Action action, RefusalHandler onRefusal) {
        Caller caller;
        try {
            caller = tryIdentify(permit.call());
        } catch (RefusedException refused) {
            onRefusal.refuse(refused);
            return;
        }
        if (caller != null) {
            run(action, caller, onRefusal);
            return;
        }
        String token = Objects.requireNonNull(token(permit.call().headers()));
        TokenWait wait = new TokenWait(new Waiter(token, action, onRefusal));
        permit.cancelTokenWaitWith(() -> wait.refuse(EtcdError.REQUEST_CANCELED));
        member.awaitApplied(auth.tokens().requiredIndex(token), waitNanos, wait);
    }

    private record Waiter(String token, Action action, RefusalHandler onRefusal) {}

    /**
     * Waits until the member has applied a token's log index. The member keeps this object until
     * the timeout, even if the call ends earlier. So this object drops its reference to a call that
     * has ended. Otherwise, anybody could fill the heap by sending calls with a made-up token and
     * cancelling them, because the memory budget no longer counts a cancelled call's request.
     */
    private final class TokenWait implements BarrierCallback {
        private final AtomicReference<@Nullable Waiter> waiter;

        TokenWait(Waiter first) {
            waiter = new AtomicReference<>(first);
        }

        @Override
        public void passed() {
            Waiter own = waiter.getAndSet(null);
            if (own == null) {
                return;
            }
            try {
                background.execute(
                        () -> identifyAfterWait(own.token(), own.action(), own.onRefusal()));
            } catch (RejectedExecutionException _) {
                own.onRefusal().refuse(RefusedException.of(EtcdError.STOPPED));
            }
        }

        @Override
        public void failed(RefusedException reason) {
            // A member that sends calls away has ended the wait early, and the token may be valid.
            boolean isSentAway = reason.error() == EtcdError.SENT_AWAY;
            refuse(isSentAway ? EtcdError.SENT_AWAY : EtcdError.INVALID_AUTH_TOKEN);
        }

        void refuse(EtcdError error) {
            Waiter own = waiter.getAndSet(null);
            if (own != null) {
                own.onRefusal().refuse(RefusedException.of(error));
            }
        }
    }

    /**
     * Returns the user of the permit's call, and blocks while the member has to catch up with the
     * token.
     */
    Caller await(Permit permit) throws RefusedException, InterruptedException {
        CompletableFuture<Caller> found = new CompletableFuture<>();
        identify(permit, found::complete, found::completeExceptionally);
        try {
            return found.get();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof RefusedException refused) {
                throw refused;
            }
            throw new IllegalStateException(e.getCause());
        }
    }

    /**
     * Looks up the user after a wait for the token, and runs the action. It also reports unexpected
     * errors, because no one else would end the call.
     */
    private void identifyAfterWait(String token, Action action, RefusalHandler onRefusal) {
        try {
            run(action, auth.callerOfToken(token), onRefusal);
        } catch (RefusedException refused) {
            onRefusal.refuse(refused);
        } catch (DatabaseException.NotOpen | RejectedExecutionException _) {
            onRefusal.refuse(RefusedException.of(EtcdError.STOPPED));
        } catch (RuntimeException | Error fault) {
            log.error("request failed after waiting for its token", fault);
            onRefusal.refuse(RefusedException.of(fault));
        }
    }

    /**
     * Runs the action, and passes its expected errors to {@code onRefusal}, because no one else
     * would catch them after a wait.
     */
    private static void run(Action action, Caller caller, RefusalHandler onRefusal) {
        try {
            action.run(caller);
        } catch (RefusedException refused) {
            onRefusal.refuse(refused);
        } catch (MvccException refused) {
            onRefusal.refuse(MvccRefusals.refusal(refused));
        }
    }

    /** The token of a call, for another member to check; empty if there is none. */
    public static String tokenOf(UnaryCall call) {
        String token = token(call.call().headers());
        return token == null ? "" : token;
    }

    /** The token in a call's headers; null if there is none. */
    public static @Nullable String token(Headers headers) {
        String token = headers.get("token");
        if (token == null) {
            token = headers.get("authorization");
        }
        return token != null && token.startsWith(BEARER) ? token.substring(BEARER.length()) : token;
    }
}
