package dev.plinth.server.replication.peer.http;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.EventLoop;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import java.io.IOException;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Sends HTTP requests to members. Any thread. Results arrive on an event loop.
 *
 * <p>In the methods that send, only the scheme and the address of {@code url} count, {@code
 * headers} can add headers to the request, and {@code bytesMax} limits the body of the response.
 */
public final class PeerHttp {
    /**
     * A complete response.
     *
     * @param status the status code
     * @param headers the headers
     * @param body the body
     */
    public record Response(int status, HttpHeaders headers, byte[] body) {
        /** The body as text, without the line break at the end of plain-text errors. */
        public String text() {
            return new String(body, java.nio.charset.StandardCharsets.UTF_8).strip();
        }
    }

    private final PeerDialer dialer;
    private final @Nullable IdleConnections idlePool;

    /** Creates a client that sends each request once, on a new connection. */
    public PeerHttp(PeerDialer dialer) {
        this(dialer, /* idlePool= */ null);
    }

    private PeerHttp(PeerDialer dialer, @Nullable IdleConnections idlePool) {
        this.dialer = dialer;
        this.idlePool = idlePool;
    }

    /**
     * Creates a client that keeps connections for further requests, because a handshake costs round
     * trips and holds up an event loop for milliseconds. Use it only for requests that do no harm
     * if they arrive twice, because it repeats a request on a new connection if the kept one turns
     * out to be dead.
     */
    public static PeerHttp keepingConnections(PeerDialer dialer) {
        IdleConnections shared = dialer.sharedPool();
        return new PeerHttp(dialer, shared == null ? new IdleConnections() : shared);
    }

    public PeerDialer dialer() {
        return dialer;
    }

    /** Sends a GET request. */
    public CompletableFuture<Response> get(
            PeerUrl url,
            String path,
            Consumer<HttpHeaders> headers,
            long timeoutNanos,
            int bytesMax) {
        return get(url, path, Unpooled.EMPTY_BUFFER, headers, timeoutNanos, bytesMax);
    }

    /** Sends a GET request with a body. */
    public CompletableFuture<Response> get(
            PeerUrl url,
            String path,
            ByteBuf body,
            Consumer<HttpHeaders> headers,
            long timeoutNanos,
            int bytesMax) {
        return exchange(url, HttpMethod.GET, path, body, headers, bytesMax)
                .start(timeoutNanos, /* extensionNanos= */ () -> 0);
    }

    /** Sends a POST request. */
    public CompletableFuture<Response> post(
            PeerUrl url,
            String path,
            ByteBuf body,
            Consumer<HttpHeaders> headers,
            long timeoutNanos,
            int bytesMax) {
        return post(
                url, path, body, headers, timeoutNanos, /* extensionNanos= */ () -> 0, bytesMax);
    }

    /**
     * Sends a POST request whose timeout can be extended. If it went out on a kept connection, the
     * first extension also sends it on a new one, and the first response counts.
     *
     * @param extensionNanos is called whenever the timeout is reached, and returns how much longer
     *     to wait; 0 or less ends the request
     */
    public CompletableFuture<Response> post(
            PeerUrl url,
            String path,
            ByteBuf body,
            Consumer<HttpHeaders> headers,
            long timeoutNanos,
            LongSupplier extensionNanos,
            int bytesMax) {
        return exchange(url, HttpMethod.POST, path, body, headers, bytesMax)
                .start(timeoutNanos, extensionNanos);
    }

    private Exchange exchange(
            PeerUrl url,
            HttpMethod method,
            String path,
            ByteBuf body,
            Consumer<HttpHeaders> headers,
            int bytesMax) {
        FullHttpRequest request =
                new DefaultFullHttpRequest(
                        HttpVersion.HTTP_1_1, method, dialer.pathPrefix() + path, body);
        request.headers().set(HttpHeaderNames.HOST, url.hostHeader());
        HttpUtil.setKeepAlive(request, idlePool != null);
        if (body.isReadable() || method.equals(HttpMethod.POST)) {
            request.headers().set(HttpHeaderNames.CONTENT_LENGTH, body.readableBytes());
        }
        headers.accept(request.headers());
        return new Exchange(url, request, bytesMax);
    }

    /**
     * Whether the member does not serve the dialer's path prefix at all. Callers would mistake such
     * a 404 for an answer of the endpoint, such as "lease not found".
     */
    private boolean isPrefixNotServed(Response response) {
        return response.status() == 404
                && !dialer.pathPrefix().isEmpty()
                && response.text().equals(PeerExchange.NO_SUCH_PATH);
    }

