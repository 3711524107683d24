package dev.plinth.server.process.hostile;

import dev.plinth.server.harness.RawConnection;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.netty.NettyChannelBuilder;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;

/**
 * The clients of one {@link HostileLoad}. Their connections stay open until the load is over. They
 * respect flow control when they send, so the member decides how much it reads.
 */
final class HostileClients implements AutoCloseable {
    private final int clientPort;
    private final int peerPort;
    private final List<Thread> threads = new ArrayList<>();
    private final List<Runnable> connections = new ArrayList<>();
    private final Queue<Throwable> failures = new ConcurrentLinkedQueue<>();
    private final LongAdder sent = new LongAdder();
    private volatile boolean isOver;

    /** Clients of a member on this machine. */
    HostileClients(int clientPort, int peerPort) {
        this.clientPort = clientPort;
        this.peerPort = peerPort;
    }

    /** Runs a client on its own thread until the load is over. */
    void start(Runnable client) {
        synchronized (connections) {
            threads.add(
                    Thread.ofPlatform()
                            .daemon()
                            .name("hostile")
                            .start(() -> {
                                try {
                                    client.run();
                                } catch (RuntimeException | Error e) {
                                    // The end of the load closes the connections under the clients.
                                    if (!isOver) {
                                        failures.add(e);
                                    }
                                }
                            }));
        }
    }

    boolean isOver() {
        return isOver;
    }

    /** Total number of requests, or parts of requests, sent. */
    long sent() {
        return sent.sum();
    }

    /** Counts a request that was not sent by this object. */
    void count() {
        sent.increment();
    }

    /** Sends on a connection. Returns false if the member has closed it. */
    boolean send(RawConnection connection, byte[]... parts) {
        boolean isOpen = connection.send(parts);
        if (isOpen) {
            sent.increment();
        }
        return isOpen;
    }

    RawConnection connect() {
        return kept(new RawConnection(clientPort));
    }

    RawConnection connectToPeerPort() {
        return kept(new RawConnection(peerPort));
    }

    private RawConnection kept(RawConnection connection) {
        keep(connection::close);
        return connection;
    }

    private void keep(Runnable close) {
        synchronized (connections) {
            connections.add(close);
            if (isOver) {
                close.run();
            }
        }
    }

    /** A gRPC channel with HTTP/2's default receive window, the smallest in common use. */
    ManagedChannel channel() {
        ManagedChannel channel =
                NettyChannelBuilder.forAddress("127.0.0.1", clientPort)
                        .usePlaintext()
                        .flowControlWindow(65_535)
                        .build();
        keep(channel::shutdownNow);
        return channel;
    }

    /**
     * Sends the same data again and again, and reconnects when the member closes the connection.
     */
    void repeat(byte[] opening, byte[] part) {
        while (!isOver) {
            try (RawConnection connection = new RawConnection(clientPort)) {
                keep(connection::close);
                boolean isOpen = connection.send(opening);
                while (isOpen) {
                    isOpen = send(connection, part);
                }
            }
        }
    }

    /**
     * Sends {@code count} requests on one stream as fast as the member reads them, and reads no
     * responses.
     */
    <Q> void sendUnread(MethodDescriptor<Q, ?> method, Q request, int count) {
        Unread<Q> call = new Unread<>(channel(), method);
        for (int i = 0; i < count && call.awaitRoom(); i++) {
            call.call.sendMessage(request);
            sent.increment();
        }
    }

    /** Sends one request on each of {@code count} streams, and reads no responses. */
    <Q> void askUnread(ManagedChannel channel, MethodDescriptor<Q, ?> method, Q ask, int count) {
        for (int i = 0; i < count && !isOver; i++) {
            Unread<Q> call = new Unread<>(channel, method);
            call.call.sendMessage(ask);
            call.call.halfClose();
            sent.increment();
        }
    }

    /** Opens {@code count} connections, runs the action on each in turn, and keeps them open. */
    void many(int count, Consumer<RawConnection> each) {
        for (int i = 0; i < count && !isOver; i++) {
            each.accept(connect());
        }
    }

    @Override
    public void close() {
        List<Thread> running;
        synchronized (connections) {
            isOver = true;
            connections.forEach(Runnable::run);
            running = List.copyOf(threads);
        }
        try {
            for (Thread thread : running) {
                thread.join();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError("interrupted before the clients had ended", e);
        }
        if (!failures.isEmpty()) {
            throw new AssertionError("the load has failed", failures.peek());
        }
    }

    /** A call whose responses are never read. */
    private static final class Unread<Q> {
        final ClientCall<Q, ?> call;
        private final Semaphore signal = new Semaphore(0);
        private volatile boolean isClosed;

        <R> Unread(ManagedChannel channel, MethodDescriptor<Q, R> method) {
            ClientCall<Q, R> started = channel.newCall(method, CallOptions.DEFAULT);
            call = started;
            started.start(
                    new ClientCall.Listener<R>() {
                        @Override
                        public void onReady() {
                            signal.release();
                        }

                        @Override
                        public void onClose(Status status, Metadata trailers) {
                            isClosed = true;
                            signal.release();
                        }
                    },
                    new Metadata());
        }

        /** Waits until flow control allows more. Returns false if the call has ended. */
        boolean awaitRoom() {
            while (!isClosed && !call.isReady()) {
                signal.acquireUninterruptibly();
            }
            return !isClosed;
        }
    }
}
