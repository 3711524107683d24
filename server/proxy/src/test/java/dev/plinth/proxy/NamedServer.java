package dev.plinth.proxy;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.concurrent.BlockingQueue;

/**
 * A server behind a gateway. It greets each client with its name, a single letter. A client that
 * sends {@link #ASK} gets many bytes, after which the server only listens; what any other client
 * sends is read to its end and answered with a letter.
 */
final class NamedServer implements AutoCloseable {
    static final int ASK = '?';
    static final int MANY = 100_000;

    private final char name;
    private final BlockingQueue<Integer> received;
    private final ServerSocket listener = new ServerSocket();
    private final Thread accepting = Thread.ofVirtual().unstarted(this::accept);

    /**
     * @param port 0 for any
     * @param received gets the number of bytes that each client has sent, once it has ended
     */
    NamedServer(char name, int port, BlockingQueue<Integer> received) throws IOException {
        this.name = name;
        this.received = received;
        listener.setReuseAddress(true);
        listener.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
        accepting.start();
    }

    int port() {
        return listener.getLocalPort();
    }

    private void accept() {
        try {
            while (true) {
                Socket client = listener.accept();
                var _ = Thread.ofVirtual().start(() -> serve(client));
            }
        } catch (IOException e) {
            if (!listener.isClosed()) {
                throw new UncheckedIOException(e);
            }
        }
    }

    private void serve(Socket client) {
        try (client) {
            client.getOutputStream().write(name);
            InputStream in = client.getInputStream();
            int first = in.read();
            if (first < 0) {
                return;
            }
            if (first == ASK) {
                client.getOutputStream().write(new byte[MANY]);
                client.shutdownOutput();
            }
            received.add(1 + in.readAllBytes().length);
            client.getOutputStream().write('!');
        } catch (IOException _) {
            // The gateway only tried whether this server is there, or ended the connection.
        }
    }

    /** Takes no more clients. Those that are connected stay. */
    @Override
    public void close() throws IOException {
        listener.close();
        try {
            // The port is open until this thread has noticed.
            accepting.join();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }
}
