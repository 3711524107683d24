package dev.plinth.tools.client;

import dev.plinth.client.engine.TlsFiles;
import dev.plinth.server.handshake.TlsSide;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.URL;
import java.net.URLConnection;
import java.security.GeneralSecurityException;
import javax.net.ssl.HttpsURLConnection;

/** Opens connections to a member's HTTP pages, such as its metrics. */
public final class PageConnection {
    private PageConnection() {}

    /**
     * Reads a page of a member, whatever its status, with the TLS files of a client.
     *
     * @param path begins with a slash
     * @throws IOException with the URL and the reason
     */
    public static byte[] read(
            String endpoint, String path, ClientSettings settings, int timeoutMillis)
            throws IOException {
        TlsFiles tls = settings.tls();
        String url =
                (endpoint.contains("://") ? "" : tls == null ? "http://" : "https://")
                        + endpoint
                        + path;
        try {
            HttpURLConnection connection =
                    (HttpURLConnection)
                            to(
                                    URI.create(url),
                                    (tls == null ? TlsFiles.NONE : tls).forPages(),
                                    timeoutMillis);
            boolean hasFailed = connection.getResponseCode() >= HttpURLConnection.HTTP_BAD_REQUEST;
            try (InputStream body =
                    hasFailed ? connection.getErrorStream() : connection.getInputStream()) {
                return body == null ? new byte[0] : body.readAllBytes();
            }
        } catch (IOException
                | GeneralSecurityException
                | IllegalArgumentException
                | ClassCastException e) {
            throw new IOException("cannot read " + url + ": " + e.getMessage(), e);
        }
    }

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
