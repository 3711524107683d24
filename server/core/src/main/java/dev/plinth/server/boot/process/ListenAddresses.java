package dev.plinth.server.boot.process;

import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketAddress;
import java.net.StandardSocketOptions;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * Helpers for the addresses on which a member listens. They convert listen URLs, check early that
 * ports can be bound, and clean up the files of Unix sockets.
 */
public final class ListenAddresses {
    private ListenAddresses() {}

    /**
     * Binds each address and releases it again, without listening. Unless ports are shared, no two
     * of the URLs may overlap.
     *
     * @param sharesPorts whether other processes may listen on the same ports
     * @throws StartException naming the first address that cannot be bound
     */
    public static void checkBindable(List<ListenUrl> urls, boolean sharesPorts)
            throws StartException {
        if (!sharesPorts) {
            requireDistinct(urls);
        }
        for (ListenUrl url : urls) {
            if (url.isUnix()) {
                continue;
            }
            try (Socket socket = new Socket()) {
                socket.setReuseAddress(true);
                if (sharesPorts) {
                    socket.setOption(StandardSocketOptions.SO_REUSEPORT, true);
                }
                socket.bind(address(url));
            } catch (IOException e) {
                throw new StartException(bindErrorMessage(url, e), e);
            }
        }
    }

    /** Throws if two URLs overlap, so that the kernel would let only one of them listen. */
    public static void requireDistinct(List<ListenUrl> urls) throws StartException {
        List<InetSocketAddress> seen = new ArrayList<>();
        for (ListenUrl url : urls) {
            if (url.isUnix() || url.port() == 0) {
                continue;
            }
            try {
                InetSocketAddress address = address(url);
                if (seen.stream().anyMatch(other -> overlap(address, other))) {
                    throw new BindException("address already in use");
                }
                seen.add(address);
            } catch (IOException e) {
                throw new StartException(bindErrorMessage(url, e), e);
            }
        }
    }

    /** As in Go, a listener on either wildcard address has its port for both IPv4 and IPv6. */
    private static boolean overlap(InetSocketAddress one, InetSocketAddress other) {
        return one.getPort() == other.getPort()
                && (one.equals(other)
                        || one.getAddress().isAnyLocalAddress()
                        || other.getAddress().isAnyLocalAddress());
    }

    /** The socket address of a URL. Its host must be an IP address or {@code localhost}. */
    public static InetSocketAddress address(ListenUrl url) throws IOException {
        return new InetSocketAddress(
                url.host().isEmpty()
                        ? InetAddress.ofLiteral("0.0.0.0")
                        : InetAddress.getByName(url.host()),
                url.port());
    }

    /**
     * Returns the address to bind for a URL, and deletes the socket file of a {@code unix} URL,
     * which an earlier process may have left behind. The host of such a URL is the path of that
     * file.
     */
    public static SocketAddress prepareAddress(ListenUrl url, SocketLoops transport)
            throws IOException {
        if (!url.isUnix()) {
            return address(url);
        }
        Files.deleteIfExists(Path.of(url.host()));
        return transport.unixAddress(url.host());
    }

    /** Removes the socket file of a closed listener, if it has one. */
    public static void removeSocket(ListenUrl url, Log log) {
        try {
            if (url.isUnix()) {
                Files.deleteIfExists(Path.of(url.host()));
            }
        } catch (IOException e) {
            log.warn("cannot remove socket", "path", url.host(), "error", e.getMessage());
        }
    }

    /** Go's error message for an address that cannot be bound. */
    public static String bindErrorMessage(ListenUrl url, IOException cause) {
        // Netty puts the name of the system call before the system's text.
        String message = String.valueOf(cause.getMessage());
        String reason = message.substring(message.lastIndexOf(':') + 1).strip();
        return "listen %s %s: bind: %s"
                .formatted(
                        url.isUnix() ? "unix" : "tcp",
                        url.address(),
                        reason.toLowerCase(Locale.ROOT));
    }
}
