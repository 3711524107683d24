package dev.plinth.server.rpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.listener.ClientListener;
import dev.plinth.server.clients.listener.ListenerOptions;
import dev.plinth.server.clients.listener.SocketLoops;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ClientCalls;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.SingleThreadEventExecutor;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A listener with real threads and sockets, and grpc-java's client. */
@Timeout(60)
final class LoopbackTest {
    private static final InetAddress HOST = InetAddress.getLoopbackAddress();
    private static final int CLIENTS = 16;
    private static final int CALLS = 40;

    private final ExecutorService pool = Executors.newCachedThreadPool();
    private final SocketLoops loops = SocketLoops.open(2);
    private final AtomicInteger started = new AtomicInteger();
    private final Semaphore ended = new Semaphore(0);
    private final ClientListener listener;
    private final ManagedChannel channel;

    LoopbackTest() throws IOException {

        ListenerOptions options =
                new ListenerOptions(1000, 0, 0, 0, MemoryBudget.unbounded(), false, null);

        listener =
                ClientListener.start(
                        new InetSocketAddress(HOST, 0),
                        loops,
                        options,
                        new MethodTable(
                                List.of(
                                        Methods.echo(MethodType.UNARY),
                                        Methods.echo(MethodType.BIDI_STREAMING)),
                                _ -> new Counter(),
                                2 << 20),
                        null,
                        null);
        channel =
                NettyChannelBuilder.forAddress(new InetSocketAddress(HOST, listener.port()))
                        .eventLoopGroup(loops.group())
                        .channelType(loops.socketChannel())
                        .executor(pool)
                        .usePlaintext()
                        .flowControlWindow(100_000)
                        .build();
    }

    private final class Counter implements Meter {
        @Override
        public Meter onCallStarted(Headers headers) {
            started.incrementAndGet();
            return this;
        }

        @Override
        public void onCallEnded(Status status) {
            ended.release();
        }
    }

    @AfterEach
    void stop() throws InterruptedException {
        channel.shutdownNow().awaitTermination(10, TimeUnit.SECONDS);
        listener.close();
        loops.close();
        pool.close();
    }

    private static byte[] message(Random random) {
        byte[] bytes = new byte[random.nextInt(1 << random.nextInt(20))];
        random.nextBytes(bytes);
        return bytes;
    }

    private byte[] ask(byte[] message) {
        return ClientCalls.blockingUnaryCall(
                channel, Methods.of("Echo", MethodType.UNARY), CallOptions.DEFAULT, message);
    }

    /** Starts a stream, and waits until the server has answered on it. */
    private BlockingClientCall<byte[], byte[]> stream() throws Exception {
        BlockingClientCall<byte[], byte[]> call =
                ClientCalls.blockingBidiStreamingCall(
                        channel,
                        Methods.of("Echo", MethodType.BIDI_STREAMING),
                        CallOptions.DEFAULT);
        call.write(new byte[0]);
        assertThat(call.read()).isEmpty();
        return call;
    }

    private void callAtRandom(Random random) throws Exception {
        if (random.nextBoolean()) {
            byte[] message = message(random);
            assertThat(ask(message)).isEqualTo(message);
            return;
        }
        BlockingClientCall<byte[], byte[]> call = stream();
        List<byte[]> messages = List.of(message(random), message(random), message(random));
        for (byte[] message : messages) {
            call.write(message);
        }
        if (random.nextInt(3) == 0) {
            call.cancel("no longer needed", null);
            return;
        }
        call.halfClose();
        for (byte[] message : messages) {
            assertThat(call.read()).isEqualTo(message);
        }
        assertThat(call.read()).isNull();
    }

    @Test
    void concurrentCallsGetTheirOwnAnswersAndAllEnd() throws Exception {
        List<Callable<Boolean>> clients = new ArrayList<>();
        for (int seed = 0; seed < CLIENTS; seed++) {
            Random random = new Random(seed);
            clients.add(() -> {
                for (int i = 0; i < CALLS; i++) {
                    callAtRandom(random);
                }
                return true;
            });
        }
        for (Future<Boolean> client : pool.invokeAll(clients)) {
            assertThat(client.get()).isTrue();
        }
        assertThat(started).hasValue(CLIENTS * CALLS);
        ended.acquire(CLIENTS * CALLS);
    }

    @Test
    void currentCallsGoOnAfterAcceptNoMore() throws Exception {
        BlockingClientCall<byte[], byte[]> call = stream();
        listener.stopAccepting();
        listener.stopAccepting();
        call.write(new byte[1]);
        call.halfClose();
        assertThat(call.read()).hasSize(1);
        assertThat(call.read()).isNull();
        listener.closeAfter(Long.MAX_VALUE);
    }

    @Test
    void callsOfAClosedListenerAreUnavailableAndNotCancelled() throws Exception {
        BlockingClientCall<byte[], byte[]> call = stream();
        listener.closeAfter(0);
        assertThatThrownBy(call::read)
                .isInstanceOf(StatusException.class)
                .hasMessageStartingWith("UNAVAILABLE");
    }

    @Test
    void listenerWithoutConnectionsIsClosedToo() throws Exception {
        int port = listener.port();
        listener.closeAfter(0);
        assertThatThrownBy(() -> new Socket(HOST, port).close()).isInstanceOf(IOException.class);
    }

    @Test
    void listenerMayBeClosedAfterItsEventLoops() throws Exception {
        stream();
        channel.shutdownNow().awaitTermination(10, TimeUnit.SECONDS);
        loops.close();
        listener.stopAccepting();
        listener.closeAfter(Long.MAX_VALUE);
        assertThat(ended.availablePermits()).isOne();
    }

    @Test
    void connectionThatWaitsForItsEventLoopIsClosedToo() throws Exception {
        // The last loop listens, and the first one gets the first connection.
        List<EventExecutor> both = new ArrayList<>();
        loops.group().forEach(both::add);
        SingleThreadEventExecutor first = (SingleThreadEventExecutor) both.getFirst();
        Semaphore busy = new Semaphore(0);
        Semaphore goOn = new Semaphore(0);
        first.execute(() -> {
            busy.release();
            goOn.acquireUninterruptibly();
        });
        busy.acquire();
        try (Socket client = new Socket(HOST, listener.port())) {
            try {
                while (first.pendingTasks() == 0) {
                    both.getLast().submit(() -> {}).sync();
                }
                listener.close();
            } finally {
                goOn.release();
            }
            client.setSoTimeout(10_000);
            assertThat(client.getInputStream().read()).isEqualTo(-1);
        }
    }
}
