package dev.plinth.client.engine;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthenticateRequest;
import dev.plinth.api.etcdserverpb.AuthenticateResponse;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.outbound.Endpoint;
import dev.plinth.server.outbound.EndpointList;
import io.grpc.Attributes;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptors;
import io.grpc.ClientStreamTracer;
import io.grpc.ConnectivityState;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.Status.Code;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The engine below the Java client and the command-line tools. It makes gRPC calls, retries them
 * where that is safe, opens streams, and logs in. Any thread may use it. Results arrive on the
 * thread of the connection or of {@link RpcClientSettings#callbackExecutor}, and after some errors
 * on a thread of {@link RpcClientSettings#blockingExecutor}.
 */
public final class RpcClient implements AutoCloseable {
    /** Converts a failed call's status into an exception. */
    @FunctionalInterface
    public interface FailureMapper {
        /**
         * Returns the exception for a status.
         *
         * @param mayBeApplied whether a server may have carried out the call although it failed
         */
        Throwable of(Status status, boolean mayBeApplied);
    }

    /** The error text of calls after {@link #close}. */
    public static final String CLOSED_TEXT = "etcdclient: the client is closed";

    private static final Status CLOSED = Status.CANCELLED.withDescription(CLOSED_TEXT);

    private final CallTransports transports;
    private final RpcClientSettings settings;
    private final FailureMapper failureMapper;
    private final RandomGenerator random;
    private final TokenCache tokens;
    private final TokenWaiters waiters = new TokenWaiters();

    /** Whether the client logs in as a user, or gets tokens from the program. */
    private final boolean hasCredentials;

    private RpcClient(
            CallTransports transports,
            RpcClientSettings settings,
            FailureMapper failureMapper,
            RandomGenerator random) {
        this.transports = transports;
        this.settings = settings;
        this.failureMapper = failureMapper;
        this.random = random;
        this.hasCredentials = settings.user() != null || settings.token() != null;
        this.tokens = new TokenCache(tokenSource());
    }

    /**
     * Creates a client, which connects when the first call needs it.
     *
     * @param loops event loops that several clients share and the caller closes after them; null to
     *     create a loop that ends with this client
     * @throws IOException if a file for TLS cannot be read
     * @throws GeneralSecurityException if a file for TLS has the wrong content
     */
    public static RpcClient open(
            RpcClientSettings settings,
            FailureMapper failures,
            RandomGenerator random,
            @Nullable EventLoops loops)
            throws IOException, GeneralSecurityException {
        CallTransports transports = new CallTransports(settings, Connection.open(settings, loops));
        return new RpcClient(transports, settings, failures, random);
    }

    /**
     * Creates a client that makes its calls with {@code shortcut}, a minimal blocking transport
     * that starts faster than the gRPC library. The client starts gRPC only for a call that the
     * shortcut cannot make. Until then, {@link #call} and the login block their caller. The client
     * closes the shortcut.
     */
    public static RpcClient startingWith(
            Shortcut shortcut,
            RpcClientSettings settings,
            FailureMapper failures,
            RandomGenerator random) {
        return new RpcClient(new CallTransports(settings, shortcut), settings, failures, random);
    }

    /** Returns where tokens come from: the program, a login, or nowhere. */
    private TokenCache.Source tokenSource() {
        Supplier<String> tokenSupplier = settings.token();
        if (tokenSupplier != null) {
            return TokenCache.fromSupplier(tokenSupplier, settings.blockingExecutor());
        }
        RpcClientSettings.User user = settings.user();
        return user == null ? TokenCache.NO_AUTHENTICATION : () -> new Login(user).start();
    }

    /** Returns the cause of an exception that {@link CompletableFuture} has wrapped. */
    public static Throwable unwrapped(Throwable failure) {
        return failure instanceof CompletionException && failure.getCause() != null
                ? failure.getCause()
                : failure;
    }

    /**
     * Returns UNAVAILABLE in place of the status of a broken connection, and any other status
     * unchanged. If a connection breaks while gRPC writes to it, gRPC reports UNKNOWN with the
     * transport's exception as the cause; a status that a server sent never has a cause.
     */
    public static Status brokenConnectionAsUnavailable(Status status) {
        return status.getCode() == Code.UNKNOWN && status.getCause() != null
                ? Status.UNAVAILABLE
                        .withDescription(status.getDescription())
                        .withCause(status.getCause())
                : status;
    }

    /**
     * Whether the error text {@code refusal} blames the token, and the client can get a new one.
     */
    public boolean mayTryOtherToken(@Nullable String refusal) {
        return hasCredentials && RetryRules.needsNewToken(refusal);
    }

    /**
     * Whether a call that got the error text {@code refusal} may succeed if the server
     * authenticates it again, by a new token or by the client's certificate.
     */
    boolean mayAuthenticateAgain(@Nullable String refusal, OutgoingHeaders headers) {
        return mayTryOtherToken(refusal) || RetryRules.isCausedByAuthChange(refusal, headers);
    }

    /** Converts the status of a stream that has ended into an exception. */
    Throwable failure(Status status) {
        return failureMapper.of(status, /* mayBeApplied= */ false);
    }

    /** The list of servers, which may change at any time. */
    public EndpointList endpoints() {
        return transports.connection().endpoints();
    }

    /**
     * Uses the servers that the cluster reports, as far as this client can connect to them. If it
     * can connect to none of them, it keeps the present ones.
     */
    public void useReportedEndpoints(List<Endpoint> reported) {
        List<Endpoint> suitable = reported.stream().filter(settings::canConnectTo).toList();
        if (!suitable.isEmpty()) {
            endpoints().replace(suitable);
        }
    }

    /**
     * Makes a call. Cancelling the future cancels the call.
     *
     * @param deadline for the call with all its retries; null for no time limit
     * @param toResult converts the response into the result
     */
    public <Q, A, R> CompletableFuture<R> call(
            MethodDescriptor<Q, A> method,
            Q request,
            OutgoingHeaders headers,
            @Nullable Deadline deadline,
            Function<A, R> toResult) {
        return new Unary<>(method, request, headers, deadline, toResult, hasCredentials).start();
    }

    /**
     * Returns the token for calls. Logs in first if there is none yet. Cancelling the future does
     * not cancel the login, for which others may wait, too.
     */
    public CompletableFuture<String> token() {
        return tokens.current().copy();
    }

    /**
     * Gets the token for a stream that is about to be opened. It is a new one, because a stream
     * cannot change its token, and servers check it for each request on the stream. Cancelling the
     * future does not cancel the login, for which others may wait, too.
     */
    public CompletableFuture<String> streamToken() {
        return (hasCredentials ? tokens.fresh() : tokens.current()).copy();
    }

    /**
     * Like {@link #streamToken()}, but if no server issues a new token in time, returns the present
     * one. Without a present one, this waits for the login, which has its own time limit.
     */
    CompletableFuture<String> streamToken(long nanosMax) {
        CompletableFuture<String> present = tokens.current();
        return hasCredentials && present.isDone() && !present.isCompletedExceptionally()
                ? streamToken()
                        .completeOnTimeout(present.resultNow(), nanosMax, TimeUnit.NANOSECONDS)
                : streamToken();
    }

    /** Opens a stream. It waits for a server without a time limit. */
    <Q, A> ClientCall<Q, A> openStream(
            MethodDescriptor<Q, A> method,
            OutgoingHeaders headers,
            String token,
            ClientCall.Listener<A> listener) {
        ClientCall<Q, A> call =
                transports
                        .connection()
                        .channel()
                        .newCall(method, CallOptions.DEFAULT.withWaitForReady());
        call.start(listener, headers.toMetadata(token));
        return call;
    }

    /**
     * Returns a channel that adds the headers and the token to each call. Its calls get none of
     * this class's retries.
     */
    public Channel channelWithHeaders(OutgoingHeaders headers, String token) {
        return ClientInterceptors.intercept(
                transports.connection().channel(),
                MetadataUtils.newAttachHeadersInterceptor(headers.toMetadata(token)));
    }

    /** Fails all open calls and streams. */
    @Override
    public void close() {
        transports.close();
    }

    /**
     * Records whether a call was sent to a server. Before that, the server cannot have done
     * anything.
     */
    private static final class SendTracer extends ClientStreamTracer.Factory {
        private volatile boolean wasSent;

        @Override
        public ClientStreamTracer newClientStreamTracer(
                ClientStreamTracer.StreamInfo info, Metadata headers) {
            return new ClientStreamTracer() {
                @Override
                public void streamCreated(Attributes transport, Metadata sent) {
                    wasSent = true;
                }
            };
        }
    }

    /** One call with its retries. */
    private class Unary<Q, A, R> {
        final CompletableFuture<R> result = new CompletableFuture<>();
        private final MethodDescriptor<Q, A> method;
        private final Q request;
        private final OutgoingHeaders headers;
        private final Function<A, R> toResult;
        private final boolean sendsToken;
        private final boolean isRepeatable;
        private volatile @Nullable Deadline deadline;
        private volatile @Nullable ClientCall<Q, A> current;

        /**
         * The number of attempts so far. It needs no lock, because the end of one attempt starts
         * the next.
         */
        private int attempts;

        Unary(
                MethodDescriptor<Q, A> method,
                Q request,
                OutgoingHeaders headers,
                @Nullable Deadline deadline,
                Function<A, R> toResult,
                boolean sendsToken) {
            this.method = method;
            this.request = request;
            this.headers = headers;
            this.deadline = deadline;
            this.toResult = toResult;
            this.sendsToken = sendsToken;
            this.isRepeatable = RetryRules.isRepeatable(method.getFullMethodName(), request);
        }

        CompletableFuture<R> start() {
            var _ =
                    result.whenComplete((_, _) -> {
                        ClientCall<Q, A> call = current;
                        if (result.isCancelled() && call != null) {
                            call.cancel("cancelled by the caller", /* cause= */ null);
                        }
                    });
            attempt();
            return result;
        }

        private void attempt() {
            if (sendsToken) {
                attemptWith(tokens.current());
            } else {
                send(/* token= */ "");
            }
        }

        /**
         * Sends the call once the token has arrived, or fails it if the login fails or the deadline
         * passes first.
         */
        private void attemptWith(CompletableFuture<String> token) {
            Deadline limit = deadline;
            // The login has its own time limit, since other calls may wait for it, too.
            CompletableFuture<String> tokenOrTimeout =
                    token.isDone() || limit == null
                            ? token
                            : token.copy()
                                    .orTimeout(
                                            limit.timeRemaining(TimeUnit.NANOSECONDS),
                                            TimeUnit.NANOSECONDS);
            if (tokenOrTimeout.state() != Future.State.SUCCESS) {
                var _ = tokenOrTimeout.exceptionally(this::failWithoutToken);
            }
            waiters.add(token, () -> sendWith(token));
        }

        /**
         * Fails the call because no token has arrived. The result is unused: {@code exceptionally}
         * requires one.
         */
        private String failWithoutToken(Throwable failure) {
            if (unwrapped(failure) instanceof TimeoutException) {
                // This runs on the JDK's only timeout thread. Fail the call on another thread,
                // because the caller's callbacks may block.
                settings.blockingExecutor()
                        .execute(() -> fail(Status.DEADLINE_EXCEEDED, /* mayBeApplied= */ false));
            } else {
                result.completeExceptionally(unwrapped(failure));
            }
            return "";
        }

        /**
         * Sends the call with the token that has arrived, unless the call has failed or was
         * cancelled while it waited.
         */
        private void sendWith(CompletableFuture<String> token) {
            if (token.isCompletedExceptionally() || result.isDone()) {
                return;
            }
            try {
                send(token.resultNow());
            } catch (RuntimeException e) {
                result.completeExceptionally(e);
            }
        }

        private void send(String token) {
            // Check the size here instead of using gRPC's own limit. If a message exceeds that one
            // while its call waits for a connection, the whole channel fails for good.
            int size = request instanceof MessageLite message ? message.getSerializedSize() : 0;
            if (size > settings.sendBytesMax()) {
                String text = "message too large " + size + " > " + settings.sendBytesMax();
                fail(Status.RESOURCE_EXHAUSTED.withDescription(text), /* mayBeApplied= */ false);
                return;
            }
            attempts++;
            if (transports.hasConnection() || !tryOnShortcut(token)) {
                sendByGrpc(token);
            }
        }

        /**
         * Tries to make the call on the shortcut. If that is not possible, opens the gRPC
         * connection and returns false.
         */
        private boolean tryOnShortcut(String token) {
            Deadline limit = deadline;
            Shortcut.Outcome<A> outcome =
                    transports.tryShortcut(shortcut ->
                            shortcut.call(
                                    method, request, headers.toMap(token), isRepeatable, limit));
            if (outcome != null) {
                handleAttemptEnd(outcome.status(), outcome.response(), token, outcome.wasSent());
                return true;
            }
            long start = System.nanoTime();
            try {
                var _ = transports.connection();
            } catch (RuntimeException e) {
                fail(Status.UNAVAILABLE.withDescription(e.getMessage()), /* mayBeApplied= */ false);
                return true;
            }
            // Extend the deadline by the time that starting gRPC took, because the limit is meant
            // for the servers.
            if (limit != null) {
                deadline = limit.offset(System.nanoTime() - start, TimeUnit.NANOSECONDS);
            }
            return false;
        }

        private void sendByGrpc(String token) {
            Connection connection = transports.connection();
            SendTracer tracer = new SendTracer();
            // If a call has to wait for the connection, gRPC later starts it on the call's
            // executor. That executor's threads would reorder the waiting calls. So such a call
            // gets a direct executor, and its Listener hands the result to the configured executor.
            Executor callbacks =
                    connection.channel().getState(/* requestConnection= */ false)
                                    == ConnectivityState.READY
                            ? null
                            : settings.callbackExecutor();
            ClientCall<Q, A> call =
                    connection
                            .channel()
                            .newCall(
                                    method,
                                    CallOptions.DEFAULT
                                            .withWaitForReady()
                                            .withDeadline(deadline)
                                            .withExecutor(callbacks == null ? null : Runnable::run)
                                            .withStreamTracerFactory(tracer));
            current = call;
            call.start(new Listener(token, tracer, callbacks), headers.toMetadata(token));
            call.sendMessage(request);
            call.halfClose();
            // Request two responses although one is expected. Otherwise the call would never end if
            // a server wrongly sent two.
            call.request(2);
            // If the caller cancelled before current was set, start() did not see this call.
            if (result.isCancelled()) {
                call.cancel("cancelled by the caller", /* cause= */ null);
            }
        }

        private void handleAttemptEnd(
                Status status, @Nullable A response, String token, boolean wasSent) {
            if (status.isOk() && response != null) {
                completeWith(response);
            } else {
                Status failure =
                        status.isOk()
                                ? Status.INTERNAL.withDescription(
                                        "the call ended without a response")
                                : brokenConnectionAsUnavailable(status);
                retryOrFail(failure, token, wasSent);
            }
        }

        private void completeWith(A response) {
            try {
                result.complete(toResult.apply(response));
            } catch (RuntimeException e) {
                result.completeExceptionally(e);
            }
        }

        private void retryOrFail(Status status, String token, boolean wasSent) {
            boolean isSafeToRepeat = isRepeatable || !wasSent;
            if (isSafeToRepeat && transports.isClosed()) {
                fail(CLOSED, /* mayBeApplied= */ false);
            } else if (attempts >= settings.retries().attemptsMax() || isPastDeadline()) {
                fail(status, !isSafeToRepeat);
            } else if (sendsToken && RetryRules.needsNewToken(status.getDescription())) {
                // A call with such a token has changed nothing, so even a write may be repeated.
                retryAfterPause(() -> attemptWith(tokens.replace(token)));
            } else if (RetryRules.isCausedByAuthChange(status.getDescription(), headers)
                    || settings.retries()
                            .mayRetry(isSafeToRepeat, status, transports.serverCount())) {
                retryAfterPause(this::attempt);
            } else {
                fail(status, !isSafeToRepeat);
            }
        }

        private boolean isPastDeadline() {
            return deadline != null && deadline.isExpired();
        }

        void fail(Status status, boolean mayBeApplied) {
            result.completeExceptionally(
                    failureMapper.of(
                            mayBeApplied ? status : transports.withConnectFailure(status),
                            mayBeApplied));
        }

        private void retryAfterPause(Runnable next) {
            if (result.isDone()) {
                return;
            }
            // The shortcut blocks its caller, and the next attempt may run on a thread that must
            // not block.
            transports.closeShortcut();
            long nanos = settings.retries().pauseNanos(attempts, transports.serverCount(), random);
            if (nanos == 0) {
                next.run();
            } else {
                CompletableFuture.delayedExecutor(
                                nanos, TimeUnit.NANOSECONDS, settings.blockingExecutor())
                        .execute(next);
            }
        }

        private final class Listener extends ClientCall.Listener<A> {
            private final String token;
            private final SendTracer tracer;

            /**
             * The executor that handles the end of the call; null if gRPC already calls this
             * listener on the right one.
             */
            private final @Nullable Executor callbacks;

            private @Nullable A response;

            Listener(String token, SendTracer tracer, @Nullable Executor callbacks) {
                this.callbacks = callbacks;
                this.token = token;
                this.tracer = tracer;
            }

            @Override
            public void onMessage(A message) {
                response = message;
            }

            @Override
            public void onClose(Status status, Metadata trailers) {
                if (callbacks == null) {
                    closed(status);
                } else {
                    callbacks.execute(() -> closed(status));
                }
            }

            private void closed(Status status) {
                handleAttemptEnd(status, response, token, tracer.wasSent);
            }
        }
    }

    /** Asks for a token. If authentication is off on the server, the result is an empty token. */
    private final class Login extends Unary<AuthenticateRequest, AuthenticateResponse, String> {
        Login(RpcClientSettings.User user) {
            super(
                    AuthGrpc.getAuthenticateMethod(),
                    AuthenticateRequest.newBuilder()
                            .setName(user.name())
                            .setPassword(user.password())
                            .build(),
                    OutgoingHeaders.NONE,
                    Deadline.after(settings.loginTimeout().toNanos(), TimeUnit.NANOSECONDS),
                    AuthenticateResponse::getToken,
                    /* sendsToken= */ false);
        }

        @Override
        void fail(Status status, boolean mayBeApplied) {
            if (EtcdError.of(status.getDescription()) == EtcdError.AUTH_NOT_ENABLED) {
                result.complete("");
            } else {
                super.fail(status, mayBeApplied);
            }
        }
    }
}
