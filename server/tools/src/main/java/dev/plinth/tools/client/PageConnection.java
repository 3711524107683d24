package dev.plinth.tools.client;

import dev.plinth.server.handshake.TlsSide;
import java.io.IOException;
import java.net.URI;
import java.net.URL;
import java.net.URLConnection;
import javax.net.ssl.HttpsURLConnection;

/** Opens connections to a member's HTTP pages, such as its metrics. */
public final class PageConnection {
    private PageConnection() {}

    /**
     * Prepares a connection. Reading from it connects.
     *
     * @param tls for URLs with {@code https}
     * @param timeoutMillis limit for connecting, and for each wait for data
     */
    public static URLConnection to(URI uri, TlsSide tls, int timeoutMillis) throws IOException {
        URL url = uri.toURL();
        URLConnection connection = url.openConnection();
        connection.setConnectTimeout(timeoutMillis);
        connection.setReadTimeout(timeoutMillis);
        if (connection instanceof HttpsURLConnection secure) {
            // These sockets have checked the host name by the time that the verifier is asked.
            secure.setSSLSocketFactory(tls.sockets(url.getHost()));
            secure.setHostnameVerifier((_, _) -> true);
            secure.setInstanceFollowRedirects(false);
        }
        return connection;
    }
}
