package dev.plinth.client;

import dev.plinth.client.engine.LeaseRenewer;
import dev.plinth.client.engine.RpcClient;
import dev.plinth.client.engine.RpcClientSettings;
import dev.plinth.client.engine.WatchMultiplexer;
import dev.plinth.server.outbound.Endpoint;
import dev.plinth.server.outbound.EndpointList;
import io.grpc.Status;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;

/**
 * The state that all views of a {@link PlinthClient} share: the connection, and the streams of
 * watches and of lease renewals. A <em>view</em> is a client that was derived from another, for
 * example with other call options or a namespace. Thread-safe.
 */
final class SharedState implements AutoCloseable {
    private final RpcClient rpc;
    private final Calls calls;
    private final long watchBufferBytes;
    private final Map<CallOptions, WatchMultiplexer> multiplexers = new ConcurrentHashMap<>();
    private final Map<CallOptions, LeaseRenewer> renewers = new ConcurrentHashMap<>();

    private final CountDownLatch closed = new CountDownLatch(1);

    private SharedState(RpcClient rpc, Calls calls, long watchBufferBytes) {
        this.rpc = rpc;
        this.calls = calls;
        this.watchBufferBytes = watchBufferBytes;
    }

    /**
     * Creates the state with a new {@link RpcClient}. The settings' {@code loginTimeout} also
     * serves as the default deadline of calls.
     */
    static SharedState open(RpcClientSettings settings, long watchBufferBytes) {
        try {
            RpcClient rpc =
                    RpcClient.open(
                            settings,
                            SharedState::failure,
                            RandomGenerator.getDefault(),
                            /* loops= */ null);
            Calls calls = new Calls(rpc, settings.loginTimeout(), settings.blockingExecutor());
            return new SharedState(rpc, calls, watchBufferBytes);
        } catch (IOException | GeneralSecurityException e) {
            throw new IllegalArgumentException("cannot set up TLS: " + describeTlsError(e), e);
        }
    }

    private static EtcdException failure(Status status, boolean mayBeApplied) {
        return mayBeApplied ? EtcdException.ofWrite(status) : EtcdException.of(status);
    }

    /**
     * Says why a TLS file cannot be used. The message of the exception is not always enough: for a
     * missing file, it is only the path.
     */
    private static String describeTlsError(Exception refusal) {
        return switch (refusal) {
            case NoSuchFileException missing -> missing.getFile() + " does not exist";
            case FileSystemException other -> other.toString();
            default -> String.valueOf(refusal.getMessage());
        };
    }

    EndpointList endpoints() {
        return rpc.endpoints();
    }

    /**
     * Switches to the servers that the cluster has reported, as far as this client can connect to
     * them.
     */
    void useReportedEndpoints(List<Endpoint> reported) {
        rpc.useReportedEndpoints(reported);
    }

    Calls calls() {
        return calls;
    }

    /**
     * Returns the multiplexer for the watches of a view. Views share one if their options are equal
     * except for the deadline.
     */
    WatchMultiplexer multiplexerFor(CallOptions options) {
        WatchMultiplexer shared =
                multiplexers.computeIfAbsent(
                        options.forStreams(),
                        streamOptions ->
                                new WatchMultiplexer(
                                        rpc,
                                        Calls.headers(streamOptions),
                                        SharedState::canReopen,
                                        calls.executor()));
        if (isClosed()) {
            shared.close(EtcdException.of(Reason.CLIENT_CLOSED));
        }
        return shared;
    }

    /**
     * Whether to open a new stream of watches after one has ended with this status. {@code
     * CANCELLED} and {@code OK} count, because a server that shuts down may end a stream with them.
     */
    private static boolean canReopen(Status status) {
        return switch (status.getCode()) {
            case UNAVAILABLE, INTERNAL, CANCELLED, OK -> true;
            default -> false;
        };
    }

    /** The maximum number of bytes that a watch buffers for its reader. */
    long watchBufferBytes() {
        return watchBufferBytes;
    }

    /**
     * Returns the renewer for the leases of a view. Views share one if their options are equal
     * except for the deadline.
     */
    LeaseRenewer renewerFor(CallOptions options) {
        LeaseRenewer shared =
                renewers.computeIfAbsent(
                        options.forStreams(),
                        streamOptions ->
                                new LeaseRenewer(
                                        rpc,
                                        Calls.headers(streamOptions),
                                        status ->
                                                EtcdException.of(status)
                                                        instanceof EtcdException.PermissionDenied,
                                        calls.executor(),
                                        System::nanoTime));
        if (isClosed()) {
            shared.close();
        }
        return shared;
    }

    /**
     * Whether the client was closed. A view that is created afterwards may make a new multiplexer
     * or renewer, which must then be closed at once.
     */
    private boolean isClosed() {
        return closed.getCount() == 0;
    }

    /** Runs a task periodically until the client is closed. */
    void repeat(Duration every, Runnable task) {
        calls.executor()
                .execute(() -> {
                    try {
                        while (!closed.await(every.toNanos(), TimeUnit.NANOSECONDS)) {
                            runIgnoringFailure(task);
                        }
                    } catch (InterruptedException _) {
                        Thread.currentThread().interrupt();
                    }
                });
    }

    private static void runIgnoringFailure(Runnable task) {
        try {
            task.run();
        } catch (EtcdException | IllegalArgumentException _) {
            // Nobody waits for the result, and the next run may succeed.
        }
    }

    @Override
    public void close() {
        closed.countDown();
        multiplexers.values().forEach(each -> each.close(EtcdException.of(Reason.CLIENT_CLOSED)));
        renewers.values().forEach(LeaseRenewer::close);
        rpc.close();
    }
}
