package dev.plinth.tools.ctl;

import dev.plinth.client.engine.TlsFiles;
import dev.plinth.tools.cli.ToolFailure;
import dev.plinth.tools.client.PageConnection;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URLConnection;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import org.jspecify.annotations.Nullable;

/** Reads from a server's metrics how much memory it uses. */
final class ServerMemory {
    private static final String METRIC = "process_resident_memory_bytes ";
    private static final int TIMEOUT_MILLIS = 5_000;

    private ServerMemory() {}

    /**
     * Returns the size of the server's memory that is not swapped out.
     *
     * @param tls null for plain text, unless the endpoint's scheme asks for TLS
     */
    static double residentBytes(String endpoint, @Nullable TlsFiles tls) throws ToolFailure {
        String scheme = tls == null ? "http://" : "https://";
        String url = (endpoint.contains("://") ? endpoint : scheme + endpoint) + "/metrics";
        try {
            URLConnection connection =
                    PageConnection.to(
                            URI.create(url),
                            (tls == null ? TlsFiles.NONE : tls).forPages(),
                            TIMEOUT_MILLIS);
            try (InputStream body = connection.getInputStream()) {
                String text = new String(body.readAllBytes(), StandardCharsets.UTF_8);
                for (String line : text.split("\n")) {
                    if (line.startsWith(METRIC)) {
                        return Double.parseDouble(line.substring(METRIC.length()).strip());
                    }
                }
            }
            throw ToolFailure.error(url + " has no metric " + METRIC.strip());
        } catch (IOException | GeneralSecurityException | IllegalArgumentException e) {
            throw ToolFailure.error("cannot read " + url + ": " + e.getMessage());
        }
    }
}
