package dev.plinth.server.boot.process;

import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.observability.Log;
import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.epoll.EpollDomainDatagramChannel;
import io.netty.channel.unix.DomainSocketAddress;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * Tells systemd (or whoever set {@code NOTIFY_SOCKET}) that the member is ready. It sends one
 * datagram, {@code READY=1}, to the socket; see sd_notify(3). A name that starts with {@code @} is
 * in the abstract namespace.
 *
 * <p>When a new process takes over the member, this class also tells systemd which process is now
 * the service's main process.
 */
public final class SystemdNotifier {
    private static final String READY = "READY=1";

    private SystemdNotifier() {}

    /**
     * Sends the notification.
     *
     * @param socket the variable's value; empty if no one is waiting
     */
    public static void notifyReady(String socket, SocketLoops sockets, Log log) {
        log.info("notifying init daemon");
        try {
            if (!socket.isEmpty()) {
                send(socket, READY, sockets);
            }
            log.info("successfully notified init daemon");
        } catch (IOException e) {
            log.error("failed to notify systemd for readiness", "error", e.getMessage());
        }
    }

    /** Sends the notification without waiting for the receiver, whose queue may be full. */
    static void notifyReadyInBackground(String socket, SocketLoops sockets, Log log) {
        if (socket.isEmpty()) {
            notifyReady(socket, sockets, log);
        } else {
            Thread.ofPlatform()
                    .daemon()
                    .name("notify")
                    .start(() -> notifyReady(socket, sockets, log));
        }
    }

    /**
     * Tells systemd which process is now the main process of the service, when a new process takes
     * over the member.
     *
     * @param socket the value of {@code NOTIFY_SOCKET}; if it is empty, nothing is sent
     */
    public static void setMainProcess(String socket, long pid, Log log) {
        if (socket.isEmpty()) {
            return;
        }
        try (SocketLoops sockets = SocketLoops.open(/* loops= */ 1)) {
            send(socket, "MAINPID=" + pid, sockets);
        } catch (IOException e) {
            log.error("failed to notify systemd of the main process", "error", e.getMessage());
        }
    }

    private static void send(String socket, String text, SocketLoops sockets) throws IOException {
        if (!sockets.isNative()) {
            throw new IOException("datagrams to " + socket + " need the epoll transport");
        }
        String path = socket.startsWith("@") ? '\0' + socket.substring(1) : socket;
        var connected =
                new Bootstrap()
                        .group(sockets.group())
                        .channel(EpollDomainDatagramChannel.class)
                        .handler(new ChannelInboundHandlerAdapter())
                        .connect(new DomainSocketAddress(path))
                        .awaitUninterruptibly();
        require(connected.isSuccess(), connected.cause());
        Channel channel = connected.channel();
        try {
            var sent =
                    channel.writeAndFlush(Unpooled.copiedBuffer(text, StandardCharsets.US_ASCII))
                            .awaitUninterruptibly();
            require(sent.isSuccess(), sent.cause());
        } finally {
            channel.close().awaitUninterruptibly();
        }
    }

    private static void require(boolean isSuccess, @Nullable Throwable cause) throws IOException {
        if (!isSuccess) {
            throw new IOException(String.valueOf(cause), cause);
        }
    }
}