    /** One request, with its second attempt if it needs one. Its steps run on one event loop. */
    private final class Exchange {
        private final PeerUrl url;
        private final FullHttpRequest request;
        private final int bytesMax;

        /** The idle connection that the first attempt uses; null if there was none. */
        private final @Nullable Channel reusedConnection;

        private final EventLoop loop;
        private final CompletableFuture<Response> result = new CompletableFuture<>();
        private boolean hasDialed;

        Exchange(PeerUrl url, FullHttpRequest request, int bytesMax) {
            this.url = url;
            this.request = request;
            this.bytesMax = bytesMax;
            this.reusedConnection = idlePool == null ? null : idlePool.take(url);
            this.loop = reusedConnection == null ? dialer.nextLoop() : reusedConnection.eventLoop();
        }

        /**
         * Completes with the response, whatever its status. Fails with an {@link IOException} or a
         * {@link TimeoutException} if there is none.
         */
        CompletableFuture<Response> start(long timeoutNanos, LongSupplier extensionNanos) {
            scheduleTimeout(timeoutNanos, extensionNanos);
            var _ = result.whenComplete((_, _) -> request.release());
            loop.execute(this::attempt);
            return result;
        }

        private void scheduleTimeout(long nanos, LongSupplier extensionNanos) {
            var timeout =
                    loop.schedule(
                            () -> extendOrTimeOut(extensionNanos), nanos, TimeUnit.NANOSECONDS);
            var _ = result.whenComplete((_, _) -> timeout.cancel(false));
        }

        private void attempt() {
            try {
                if (reusedConnection == null) {
                    sendOnNewConnectionOnce();
                } else {
                    send(reusedConnection);
                }
            } catch (IllegalArgumentException invalidUrl) {
                result.completeExceptionally(invalidUrl);
            }
        }

        private void extendOrTimeOut(LongSupplier extensionNanos) {
            long more = extensionNanos.getAsLong();
            if (more > 0) {
                scheduleTimeout(more, extensionNanos);
                // Try a new connection too, because a kept one that the network has lost looks just
                // like a slow member.
                sendOnNewConnectionOnce();
                return;
            }
            if (idlePool != null) {
                // The other idle connections to this URL have probably gone silent too, and each
                // would cost a timeout.
                idlePool.closeAll(url);
            }
            result.completeExceptionally(
                    new TimeoutException("no response from " + url + request.uri()));
        }

        /** Sends the request on a new connection, unless this exchange has already opened one. */
        private void sendOnNewConnectionOnce() {
            if (hasDialed) {
                return;
            }
            hasDialed = true;
            var connecting =
                    dialer.connect(url, loop, new PeerHttpClientHandler(this::returnToPool));
            connecting.addListener(done -> {
                if (done.isSuccess()) {
                    send(connecting.getNow());
                } else {
                    result.completeExceptionally(done.cause());
                }
            });
            var _ = result.whenComplete((_, _) -> connecting.cancel(false));
        }

        private void returnToPool(Channel connection) {
            Objects.requireNonNull(idlePool).add(url, connection);
        }

        private void send(Channel connection) {
            if (result.isDone()) {
                var _ = connection.close();
                return;
            }
            CompletableFuture<Response> attempt = new CompletableFuture<>();
            PeerHttpClientHandler.send(connection, request.retainedDuplicate(), bytesMax, attempt);
            var _ =
                    attempt.whenComplete(
                            (response, failure) -> onAttemptDone(connection, response, failure));
            var _ = result.whenComplete((_, _) -> attempt.cancel(false));
        }

        private void onAttemptDone(
                Channel connection, @Nullable Response response, @Nullable Throwable failure) {
            if (response != null && isPrefixNotServed(response)) {
                result.completeExceptionally(
                        new IOException(url + " does not serve " + dialer.pathPrefix()));
            } else if (failure == null) {
                result.complete(response);
            } else if (!(failure instanceof PeerHttpClientHandler.NoResponseException)) {
                result.completeExceptionally(failure);
            } else if (connection.equals(reusedConnection) && !result.isDone()) {
                // The member may have closed the idle connection just as we used it.
                sendOnNewConnectionOnce();
            } else {
                result.completeExceptionally(Objects.requireNonNull(failure.getCause()));
            }
        }
    }
}
