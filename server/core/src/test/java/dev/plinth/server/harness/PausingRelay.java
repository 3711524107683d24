package dev.plinth.server.harness;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/**
 * Forwards TCP connections to a local port. In both directions, it reads pieces of random sizes,
 * and pauses at random. So the sockets of both ends are often full, and then get some room.
 */
public final class PausingRelay implements AutoCloseable {
    /** A small receive buffer also keeps the kernel from enlarging the sender's buffer. */
    private static final int BUFFER_BYTES = 16 << 10;

    private static final int READS_PER_PAUSE = 24;
    private static final int PAUSE_MILLIS_MAX = 12;

    private final ServerSocket listener = new ServerSocket();
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final int targetPort;
    private final Random seeds;

    public PausingRelay(int port, int targetPort, long seed) throws IOException {
        this.targetPort = targetPort;
        this.seeds = new Random(seed);
        listener.setReceiveBufferSize(BUFFER_BYTES);
        listener.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
        threads.execute(this::accept);
    }

    private void accept() {
        try {
            while (true) {
                Socket client = listener.accept();
                threads.execute(() -> serve(client));
            }
        } catch (IOException _) {
            // The relay is closed.
        }
    }

    private void serve(Socket client) {
        Socket server = new Socket();
        try (client;
                server) {
            server.setReceiveBufferSize(BUFFER_BYTES);
            server.connect(new InetSocketAddress(listener.getInetAddress(), targetPort));
            threads.execute(() -> forward(server, client));
            forward(client, server);
        } catch (IOException _) {
            // The target does not listen yet.
        }
    }

    /** Closes both sockets when one has ended, or when the thread is interrupted. */
    private void forward(Socket from, Socket to) {
        Random random = new Random(seeds.nextLong());
        byte[] buffer = new byte[2 * BUFFER_BYTES];
        try (from;
                to) {
            to.setTcpNoDelay(true);
            while (true) {
                int count =
                        from.getInputStream().read(buffer, 0, 1 + random.nextInt(buffer.length));
                if (count < 0) {
                    return;
                }
                to.getOutputStream().write(buffer, 0, count);
                if (random.nextInt(READS_PER_PAUSE) == 0) {
                    Thread.sleep(1 + random.nextInt(PAUSE_MILLIS_MAX));
                }
            }
        } catch (IOException | InterruptedException _) {
            // The connection has ended.
        }
    }

    @Override
    public void close() throws IOException {
        listener.close();
        threads.shutdownNow();
        threads.close();
    }
}
