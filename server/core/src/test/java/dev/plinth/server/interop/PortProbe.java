package dev.plinth.server.interop;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.util.concurrent.CompletableFuture;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/** One request on a connection of its own, and what has come of it so far. */
final class PortProbe {
    static final String REFUSED = "refused";
    static final String CLOSED = "closed";

    /**
     * In place of a path: the beginning of a gRPC connection. Also the result if it is answered.
     */
    static final String HTTP_2 = "HTTP/2";

    /** With an empty frame of settings. */
    private static final String PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0";

    private static final int STATUS_END = "HTTP/1.1 200".length();

    private PortProbe() {}

    /**
     * Connects, and sends the request in the background.
     *
     * @return one of the constants, or an HTTP status
     */
    static CompletableFuture<String> send(
            SocketAddress address, @Nullable SSLContext tls, String path) {
        SocketChannel channel;
        try {
            channel = SocketChannel.open(address);
        } catch (IOException _) {
            return CompletableFuture.completedFuture(REFUSED);
        }
        return CompletableFuture.supplyAsync(
                () -> {
                    try (channel) {
                        if (tls == null) {
                            return ask(
                                    Channels.newInputStream(channel),
                                    Channels.newOutputStream(channel),
                                    path);
                        }
                        int port = ((InetSocketAddress) address).getPort();
                        Socket secure =
                                tls.getSocketFactory()
                                        .createSocket(channel.socket(), "127.0.0.1", port, true);
                        return ask(secure.getInputStream(), secure.getOutputStream(), path);
                    } catch (IOException _) {
                        return CLOSED;
                    }
                },
                Thread::startVirtualThread);
    }

    private static String ask(InputStream in, OutputStream out, String path) throws IOException {
        if (path.equals(HTTP_2)) {
            out.write(PREFACE.getBytes(ISO_8859_1));
            return in.read() == 0 ? HTTP_2 : CLOSED;
        }
        out.write(("GET " + path + " HTTP/1.1\r\nHost: a\r\n\r\n").getBytes(ISO_8859_1));
        String start = new String(in.readNBytes(STATUS_END), ISO_8859_1);
        return start.length() < STATUS_END ? CLOSED : start.substring(STATUS_END - 3);
    }
}
