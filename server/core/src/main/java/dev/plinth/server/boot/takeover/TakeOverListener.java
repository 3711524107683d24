package dev.plinth.server.boot.takeover;

import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.sockets.ListeningSocket;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.epoll.EpollDomainSocketChannel;
import io.netty.channel.epoll.EpollServerDomainSocketChannel;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Consumer;

/**
 * Listens for new processes that want to take over this member, and accepts only those whose user
 * may do so.
 */
final class TakeOverListener {
    private TakeOverListener() {}

    /**
     * Begins to listen, until the result is closed.
     *
     * @param onConnection gets each accepted connection, on an event loop
     */
    static ListeningSocket open(
            Path dataDir, SocketLoops loops, Consumer<TakeOverConnection> onConnection)
            throws IOException {
        if (!loops.isNative()) {
            throw new IOException("that needs the epoll transport");
        }
        int dataOwnerUid = TakeOverConnection.ownerOf(dataDir);
        int ownUid = OtherProcess.ownUser();
        ListeningSocket socket =
                ListeningSocket.bind(
                        new ServerBootstrap()
                                .group(loops.peerLoop())
                                .channel(EpollServerDomainSocketChannel.class),
                        TakeOverConnection.addressFor(dataDir));
        socket.startAccepting(connection -> {
            if (TakeOverChecks.mayTakeOver(userOf(connection), dataOwnerUid, ownUid)) {
                onConnection.accept(
                        TakeOverConnection.accepted((EpollDomainSocketChannel) connection));
            } else {
                // Refuse it without using a thread or logging a line, because any user can connect.
                var _ = connection.close();
            }
        });
        return socket;
    }

    private static int userOf(Channel connection) throws IOException {
        return ((EpollDomainSocketChannel) connection).peerCredentials().uid();
    }
}
