package dev.plinth.client;

import dev.plinth.client.engine.OutgoingHeaders;
import dev.plinth.client.engine.RpcClient;
import io.grpc.Channel;
import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * Connects the client's API classes, such as {@link Kv}, to the {@link RpcClient}. It turns {@link
 * CallOptions} into the headers and the deadline of each call. Any thread may use it.
 */
final class Calls {
    private final RpcClient rpc;
    private final Duration defaultDeadline;
    private final Executor executor;
    private volatile boolean mayStreamRanges = true;

    Calls(RpcClient rpc, Duration defaultDeadline, Executor executor) {
        this.rpc = rpc;
        this.defaultDeadline = defaultDeadline;
        this.executor = executor;
    }

    /** Whether servers may support streamed reads, as far as the client knows. */
    boolean mayStreamRanges() {
        return mayStreamRanges;
    }

    /** Remembers that a server does not support streamed reads. */
    void disableRangeStreams() {
        mayStreamRanges = false;
    }

    /** The time limit for calls without a deadline of their own. */
    Duration defaultDeadline() {
        return defaultDeadline;
    }

    Duration timeLimit(CallOptions options) {
        return options.deadline() == null ? defaultDeadline : options.deadline();
    }

    /** Returns an executor that starts a virtual thread for each task, so tasks may block. */
    Executor executor() {
        return executor;
    }

    /**
     * Makes a call. Cancelling the future cancels the call.
     *
     * @param toResult converts the response into the result
     */
    <Q, A, R> CompletableFuture<R> call(
            MethodDescriptor<Q, A> method,
            Q request,
            CallOptions options,
            Function<A, R> toResult) {
        return rpc.call(
                method,
                request,
                headers(options),
                Deadline.after(timeLimit(options).toNanos(), TimeUnit.NANOSECONDS),
                toResult);
    }

    /** Gets the authentication token for a stream that is about to be opened. */
    CompletableFuture<String> streamToken() {
        return rpc.streamToken();
    }

    /**
     * Returns a channel that adds the token and the options' headers to each call. It is for
     * streaming calls, which {@link #call} cannot make.
     */
    Channel channelWithToken(CallOptions options, String token) {
        return rpc.channelWithHeaders(headers(options), token);
    }

    static OutgoingHeaders headers(CallOptions options) {
        return new OutgoingHeaders(options.requiresLeader(), options.metadata());
    }
}
