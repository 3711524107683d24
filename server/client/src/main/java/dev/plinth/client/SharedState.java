package dev.plinth.client;

import dev.plinth.client.engine.EngineSettings;
import dev.plinth.client.engine.LeaseRenewer;
import dev.plinth.client.engine.RpcClient;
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
 * watches and of lease renewals. Thread-safe.
 */
final class SharedState implements AutoCloseable {
    private final RpcClient rpc;
    private final Calls calls;
    private final long watchBufferBytes;
    private final Map<CallOptions, WatchMultiplexer> watches = new ConcurrentHashMap<>();
    private final Map<CallOptions, LeaseRenewer> renewals = new ConcurrentHashMap<>();

    private final CountDownLatch closed = new CountDownLatch(1);

    private SharedState(RpcClient rpc, Calls calls, long watchBufferBytes) {
        this.rpc = rpc;
        this.calls = calls;
        this.watchBufferBytes = watchBufferBytes;
    }

    /** Creates the engine. The time limit for logins is also that for calls without a deadline. */
    static SharedState open(EngineSettings settings, long watchBufferBytes) {
        try {
            RpcClient rpc =
                    RpcClient.open(
                            settings, SharedState::failure, RandomGenerator.getDefault(), null);
            Calls calls = new Calls(rpc, settings.loginTimeout(), settings.tasks());
            return new SharedState(rpc, calls, watchBufferBytes);
        } catch (IOException | GeneralSecurityException e) {
            throw new IllegalArgumentException("cannot set up TLS: " + text(e), e);
        }
    }

    private static EtcdException failure(Status status, boolean mayBeDone) {
        return mayBeDone ? EtcdException.ofWrite(status) : EtcdException.of(status);
    }

    /** Adds a description: the exception for a missing file has only the path as its message. */
    private static String text(Exception refusal) {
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
    void follow(List<Endpoint> reported) {
        rpc.follow(reported);
    }

    Calls calls() {
        return calls;
    }

    /** Returns the watches of all views that can share a stream with these options. */
    WatchMultiplexer watches(CallOptions options) {
        WatchMultiplexer shared =
                watches.computeIfAbsent(
                        options.ofStreams(),
                        same ->
                                new WatchMultiplexer(
                                        rpc,
                                        Calls.headers(same),
                                        SharedState::canReopen,
                                        calls.executor()));
        if (isClosed()) {
            shared.close(EtcdException.of(Reason.CLIENT_CLOSED));
        }
        return shared;
    }

    /**
     * Whether another stream may work. {@code CANCELLED} and {@code OK} count, because a server
     * that shuts down may end a stream with them.
     */
    private static boolean canReopen(Status status) {
        return switch (status.getCode()) {
            case UNAVAILABLE, INTERNAL, CANCELLED, OK -> true;
            default -> false;
        };
    }

    /** Most bytes that a watch buffers for its reader. */
    long watchBufferBytes() {
        return watchBufferBytes;
    }

    /** Returns the lease renewals of all views that can share a stream with these options. */
    LeaseRenewer renewals(CallOptions options) {
        LeaseRenewer shared =
                renewals.computeIfAbsent(
                        options.ofStreams(),
                        same ->
                                new LeaseRenewer(
                                        rpc,
                                        Calls.headers(same),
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
                            attempt(task);
                        }
                    } catch (InterruptedException _) {
                        Thread.currentThread().interrupt();
                    }
                });
    }

    private static void attempt(Runnable task) {
        try {
            task.run();
        } catch (EtcdException | IllegalArgumentException _) {
            // Nobody waits for the result, and the next run may succeed.
        }
    }

    @Override
    public void close() {
        closed.countDown();
        watches.values().forEach(each -> each.close(EtcdException.of(Reason.CLIENT_CLOSED)));
        renewals.values().forEach(LeaseRenewer::close);
        rpc.close();
    }
}
