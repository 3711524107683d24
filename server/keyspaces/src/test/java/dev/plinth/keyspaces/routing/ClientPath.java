package dev.plinth.keyspaces.routing;

import dev.plinth.server.harness.TlsContexts;
import dev.plinth.server.testing.TestAuthority;
import io.grpc.ManagedChannel;
import io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.WebSocket;
import java.net.http.WebSocketHandshakeException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import org.jspecify.annotations.Nullable;

/** A client of one port on loopback, with its names, in each protocol. */
final class ClientPath implements AutoCloseable {
    /** The protocols for a path. */
    enum Protocol {
        HTTP_1,
        HTTP_2,
        WEB_SOCKET
    }

    /**
     * @param status 101 for a message on a web socket
     */
    record Page(int status, String text) {}

    private final String description;
    private final String address;
    private final boolean isSecure;
    private final HttpClient http;
    private final ManagedChannel grpc;

    /**
     * @param serverName empty for none
     * @param as null to connect without TLS
     */
    ClientPath(
            int port,
            String serverName,
            TestAuthority authority,
            TestAuthority.@Nullable Identity as)
            throws Exception {
        description =
                "port "
                        + port
                        + ", \""
                        + serverName
                        + "\", "
                        + (as == null ? "plain" : as.certificate().getFileName());
        address = "://127.0.0.1:" + port;
        isSecure = as != null;
        HttpClient.Builder pages = HttpClient.newBuilder().proxy(HttpClient.Builder.NO_PROXY);
        NettyChannelBuilder calls =
                NettyChannelBuilder.forAddress(
                                new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), port))
                        .overrideAuthority(serverName.isEmpty() ? "127.0.0.1" : serverName);
        if (as == null) {
            calls.usePlaintext();
        } else {
            SSLContext context = TlsContexts.of(authority, as);
            SSLParameters parameters = context.getDefaultSSLParameters();
            if (!serverName.isEmpty()) {
                parameters.setServerNames(List.of(new SNIHostName(serverName)));
            }
            pages.sslContext(context).sslParameters(parameters);
            calls.sslContext(
                    GrpcSslContexts.forClient()
                            .trustManager(authority.certificate().toFile())
                            .keyManager(as.certificate().toFile(), as.key().toFile())
                            .build());
        }
        http = pages.build();
        grpc = calls.build();
    }

    ManagedChannel grpc() {
        return grpc;
    }

    Page get(String path) throws Exception {
        return send(Protocol.HTTP_1, path, null, Map.of());
    }

    /**
     * @param body null for GET
     */
    Page send(Protocol protocol, String path, @Nullable String body, Map<String, String> headers)
            throws Exception {
        if (protocol == Protocol.WEB_SOCKET) {
            return firstMessage(path, body == null ? "" : body, headers);
        }
        HttpRequest.Builder request =
                HttpRequest.newBuilder(URI.create((isSecure ? "https" : "http") + address + path))
                        .timeout(Duration.ofSeconds(30))
                        .version(
                                protocol == Protocol.HTTP_2 && isSecure
                                        ? HttpClient.Version.HTTP_2
                                        : HttpClient.Version.HTTP_1_1);
        headers.forEach(request::header);
        if (body != null) {
            request.POST(HttpRequest.BodyPublishers.ofString(body));
        }
        HttpResponse<String> response =
                http.send(request.build(), HttpResponse.BodyHandlers.ofString());
        return new Page(response.statusCode(), response.body());
    }

    private Page firstMessage(String path, String body, Map<String, String> headers)
            throws Exception {
        CompletableFuture<String> first = new CompletableFuture<>();
        StringBuilder text = new StringBuilder();
        WebSocket.Listener listener =
                new WebSocket.Listener() {
                    @Override
                    public @Nullable CompletionStage<?> onText(
                            WebSocket socket, CharSequence part, boolean isLast) {
                        text.append(part);
                        if (isLast) {
                            first.complete(text.toString());
                        } else {
                            socket.request(1);
                        }
                        return null;
                    }

                    @Override
                    public @Nullable CompletionStage<?> onClose(
                            WebSocket socket, int status, String reason) {
                        first.complete(reason);
                        return null;
                    }

                    @Override
                    public void onError(WebSocket socket, Throwable error) {
                        first.completeExceptionally(error);
                    }
                };
        WebSocket.Builder builder = http.newWebSocketBuilder();
        headers.forEach(builder::header);
        WebSocket socket;
        try {
            socket =
                    builder.buildAsync(
                                    URI.create((isSecure ? "wss" : "ws") + address + path),
                                    listener)
                            .get(30, TimeUnit.SECONDS);
        } catch (ExecutionException e) {
            if (e.getCause() instanceof WebSocketHandshakeException refused) {
                return new Page(
                        refused.getResponse().statusCode(),
                        String.valueOf(refused.getResponse().body()));
            }
            throw new IOException(e);
        }
        try {
            var _ = socket.sendText(body, true);
            return new Page(101, first.get(30, TimeUnit.SECONDS));
        } finally {
            socket.abort();
        }
    }

    @Override
    public String toString() {
        return description;
    }

    @Override
    public void close() {
        grpc.shutdownNow();
        http.shutdownNow();
    }
}
