package dev.plinth.server.clients.api;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.AuthRoleAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserChangePasswordRequest;
import dev.plinth.api.etcdserverpb.AuthenticateRequest;
import dev.plinth.api.etcdserverpb.AuthenticateResponse;
import dev.plinth.api.etcdserverpb.InternalAuthenticateRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.server.clients.api.shared.Proposer;
import dev.plinth.server.clients.call.CallBarrier;
import dev.plinth.server.clients.call.Callers;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.auth.AuthNames;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.auth.Passwords;
import dev.plinth.server.state.auth.RecentLogins;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import dev.plinth.walio.io.Clock;
import io.grpc.Status;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;

/**
 * Implements etcd's gRPC service {@code Auth}: users, roles and logins. Passwords are hashed and
 * checked here, on a few separate threads. So every member stores the same hash, plain passwords
 * never reach the log, and many simultaneous logins do not take CPU time from other calls.
 */
final class AuthService {
    /**
     * A response up to this size never waits for the memory budget, because the call itself takes
     * more memory than that.
     */
    private static final int SMALL_RESPONSE_BYTES = 4 << 10;

    private final LocalMember member;
    private final AuthStore auth;
    private final Passwords passwords;
    private final RecentLogins recentLogins;
    private final Proposer proposer;
    private final Callers callers;
    private final Executor passwordThreads;
    private final ClientPolicy policy;

    AuthService(
            MemberState state,
            Passwords passwords,
            Clock clock,
            Proposer proposer,
            Callers callers) {
        this.member = state.member();
        this.auth = state.auth();
        this.passwords = passwords;
        this.recentLogins = new RecentLogins(clock);
        this.proposer = proposer;
        this.callers = callers;
        this.passwordThreads = passwords.threads();
        this.policy = state.policy();
    }

    /**
     * Sends a request through the log unchanged.
     *
     * @param field the request's field number in {@code InternalRaftRequest}, the message that a
     *     log entry contains
     */
    void proposeChange(int field, MessageLite request, UnaryCall call) {
        callers.identify(
                call, caller -> proposer.proposeSetting(field, request, caller, call, policy));
    }

    /**
     * Sends a read-only request through the log, like {@link #proposeChange}. Its response may be
     * large, and so may have to wait for memory.
     */
    void proposeQuery(int field, MessageLite request, UnaryCall call) {
        callers.identify(
                call,
                caller ->
                        proposer.propose(
                                field, request, caller, new QueryOutcome(field, request, call)));
    }

    /**
     * Receives the result of a query about users or roles, and responds once the call has the
     * memory for it. The size is not known before the result, because entries before the query may
     * still add users or roles. If the call must wait, it drops the result, and repeats the query
     * when it has the memory.
     */
    private final class QueryOutcome implements Proposer.Outcome {
        private final int field;
        private final MessageLite request;
        private final UnaryCall call;

        QueryOutcome(int field, MessageLite request, UnaryCall call) {
            this.field = field;
            this.request = request;
            this.call = call;
        }

        @Override
        public void applied(ApplyResult result) {
            int bytes = result instanceof ApplyResult.Done(_, var body) ? body.size() : 0;
            if (bytes <= SMALL_RESPONSE_BYTES
                    || call.permit()
                            .reserveOrWait(bytes, () -> call.call().runLater(this::repeat))) {
                Proposer.respond(call, result);
            }
        }

        private void repeat() {
            try {
                proposeQuery(field, request, call);
            } catch (RuntimeException | Error fault) {
                call.failWith(fault);
            }
        }

        @Override
        public void failed(RefusedException reason) {
            call.refuse(reason);
        }

        @Override
        public UnaryCall call() {
            return call;
        }

        @Override
        public boolean isAwaited() {
            return call.isAwaited();
        }
    }

    void addUser(AuthUserAddRequest request, UnaryCall call) {
        runOnPasswordThreads(
                call,
                () -> {
                    AuthNames.checkLength(request.getName());
                    AuthUserAddRequest.Builder entry = request.toBuilder().clearPassword();
                    if (!request.getOptions().getNoPassword()) {
                        entry.setHashedPassword(passwords.hash(request.getPassword()));
                    }
                    // If the options are missing, add empty ones, because they are part of what is
                    // stored.
                    entry.setOptions(request.getOptions());
                    proposeChange(
                            InternalRaftRequest.AUTH_USER_ADD_FIELD_NUMBER, entry.build(), call);
                });
    }

    void addRole(AuthRoleAddRequest request, UnaryCall call) {
        try {
            AuthNames.checkLength(request.getName());
        } catch (RefusedException refused) {
            call.refuse(refused);
            return;
        }
        proposeChange(InternalRaftRequest.AUTH_ROLE_ADD_FIELD_NUMBER, request, call);
    }

