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
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A TCP proxy in front of one member's peer port, through which a torture round injects network
 * faults. It forwards the connections of the other members, and holds back or slows their bytes as
 * the {@link PeerLinks} say. The first request of each connection names the sender. The flag {@code
 * isBack} marks the return direction, from the member to the peer that has connected.
 */
final class PeerProxy implements AutoCloseable {
    private static final int BUFFER_BYTES = 64 << 10;
    private static final int HEAD_BYTES_MAX = 16 << 10;

    /**
     * A link with a limited rate carries this much at a time, so that its connections take turns.
     */
    private static final int PACKET_BYTES = 4 << 10;

    private static final Pattern SENDER =
            Pattern.compile("(?i)\r\nX-Server-From: *([0-9a-f]+) *\r\n");

    private final PeerLinks network;
    private final String member;
    private final int port;
    private final int targetPort;
    private final @Nullable ClusterTls tls;
    private final Set<Connection> openConnections = ConcurrentHashMap.newKeySet();

    /** The names of the peers whose connections are reset. */
    private final Set<String> refusedPeers = ConcurrentHashMap.newKeySet();

    private volatile @Nullable Listener currentListener;

    private record Listener(ServerSocket socket, Thread acceptor) {}

    /** A peer's connection to the proxy, and the proxy's matching connection to the member. */
    private final class Connection {
        final Socket peer;
        final Socket server = new Socket();

        /** The id of the peer; empty until its first request has arrived. */
        volatile String senderId = "";

        Connection(Socket peer) {
            this.peer = peer;
        }

        /** Closes both sockets, with a TCP reset if {@code isReset}. */
        void end(boolean isReset) {
            // Only the first call counts. The threads in pump() call this too when they notice a
            // reset, and must not turn it into an orderly close.
            if (!openConnections.remove(this)) {
                return;
            }
            for (Socket each : List.of(peer, server)) {
                try (each) {
                    each.setSoLinger(isReset, 0);
                } catch (IOException _) {
                    // It is closed already.
                }
            }
        }
    }

    /**
     * Starts to listen for the peers of a member.
     *
     * @param port the loopback port at which the proxy listens
     * @param targetPort the port at which the member listens
     * @param tls null for plain text
     */
    PeerProxy(PeerLinks network, String member, int port, int targetPort, @Nullable ClusterTls tls)
            throws IOException {
        this.network = network;
        this.member = member;
        this.targetPort = targetPort;
        this.port = port;
        this.tls = tls;
        listen();
    }

    /** Opens the port unless it is open. */
    void listen() throws IOException {
        if (currentListener == null) {
            ServerSocket socket =
                    new ServerSocket(port, /* backlog= */ 50, InetAddress.getLoopbackAddress());
            currentListener = new Listener(socket, Thread.ofVirtual().start(() -> accept(socket)));
        }
    }

    /** Closes the port until {@link #listen}, and resets all connections. */
    void refuseAll() throws InterruptedException {
        Listener last = currentListener;
        closePort();
        if (last != null) {
            // Until the acceptor has left accept(), the port is not free and a connection may be
            // added.
            last.acceptor.join();
        }
        openConnections.forEach(each -> each.end(/* isReset= */ true));
    }

    /** Resets a peer's connections until {@link #admit}. The port stays open for the others. */
    void refuse(String peer) {
        refusedPeers.add(peer);
        openConnections.stream()
                .filter(this::isRefused)
                .forEach(each -> each.end(/* isReset= */ true));
    }

    void admit(String peer) {
        refusedPeers.remove(peer);
    }

    private boolean isRefused(Connection connection) {
        return refusedPeers.contains(network.nameOf(connection.senderId));
    }

    private void accept(ServerSocket listener) {
        while (!listener.isClosed()) {
            try {
                Connection connection = new Connection(listener.accept());
                openConnections.add(connection);
                var _ = Thread.ofVirtual().start(() -> forward(connection));
            } catch (IOException _) {
                // Either the port is closed, or the peer disconnected and will retry.
            }
        }
    }

