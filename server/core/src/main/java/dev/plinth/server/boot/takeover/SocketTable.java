package dev.plinth.server.boot.takeover;

import dev.plinth.server.boot.process.PortCheck;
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
 * All listening sockets of a member. It binds each socket, or reuses one with the same address that
 * a take-over has inherited. For the next take-over, it keeps them open after the member has
 * stopped. Any thread.
 */
public final class SocketTable {
    /** Who connects to a socket. */
    public enum Use {
        PEERS,
        /** Also for metrics. */
        CLIENTS,
        KEYSPACE
    }

    private final Log log;

    // Guarded by this.
    private final List<SharedSocket> unclaimed = new ArrayList<>();
    private final Map<ListeningSocket, SharedSocket> open = new LinkedHashMap<>();

    /** The sockets that the next process wants; null unless the member stops for a hand-over. */
    private volatile @Nullable Set<ListeningSocket> kept;

    public SocketTable(Log log) {
        this.log = log;
    }

    synchronized void inherit(List<SharedSocket> sockets) {
        unclaimed.addAll(sockets);
    }

    /** The URLs for which no socket was inherited. */
    public synchronized List<ListenUrl> toBind(List<ListenUrl> urls) {
        return urls.stream().filter(url -> inherited(url) == null).toList();
    }

    private @Nullable SharedSocket inherited(ListenUrl url) {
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

    private synchronized @Nullable SharedSocket claim(ListenUrl url) {
        SharedSocket socket = inherited(url);
        unclaimed.remove(socket);
        if (socket != null && !socket.address().isReachable()) {
            socket.close();
            return null;
        }
        return socket;
    }

    /** Returns a socket that accepts no connections yet. Closing it also removes its file. */
    public ListeningSocket listen(ListenUrl url, Use use, SocketLoops loops) throws IOException {
        SharedSocket.Address address = SharedSocket.Address.of(url);
        SharedSocket inherited = claim(url);
        ListeningSocket socket =
                inherited == null
                        ? bind(PortCheck.address(url, loops), use, loops)
                        : loops.adopt(inherited.descriptor(), url.isUnix(), use == Use.PEERS);
        int descriptor = socket.descriptor().orElse(SharedSocket.NO_DESCRIPTOR);
        add(socket, new SharedSocket(address, use == Use.KEYSPACE, descriptor));
        // The file is removed as soon as the socket closes. Later, the file might already belong to
        // the member's next process.
        var _ = socket.channel().closeFuture().addListener(_ -> closed(socket, url));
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
        open.put(socket, shared);
    }

    private void closed(ListeningSocket socket, ListenUrl url) {
        synchronized (this) {
            open.remove(socket);
        }
        PortCheck.removeSocket(url, log);
    }

    /** Closes the inherited sockets that nothing has asked for. */
    public synchronized void closeUnclaimed() {
        unclaimed.forEach(SharedSocket::close);
        unclaimed.clear();
    }

    synchronized Map<ListeningSocket, SharedSocket> all() {
        return new LinkedHashMap<>(open);
    }

    /** The member is about to stop for a hand-over, and these sockets must outlast it. */
    void keep(List<ListeningSocket> sockets) {
        kept = Set.copyOf(sockets);
    }

    /** Whether the member stops because another one is about to continue. */
    public boolean isHandedOver() {
        return kept != null;
    }

    /** Leaves further connections of the kept sockets in the kernel, and closes the others. */
    public void stopAccepting() {
        Set<ListeningSocket> wanted = Objects.requireNonNull(kept);
        for (ListeningSocket socket : all().keySet()) {
            if (wanted.contains(socket)) {
                socket.detach();
            } else {
                socket.close();
            }
        }
    }

    /** The sockets that are left when the member has stopped. The caller now owns them. */
    synchronized List<SharedSocket> takeKept() {
        List<SharedSocket> sockets = new ArrayList<>();
        open.forEach((socket, shared) -> {
            if (socket.channel().isOpen()) {
                sockets.add(shared);
            }
        });
        open.clear();
        return sockets;
    }
}
