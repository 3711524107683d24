package dev.plinth.server.clients.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.DefaultHttpRequest;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.cookie.Cookie;
import io.netty.handler.codec.http.cookie.ServerCookieDecoder;
import io.netty.handler.codec.http.websocketx.WebSocketServerHandshaker13;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Base64;
import org.jspecify.annotations.Nullable;

/**
 * The request that opens a web socket, and its response. A browser cannot set headers, so the token
 * may be in the subprotocol {@code Bearer, TOKEN} or in the cookie {@code token}, as in etcd.
 */
final class WebSocketHandshake {
    private static final String TOKEN_PROTOCOL = "Bearer";
    private static final String TOKEN_COOKIE = "token";

    private WebSocketHandshake() {}

    static boolean isUpgradeRequest(HttpRequest request) {
        HttpHeaders headers = request.headers();
        return headers.containsValue(
                        HttpHeaderNames.CONNECTION,
                        HttpHeaderValues.UPGRADE,
                        /* ignoreCase= */ true)
                && headers.containsValue(
                        HttpHeaderNames.UPGRADE,
                        HttpHeaderValues.WEBSOCKET,
                        /* ignoreCase= */ true);
    }

    /** The HTTP status with which an invalid handshake is refused; null if it is valid. */
    static @Nullable HttpResponseStatus refusal(HttpRequest request) {
        if (!request.method().equals(HttpMethod.GET)) {
            return HttpResponseStatus.METHOD_NOT_ALLOWED;
        }
        return request.headers()
                                .containsValue(
                                        HttpHeaderNames.SEC_WEBSOCKET_VERSION,
                                        "13",
                                        /* ignoreCase= */ false)
                        && !request.headers().get(HttpHeaderNames.SEC_WEBSOCKET_KEY, "").isEmpty()
                ? null
                : HttpResponseStatus.BAD_REQUEST;
    }

    static ByteBuf response(HttpRequest request) {
        HttpHeaders headers =
                new DefaultHttpHeaders()
                        .set("Upgrade", "websocket")
                        .set("Connection", "Upgrade")
                        .set(
                                "Sec-WebSocket-Accept",
                                acceptValue(
                                        request.headers().get(HttpHeaderNames.SEC_WEBSOCKET_KEY)));
        if (protocols(request).startsWith(TOKEN_PROTOCOL)) {
            headers.set("Sec-WebSocket-Protocol", TOKEN_PROTOCOL);
        }
        return ResponseHead.encode(
                HttpVersion.HTTP_1_1, HttpResponseStatus.SWITCHING_PROTOCOLS, headers);
    }

    /** The value of {@code Sec-WebSocket-Accept} for the client's key. */
    private static String acceptValue(String key) {
        byte[] text =
                (key + WebSocketServerHandshaker13.WEBSOCKET_13_ACCEPT_GUID).getBytes(ISO_8859_1);
        try {
            return Base64.getEncoder()
                    .encodeToString(MessageDigest.getInstance("SHA-1").digest(text));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java runtime has SHA-1", e);
        }
    }

    private static String protocols(HttpRequest request) {
        return request.headers().get(HttpHeaderNames.SEC_WEBSOCKET_PROTOCOL, "");
    }

    /**
     * Turns the handshake into the request of the call that the socket carries, with the token in
     * its {@code Authorization} header. As in etcd, it is always a POST.
     */
    static HttpRequest asCall(HttpRequest request) {
        HttpHeaders headers = request.headers().copy();
        String token = token(request);
        if (token != null) {
            headers.set(HttpHeaderNames.AUTHORIZATION, TOKEN_PROTOCOL + " " + token);
        }
        return new DefaultHttpRequest(
                HttpVersion.HTTP_1_1, HttpMethod.POST, request.uri(), headers);
    }

    private static @Nullable String token(HttpRequest request) {
        for (String header : request.headers().getAll(HttpHeaderNames.COOKIE)) {
            for (Cookie cookie : ServerCookieDecoder.LAX.decodeAll(header)) {
                if (cookie.name().equals(TOKEN_COOKIE)) {
                    return cookie.value();
                }
            }
        }
        String[] parts = protocols(request).split(TOKEN_PROTOCOL + ",", 2);
        return parts.length == 2 ? parts[1].strip() : null;
    }
}