    /**
     * Learns from a connection's first request who has sent it, connects to the member, and copies
     * both directions until the connection ends.
     */
    private void forward(Connection connection) {
        try {
            connection.peer.setTcpNoDelay(true);
            connection.server.setTcpNoDelay(true);
            Socket peer =
                    tls == null
                            ? connection.peer
                            : tls.secure(connection.peer, /* isAccepted= */ true);
            byte[] head = readHead(peer.getInputStream());
            connection.senderId = sender(head);
            if (isRefused(connection)) {
                connection.end(/* isReset= */ true);
                return;
            }
            TimeUnit.NANOSECONDS.sleep(
                    network.delayNanos(connection.senderId, member, /* isBack= */ false));
            network.awaitOpen(connection.senderId, member, /* isBack= */ false);
            connection.server.connect(
                    new InetSocketAddress(InetAddress.getLoopbackAddress(), targetPort));
            Socket server =
                    tls == null
                            ? connection.server
                            : tls.secure(connection.server, /* isAccepted= */ false);
            write(connection, server.getOutputStream(), head, /* isBack= */ false);
            var _ =
                    Thread.ofVirtual()
                            .start(() -> pump(connection, server, peer, /* isBack= */ true));
            pump(connection, peer, server, /* isBack= */ false);
        } catch (IOException _) {
            connection.end(/* isReset= */ false);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /** Reads at least to the end of the first request's header. */
    private static byte[] readHead(InputStream in) throws IOException {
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

    /** Copies one direction of a connection until it ends. */
    private void pump(Connection connection, Socket from, Socket to, boolean isBack) {
        DelayLine line = new DelayLine();
        Thread reader =
                Thread.ofVirtual().start(() -> readIntoDelayLine(connection, from, line, isBack));
        try {
            OutputStream out = to.getOutputStream();
            for (byte[] bytes = line.take(); bytes.length > 0; bytes = line.take()) {
                network.awaitOpen(connection.senderId, member, isBack);
                write(connection, out, bytes, isBack);
            }
        } catch (IOException _) {
            // One side disconnected, so close both.
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        connection.end(/* isReset= */ false);
        reader.interrupt();
    }

    /** Writes no faster than the link's rate. */
    private void write(Connection connection, OutputStream out, byte[] bytes, boolean isBack)
            throws IOException, InterruptedException {
        int sent = 0;
        while (sent < bytes.length) {
            int count = bytes.length - sent;
            if (network.isLimited(connection.senderId, member, isBack)) {
                count = Math.min(count, PACKET_BYTES);
                TimeUnit.NANOSECONDS.sleep(
                        network.reserveBandwidth(
                                connection.senderId, member, isBack, count, System.nanoTime()));
            }
            out.write(bytes, sent, count);
            sent += count;
        }
    }

    private void readIntoDelayLine(
            Connection connection, Socket from, DelayLine line, boolean isBack) {
        byte[] buffer = new byte[BUFFER_BYTES];
        try {
            int count;
            do {
                count = readOrEnd(from, buffer);
                line.add(
                        Arrays.copyOf(buffer, count),
                        network.delayNanos(connection.senderId, member, isBack));
            } while (count > 0);
        } catch (InterruptedException _) {
            // The connection has ended.
        }
    }

    /** Reads into the buffer and returns the number of bytes; 0 if the connection has ended. */
    private static int readOrEnd(Socket from, byte[] buffer) {
        try {
            return Math.max(0, from.getInputStream().read(buffer));
        } catch (IOException _) {
            return 0;
        }
    }

    private void closePort() {
        Listener last = currentListener;
        currentListener = null;
        try {
            if (last != null) {
                last.socket.close();
            }
        } catch (IOException _) {
            // It accepts no more connections either way.
        }
    }

    @Override
    public void close() {
        closePort();
        openConnections.forEach(each -> each.end(/* isReset= */ false));
    }
}
