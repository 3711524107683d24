package dev.plinth.server.boot.takeover;

import dev.plinth.server.boot.process.ListenAddresses;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.peer.http.PeerListener;
import dev.plinth.server.sockets.ListeningSocket;
import java.io.IOException;
import java.net.SocketAddress;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * All listening sockets of a member. The table binds each socket, unless this process has inherited
 * one with the same address from the old process in a take-over. In a <em>hand-over</em>, a new
 * process takes over from this one. The table then keeps the sockets open after the member has
 * stopped. Any thread.
 */
public final class SocketTable {
    /** Who connects to a socket. */
    public enum Use {
        PEERS,
        /** Clients of the main store, and of the ports for metrics. */
        CLIENTS,
        KEYSPACE
    }

    private final Log log;

    /** The inherited sockets that nothing has asked for yet. Guarded by this. */
    private final List<SharedSocket> unclaimed = new ArrayList<>();

    /** The sockets in use, each with its description for a hand-over. Guarded by this. */
    private final Map<ListeningSocket, SharedSocket> openSockets = new LinkedHashMap<>();

    /** The sockets that the next process wants; null unless the member stops for a hand-over. */
    private volatile @Nullable Set<ListeningSocket> keptForHandOver;

    public SocketTable(Log log) {
        this.log = log;
    }

    synchronized void inherit(List<SharedSocket> sockets) {
        unclaimed.addAll(sockets);
    }

    /** The URLs for which no socket was inherited. */
    public synchronized List<ListenUrl> urlsToBind(List<ListenUrl> urls) {
        return urls.stream().filter(url -> findInherited(url) == null).toList();
    }

    private @Nullable SharedSocket findInherited(ListenUrl url) {
        try {
            for (SharedSocket socket : unclaimed) {
                if (socket.address().equals(SharedSocket.Address.of(url))) {
                    return socket;
                }
            }
        } catch (IOException _) {
            // Binding the URL will report the same error.
        }
        return null;
    }

    /**
     * Takes the URL's inherited socket out of {@code unclaimed}; null if there is no usable one.
     */
    private synchronized @Nullable SharedSocket claim(ListenUrl url) {
        SharedSocket socket = findInherited(url);
        unclaimed.remove(socket);
        if (socket != null && !socket.address().isReachable()) {
            socket.close();
            return null;
        }
        return socket;
    }

    /**
     * Returns an inherited or newly bound socket that accepts no connections yet. The file of a
     * Unix socket is replaced when it is bound, and removed when it is closed.
     */
    public ListeningSocket listen(ListenUrl url, Use use, SocketLoops loops) throws IOException {
        SharedSocket.Address address = SharedSocket.Address.of(url);
        SharedSocket inherited = claim(url);
        ListeningSocket socket =
                inherited == null
                        ? bind(ListenAddresses.prepareAddress(url, loops), use, loops)
                        : loops.adopt(inherited.descriptor(), url.isUnix(), use == Use.PEERS);
        int descriptor = socket.descriptor().orElse(SharedSocket.NO_DESCRIPTOR);
        add(socket, new SharedSocket(address, use == Use.KEYSPACE, descriptor));
        // Remove a Unix socket's file as soon as the socket closes. Later, the file might already
        // belong to the member's next process.
        var _ = socket.channel().closeFuture().addListener(_ -> onClosed(socket, url));
        return socket;
    }

    private static ListeningSocket bind(SocketAddress address, Use use, SocketLoops loops)
            throws IOException {
        return use == Use.PEERS
                ? PeerListener.bind(
                        address,
                        loops.peerLoop(),
                        loops.serverChannel(address),
                        loops.listeningOptions(address))
                : loops.bind(address);
    }

    private synchronized void add(ListeningSocket socket, SharedSocket shared) {
        openSockets.put(socket, shared);
    }

    private void onClosed(ListeningSocket socket, ListenUrl url) {
        synchronized (this) {
            openSockets.remove(socket);
        }
        ListenAddresses.removeSocket(url, log);
    }

    /** Closes the inherited sockets that nothing has asked for. */
    public synchronized void closeUnclaimed() {
        unclaimed.forEach(SharedSocket::close);
        unclaimed.clear();
    }

    synchronized Map<ListeningSocket, SharedSocket> all() {
        return new LinkedHashMap<>(openSockets);
    }

    /**
     * Notes that the member is about to stop for a hand-over, and that these sockets must stay
     * open.
     */
    void keepForHandOver(List<ListeningSocket> sockets) {
        keptForHandOver = Set.copyOf(sockets);
    }

    /** Whether the member stops because a new process takes over. */
    public boolean isHandingOver() {
        return keptForHandOver != null;
    }

    /**
     * Stops accepting on all sockets. Those given to {@link #keepForHandOver} stay open, so new
     * connections wait in the kernel. The other sockets are closed.
     */
    public void stopAccepting() {
        Set<ListeningSocket> wanted = Objects.requireNonNull(keptForHandOver);
        for (ListeningSocket socket : all().keySet()) {
            if (wanted.contains(socket)) {
                socket.detach();
            } else {
                socket.close();
            }
        }
    }

    /**
     * Removes and returns the sockets that are still open when the member has stopped. The caller
     * now owns them.
     */
    synchronized List<SharedSocket> takeKept() {
        List<SharedSocket> sockets = new ArrayList<>();
        openSockets.forEach((socket, shared) -> {
            if (socket.channel().isOpen()) {
                sockets.add(shared);
            }
        });
        openSockets.clear();
        return sockets;
    }
}
