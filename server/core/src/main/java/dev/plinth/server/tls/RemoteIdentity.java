package dev.plinth.server.tls;

import io.netty.channel.Channel;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/**
 * What the TLS handshake has revealed about the client of an accepted connection.
 *
 * @param commonName common name in the client's certificate; empty if it sent none
 * @param serverName the server name (SNI) that the client has asked for, in lower case; empty if it
 *     sent none
 */
public record RemoteIdentity(SSLSession session, String commonName, String serverName) {
    /** The client of a connection; null without TLS. */
    public static @Nullable RemoteIdentity of(Channel channel) {
        return channel.attr(PostHandshakeCheck.IDENTITY).get();
    }
}
