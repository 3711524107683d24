package dev.plinth.server.boot;

import dev.plinth.server.boot.process.ListenAddresses;
import dev.plinth.server.boot.takeover.SocketTable;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.files.AbsolutePath;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.sockets.ListeningSocket;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The sockets of a member's client and peer URLs. Like etcd, a member binds them before it opens
 * its files. A TCP probe then succeeds without a quorum, and a client that connects during the
 * start waits until it is served. Any thread.
 */
final class BoundPorts implements AutoCloseable {
    private final SocketLoops loops;
    private final SocketTable table;
    private final List<Port> peer;
    private final List<Port> client;
    private final List<Port> clientHttp;

    BoundPorts(ServerConfig.Listeners urls, SocketLoops loops, SocketTable table) {
        this.loops = loops;
        this.table = table;
        peer = urls.peer().stream().map(url -> new Port(url, /* isForPeers= */ true)).toList();
        client = urls.client().stream().map(url -> new Port(url, /* isForPeers= */ false)).toList();
        clientHttp =
                urls.clientHttp().stream()
                        .map(url -> new Port(url, /* isForPeers= */ false))
                        .toList();
    }

    /** The table of all listening sockets: these, and those that the member opens later. */
    SocketTable table() {
        return table;
    }

    List<Port> peer() {
        return peer;
    }

    List<Port> client() {
        return client;
    }

    List<Port> clientHttp() {
        return clientHttp;
    }

    private List<Port> all() {
        return Stream.of(peer, client, clientHttp).flatMap(List::stream).toList();
    }

    /**
     * Binds all sockets, except for Unix sockets that have to wait until the member has its data
     * directory.
     *
     * @throws StartException naming the first address that cannot be bound
     */
    void bind(Path dataDir) throws StartException {
        for (Port port : all()) {
            if (!port.url.isUnix() || !mustBindLater(dataDir, Path.of(port.url.host()))) {
                var _ = port.getOrBindSocket();
            }
        }
    }

    /**
     * Whether a Unix socket must be bound only after the data directory is created and locked.
     * There are two cases. Either the socket's file belongs in a data directory that does not exist
     * yet. Or another process listens on it, and binding would replace that process's file. That
     * happens if a member is started twice by mistake, and the second process must then fail on the
     * lock first.
     */
    private static boolean mustBindLater(Path dataDir, Path file) {
        if (!Files.exists(file)) {
            return !Files.exists(dataDir)
                    && AbsolutePath.of(file).startsWith(AbsolutePath.of(dataDir));
        }
        try (SocketChannel probe = SocketChannel.open(StandardProtocolFamily.UNIX)) {
            // A blocking call would wait for as long as the listener's queue is full.
            probe.configureBlocking(false);
            boolean _ = probe.connect(UnixDomainSocketAddress.of(file));
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    @Override
    public void close() {
        all().forEach(Port::close);
    }

    /** The socket of one URL. */
    final class Port {
        private final ListenUrl url;
        private final boolean isForPeers;
        private @Nullable ListeningSocket socket;

        private Port(ListenUrl url, boolean isForPeers) {
            this.url = url;
            this.isForPeers = isForPeers;
        }

        ListenUrl url() {
            return url;
        }

        /** Returns the socket, and binds it first if that has not happened yet. */
        synchronized ListeningSocket getOrBindSocket() throws StartException {
            if (socket == null) {
                try {
                    socket =
                            table.listen(
                                    url,
                                    isForPeers ? SocketTable.Use.PEERS : SocketTable.Use.CLIENTS,
                                    loops);
                } catch (IOException e) {
                    throw new StartException(ListenAddresses.bindErrorMessage(url, e), e);
                }
            }
            return socket;
        }

        /** Closes each connection at once, until a listener begins to accept on this socket. */
        synchronized void rejectConnections() {
            if (socket != null) {
                socket.startAccepting(ListeningSocket.ConnectionInitializer.CLOSE);
            }
        }

        synchronized void close() {
            if (socket != null) {
                socket.close();
            }
        }
    }
}
