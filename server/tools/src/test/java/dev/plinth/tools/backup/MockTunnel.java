package dev.plinth.tools.backup;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** A proxy on loopback that demands a login, and leads each tunnel to one port on loopback. */
final class MockTunnel implements AutoCloseable {
    private static final InetAddress LOOPBACK = InetAddress.ofLiteral("127.0.0.1");

    private final ServerSocket listener = new ServerSocket(0, 0, LOOPBACK);
    private final List<String> requests = new CopyOnWriteArrayList<>();
    private final int target;
    private final String login;

    MockTunnel(int target, String login) throws IOException {
        this.target = target;
        this.login = login;
        inBackground(() -> {
            while (!listener.isClosed()) {
                Socket client = listener.accept();
                inBackground(() -> serve(client));
            }
        });
    }

    int port() {
        return listener.getLocalPort();
    }

    /** The first line of each request. */
    List<String> requests() {
        return requests;
    }

    private void serve(Socket client) throws IOException {
        try (client) {
            // A client sends nothing more until it has the response, so the reader takes no more.
            List<String> head =
                    new BufferedReader(new InputStreamReader(client.getInputStream(), US_ASCII))
                            .lines()
                            .takeWhile(line -> !line.isEmpty())
                            .toList();
            requests.add(head.getFirst());
            if (head.stream().noneMatch(line -> line.endsWith(": " + login))) {
                respond(
                        client,
                        "407 Who\r\nProxy-Authenticate: Basic realm=\"proxy\"\r\nConnection: close");
                return;
            }
            try (Socket server = new Socket(LOOPBACK, target)) {
                respond(client, "200 OK");
                inBackground(() -> server.getInputStream().transferTo(client.getOutputStream()));
                client.getInputStream().transferTo(server.getOutputStream());
            }
        }
    }

    private static void respond(Socket client, String head) throws IOException {
        client.getOutputStream().write(("HTTP/1.1 " + head + "\r\n\r\n").getBytes(US_ASCII));
    }

    private interface SocketWork {
        void run() throws IOException;
    }

    private static void inBackground(SocketWork work) {
        Thread.startVirtualThread(() -> {
            try {
                work.run();
            } catch (IOException _) {
                // A socket was closed, which is how each of these threads ends.
            }
        });
    }

    @Override
    public void close() throws IOException {
        listener.close();
    }
}
