package dev.plinth.server.clients.http;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Locale;
import java.util.zip.GZIPOutputStream;

/**
 * Compresses a response for clients that accept gzip. As in etcd, only the metrics are compressed;
 * the gateway's responses are never compressed.
 */
public final class GzipBody {
    /** A client excludes a coding by giving it the quality 0. */
    private static final String QUALITY_ZERO = "q=0(\\.0{0,3})?";

    private GzipBody() {}

    /** Whether {@code Accept-Encoding} contains gzip, without excluding it. */
    public static boolean isAccepted(HttpHeaders headers) {
        for (String header : headers.getAll(HttpHeaderNames.ACCEPT_ENCODING)) {
            for (String coding : header.toLowerCase(Locale.ROOT).split(",")) {
                String[] parts = coding.split(";", 2);
                if (parts[0].strip().equals("gzip")) {
                    return parts.length == 1 || !parts[1].strip().matches(QUALITY_ZERO);
                }
            }
        }
        return false;
    }

    public static byte[] compress(byte[] content) {
        ByteArrayOutputStream compressed = new ByteArrayOutputStream(content.length / 4);
        try (GZIPOutputStream gzip = new GZIPOutputStream(compressed)) {
            gzip.write(content);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return compressed.toByteArray();
    }
}
