package dev.plinth.tools.ctl;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsParameters;
import com.sun.net.httpserver.HttpsServer;
import dev.plinth.cli.ToolFailure;
import dev.plinth.client.engine.TlsFiles;
import dev.plinth.tools.client.TlsFlags;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URISyntaxException;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Objects;
import javax.net.ssl.SSLParameters;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Reads the metrics of a server that demands a certificate from its clients. */
class ServerMemoryTest {
    private static final String CERTIFICATE = file("loopback.crt");
    private static final String KEY = file("loopback.key");

    private HttpsServer server;
    private String address;

    private static String file(String name) {
        URL found = ServerMemoryTest.class.getResource("/keys/" + name);
        try {
            return Path.of(Objects.requireNonNull(found, name).toURI()).toString();
        } catch (URISyntaxException e) {
            throw new IllegalStateException(e);
        }
    }

    @BeforeEach
    void start() throws IOException {
        JdkSslContext tls =
                (JdkSslContext)
                        SslContextBuilder.forServer(
                                        Path.of(CERTIFICATE).toFile(), Path.of(KEY).toFile())
                                .trustManager(Path.of(CERTIFICATE).toFile())
                                .sslProvider(SslProvider.JDK)
                                .build();
        server = HttpsServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.setHttpsConfigurator(
                new HttpsConfigurator(tls.context()) {
                    @Override
                    public void configure(HttpsParameters connection) {
                        SSLParameters demands = getSSLContext().getDefaultSSLParameters();
                        demands.setNeedClientAuth(true);
                        connection.setSSLParameters(demands);
                    }
                });
        server.createContext(
                "/metrics",
                exchange -> {
                    byte[] page =
                            "process_resident_memory_bytes 1.5e+06\n"
                                    .getBytes(StandardCharsets.UTF_8);
                    exchange.sendResponseHeaders(200, page.length);
                    try (OutputStream body = exchange.getResponseBody()) {
                        body.write(page);
                    }
                });
        server.start();
        address = "127.0.0.1:" + server.getAddress().getPort();
    }

    @AfterEach
    void stop() {
        server.stop(0);
    }

    @Test
    void tlsFlagsApply() throws ToolFailure {
        TlsFiles trusting = TlsFlags.files(CERTIFICATE, KEY, CERTIFICATE, false);
        assertThat(ServerMemory.residentBytes("https://" + address, trusting)).isEqualTo(1.5e6);
        assertThat(ServerMemory.residentBytes(address, trusting)).isEqualTo(1.5e6);
        TlsFiles careless = TlsFlags.files(CERTIFICATE, KEY, "", true);
        assertThat(ServerMemory.residentBytes(address, careless)).isEqualTo(1.5e6);
    }

    @Test
    void unknownAuthorityIsRefused() {
        TlsFiles wary = TlsFlags.files(CERTIFICATE, KEY, "", false);
        assertThatThrownBy(() -> ServerMemory.residentBytes(address, wary))
                .isInstanceOf(ToolFailure.class);
    }
}