    void changePassword(AuthUserChangePasswordRequest request, UnaryCall call) {
        runOnPasswordThreads(
                call,
                () -> {
                    AuthUserChangePasswordRequest.Builder entry =
                            request.toBuilder().clearPassword();
                    if (!request.getPassword().isEmpty()) {
                        entry.setHashedPassword(passwords.hash(request.getPassword()));
                    }
                    proposeChange(
                            InternalRaftRequest.AUTH_USER_CHANGE_PASSWORD_FIELD_NUMBER,
                            entry.build(),
                            call);
                });
    }

    /**
     * Logs a user in. It first catches up with the other members, because the password may just
     * have changed.
     */
    void authenticate(AuthenticateRequest request, UnaryCall call) {
        member.readBarrier(
                CallBarrier.pinning(
                        call,
                        () ->
                                runOnPasswordThreads(
                                        call, () -> checkPasswordAndProposeLogin(request, call))));
    }

    private void checkPasswordAndProposeLogin(AuthenticateRequest request, UnaryCall call)
            throws RefusedException {
        long authRevision =
                auth.checkPassword(request.getName(), request.getPassword(), recentLogins);
        policy.checkLogin();
        InternalAuthenticateRequest entry =
                InternalAuthenticateRequest.newBuilder()
                        .setName(request.getName())
                        .setSimpleToken(auth.tokens().newPrefix())
                        .build();
        proposer.propose(
                InternalRaftRequest.AUTHENTICATE_FIELD_NUMBER,
                entry,
                Caller.NOBODY,
                new LoginOutcome(request, authRevision, call));
    }

    /** A step that uses a lot of CPU time. */
    private interface SlowStep {
        void run() throws RefusedException;
    }

    /** Runs a step on the password threads. Rejects the call if too many steps are waiting. */
    private void runOnPasswordThreads(UnaryCall call, SlowStep step) {
        try {
            call.permit().runOn(passwordThreads, () -> runUnlessAbandoned(call, step));
        } catch (RejectedExecutionException _) {
            call.refuse(RefusedException.of(EtcdError.TOO_MANY_REQUESTS));
        }
    }

    private static void runUnlessAbandoned(UnaryCall call, SlowStep step) {
        if (call.permit().isClosed()) {
            // The call has ended. If its step still ran, a client's retry would wait for the
            // password checks of all its earlier attempts.
            call.fail(Status.CANCELLED);
            return;
        }
        try {
            step.run();
        } catch (RefusedException refused) {
            call.refuse(refused);
        } catch (RuntimeException | Error fault) {
            // On these threads, no one else would end the call.
            call.failWith(fault);
        }
    }

    /**
     * Receives the result of a login's log entry, and responds with the token. If users or
     * permissions have changed since the password was checked, it starts over.
     */
    private final class LoginOutcome implements Proposer.Outcome {
        private final AuthenticateRequest request;

        /** The revision of the users and roles at which the password was checked. */
        private final long authRevision;

        private final UnaryCall call;

        LoginOutcome(AuthenticateRequest request, long authRevision, UnaryCall call) {
            this.request = request;
            this.authRevision = authRevision;
            this.call = call;
        }

        @Override
        public void applied(ApplyResult result) {
            if (!(result instanceof ApplyResult.Done(long storeRevision, ResponseBody body))) {
                new Proposer.Responder(call).applied(result);
            } else if (auth.revision() != authRevision) {
                runOnPasswordThreads(call, () -> checkPasswordAndProposeLogin(request, call));
            } else {
                runOnPasswordThreads(call, () -> respond(storeRevision, body));
            }
        }

        @Override
        public UnaryCall call() {
            return call;
        }

        @Override
        public boolean isAwaited() {
            return call.isAwaited();
        }

        /**
         * Responds with the token. A simple token was created on all members when they applied the
         * entry. A JWT is only signed here, which uses a lot of CPU time.
         */
        private void respond(long storeRevision, ResponseBody body) throws RefusedException {
            String simpleToken =
                    body instanceof ResponseBody.MessageBody(AuthenticateResponse response)
                            ? response.getToken()
                            : "";
            String token = auth.tokens().complete(simpleToken, request.getName(), authRevision);
            AuthenticateResponse response =
                    AuthenticateResponse.newBuilder().setToken(token).build();
            call.respond(storeRevision, ResponseBody.of(response));
        }

        @Override
        public void failed(RefusedException reason) {
            call.refuse(reason);
        }
    }
}
