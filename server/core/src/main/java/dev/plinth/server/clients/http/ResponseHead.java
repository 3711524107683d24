package dev.plinth.server.clients.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpVersion;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Map;

/**
 * The status line and the headers of a response. Names keep their case, because scripts search for
 * them as etcd spells them.
 */
final class ResponseHead {
    private ResponseHead() {}

    static ByteBuf encode(HttpVersion version, HttpResponseStatus status, HttpHeaders headers) {
        StringBuilder text = new StringBuilder(512);
        text.append(version.text()).append(' ').append(status).append("\r\n");
        for (Map.Entry<String, String> header : headers) {
            text.append(header.getKey()).append(": ").append(header.getValue()).append("\r\n");
        }
        return bytes(text.append("\r\n").toString());
    }

    static ByteBuf bytes(String text) {
        return Unpooled.wrappedBuffer(text.getBytes(ISO_8859_1));
    }

    static void addContentTypeAndDate(HttpHeaders headers, String contentType) {
        if (!contentType.isEmpty()) {
            headers.set("Content-Type", contentType);
        }
        headers.set("Date", date(InstantSource.system().instant()));
    }

    static String date(Instant time) {
        String text = DateTimeFormatter.RFC_1123_DATE_TIME.format(time.atOffset(ZoneOffset.UTC));
        // HTTP demands two digits for the day, but this formatter may write "Mon, 1 Jan". A
        // formatter with our own pattern would load the names of all locales.
        return text.charAt(6) == ' ' ? text.substring(0, 5) + '0' + text.substring(5) : text;
    }
}
