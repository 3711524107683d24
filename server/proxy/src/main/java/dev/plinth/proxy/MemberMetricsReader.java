package dev.plinth.proxy;

import dev.plinth.server.gateway.GeneratedPages.Page;
import dev.plinth.tools.client.PageConnection;
import io.netty.handler.ssl.JdkSslContext;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URLConnection;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Reads the metrics of one member, which is chosen at the start as in etcd.
 *
 * @param url of the metrics
 * @param tls settings for the connection; null for plain HTTP
 * @param skipsVerification whether to accept any certificate
 */
record MemberMetricsReader(URI url, @Nullable JdkSslContext tls, boolean skipsVerification) {
    private static final int TIMEOUT_MILLIS = 10_000;

    static MemberMetricsReader ofOne(
            List<String> endpoints,
            @Nullable JdkSslContext tls,
            boolean skipsVerification,
            RandomGenerator random) {
        String endpoint = endpoints.get(random.nextInt(endpoints.size()));
        String server =
                endpoint.startsWith("http")
                        ? endpoint.replaceFirst("/$", "")
                        : (tls == null ? "http://" : "https://") + endpoint;
        return new MemberMetricsReader(URI.create(server + "/metrics"), tls, skipsVerification);
    }

    Page page() {
        try {
            URLConnection connection =
                    PageConnection.to(url, tls, skipsVerification, TIMEOUT_MILLIS);
            try (InputStream body = connection.getInputStream()) {
                return new Page(
                        200,
                        "text/plain; version=0.0.4",
                        new String(body.readAllBytes(), StandardCharsets.UTF_8));
            }
        } catch (IOException _) {
            return new Page(500, "text/plain; charset=utf-8", "Internal server error\n");
        }
    }
}
