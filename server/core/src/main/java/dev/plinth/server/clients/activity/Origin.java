package dev.plinth.server.clients.activity;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.grpc.Attributes;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.netty.util.NetUtil;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import org.jspecify.annotations.Nullable;

/**
 * Where a call comes from.
 *
 * @param host the client's IP address, or {@code unix} for a Unix socket
 * @param port the client's port; 0 if it has none
 * @param certificate common name in the client's verified certificate; empty if there is none
 */
public record Origin(String host, int port, String certificate) {
    /** The origin of all calls on a connection. */
    public static final Attributes.Key<Origin> KEY = Attributes.Key.create("dev.plinth.origin");

    /**
     * Carries the origin of calls within this process. A client cannot forge it: the gateway passes
     * on no binary headers, and the origin of a connection comes first.
     */
    private static final Metadata.Key<byte[]> HEADER =
            Metadata.Key.of("plinth-origin-bin", Metadata.BINARY_BYTE_MARSHALLER);

    private static final Origin UNKNOWN = new Origin("", 0, "");

    public static Origin of(@Nullable SocketAddress remote, String certificate) {
        return remote instanceof InetSocketAddress inet
                ? new Origin(
                        NetUtil.toAddressString(inet.getAddress()), inet.getPort(), certificate)
                : new Origin("unix", 0, certificate);
    }

    public static Origin of(ServerCall<?, ?> call, Metadata headers) {
        Origin ofConnection = call.getAttributes().get(KEY);
        if (ofConnection != null) {
            return ofConnection;
        }
        byte[] passedOn = headers.get(HEADER);
        if (passedOn == null) {
            return UNKNOWN;
        }
        String[] parts = new String(passedOn, UTF_8).split(" ", 3);
        return new Origin(parts[0], Integer.parseInt(parts[1]), parts[2]);
    }

    /** Adds this to the headers of a call that this process makes for the client. */
    public void addTo(Metadata headers) {
        headers.put(HEADER, (host + " " + port + " " + certificate).getBytes(UTF_8));
    }

    public String address() {
        return port == 0 ? host : NetUtil.toSocketAddressString(host, port);
    }
}
