package dev.plinth.lab.torture.cluster;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Forwards connections from the other members to one member, as long as the {@link PeerLinks}
 * allows it. The first request of each connection names the sender.
 */
final class PeerProxy implements AutoCloseable {
    private static final int BUFFER_BYTES = 64 << 10;
    private static final int HEAD_BYTES_MAX = 16 << 10;
    private static final Pattern SENDER =
            Pattern.compile("(?i)\r\nX-Server-From: *([0-9a-f]+) *\r\n");

    private final PeerLinks network;
    private final String member;
    private final int targetPort;
    private final ServerSocket listener;
    private final Set<Socket> open = ConcurrentHashMap.newKeySet();

    /**
     * Starts to listen for the peers of a member.
     *
     * @param port to listen at, on loopback
     * @param targetPort where the member listens
     */
    PeerProxy(PeerLinks network, String member, int port, int targetPort) throws IOException {
        this.network = network;
        this.member = member;
        this.targetPort = targetPort;
        listener = new ServerSocket(port, 50, InetAddress.getLoopbackAddress());
        var _ = Thread.ofVirtual().start(this::accept);
    }

    private void accept() {
        while (!listener.isClosed()) {
            try {
                Socket peer = listener.accept();
                open.add(peer);
                var _ = Thread.ofVirtual().start(() -> connect(peer));
            } catch (IOException _) {
                // Either this proxy is closed, or the peer disconnected and will retry.
            }
        }
    }

    private void connect(Socket peer) {
        Socket server = new Socket();
        open.add(server);
        try {
            peer.setTcpNoDelay(true);
            server.setTcpNoDelay(true);
            byte[] head = head(peer.getInputStream());
            String sender = sender(head);
            network.awaitOpen(sender, member, false);
            server.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), targetPort));
            server.getOutputStream().write(head);
            var _ = Thread.ofVirtual().start(() -> pump(server, peer, sender, true));
            pump(peer, server, sender, false);
        } catch (IOException _) {
            end(peer);
            end(server);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /** Reads at least to the end of the first request's header. */
    private static byte[] head(InputStream in) throws IOException {
        ByteArrayOutputStream head = new ByteArrayOutputStream();
        byte[] buffer = new byte[HEAD_BYTES_MAX];
        while (head.size() < HEAD_BYTES_MAX) {
            int count = in.read(buffer);
            if (count < 0) {
                break;
            }
            head.write(buffer, 0, count);
            if (head.toString(StandardCharsets.ISO_8859_1).contains("\r\n\r\n")) {
                break;
            }
        }
        return head.toByteArray();
    }

    private static String sender(byte[] head) {
        Matcher sender = SENDER.matcher(new String(head, StandardCharsets.ISO_8859_1));
        return sender.find() ? sender.group(1) : "";
    }

    private void pump(Socket from, Socket to, String sender, boolean isBack) {
        byte[] buffer = new byte[BUFFER_BYTES];
        try {
            InputStream in = from.getInputStream();
            OutputStream out = to.getOutputStream();
            for (int count = in.read(buffer); count >= 0; count = in.read(buffer)) {
                network.awaitOpen(sender, member, isBack);
                out.write(buffer, 0, count);
            }
        } catch (IOException _) {
            // One side disconnected, so close both.
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        end(from);
        end(to);
    }

    private void end(Socket socket) {
        open.remove(socket);
        try {
            socket.close();
        } catch (IOException _) {
            // It is unusable either way.
        }
    }

    @Override
    public void close() {
        try {
            listener.close();
        } catch (IOException _) {
            // It accepts no more connections either way.
        }
        open.forEach(this::end);
    }
}
