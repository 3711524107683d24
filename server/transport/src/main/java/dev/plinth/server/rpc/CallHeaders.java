package dev.plinth.server.rpc;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.server.http2.HeaderBlock;
import io.grpc.Status;
import io.netty.util.AsciiString;
import java.util.Base64;
import java.util.HexFormat;
import java.util.concurrent.TimeUnit;

/** Reads and writes the headers that gRPC defines. */
final class CallHeaders {
    static final String CONTENT_TYPE = "application/grpc";

    static final AsciiString TIMEOUT = AsciiString.cached("grpc-timeout");

    /** The headers of a response that is not compressed. */
    static final HeaderBlock UNCOMPRESSED_HEADERS =
            HeaderBlock.headers(200).buildWithIndexedHeader("content-type", CONTENT_TYPE);

    /** The trailers of a successful call. */
    static final HeaderBlock OK_TRAILERS =
            HeaderBlock.trailers().buildWithIndexedHeader("grpc-status", "0");

    private static final AsciiString BINARY_SUFFIX = AsciiString.cached("-bin");
    private static final int TIMEOUT_DIGITS_MAX = 8;

    /**
     * The maximum number of values in one binary header. A proxy may join several values with
     * commas. Without a limit, each comma that a client sends would take some twenty bytes of the
     * heap.
     */
    static final int JOINED_VALUES_MAX = 8;

    private CallHeaders() {}

    /**
     * Checks that a binary header, whose name ends in {@code -bin}, is in base64. No service reads
     * such headers, but etcd refuses a malformed one.
     *
     * @throws IllegalArgumentException if the header is binary, and not in base64
     */
    static void checkBinary(AsciiString name, AsciiString values) {
        if (!name.endsWith(BINARY_SUFFIX)) {
            return;
        }
        // If there are more than JOINED_VALUES_MAX values, the last part keeps its commas, and so
        // fails the check.
        for (String value : values.toString().split(",", JOINED_VALUES_MAX)) {
            try {
                var _ = Base64.getDecoder().decode(value.strip());
            } catch (IllegalArgumentException e) {
                throw new IllegalArgumentException("malformed binary metadata in " + name, e);
            }
        }
    }

    /**
     * Reads a timeout: up to nine digits and a letter for the unit.
     *
     * @throws IllegalArgumentException if it has another form
     */
    static long timeoutNanos(AsciiString text) {
        int digits = text.length() - 1;
        // grpc-java accepts one digit more than the protocol, so clients may rely on that.
        if (digits < 1 || digits > TIMEOUT_DIGITS_MAX + 1) {
            throw malformedTimeout();
        }
        long amount = 0;
        for (int i = 0; i < digits; i++) {
            int digit = text.byteAt(i) - '0';
            if (digit < 0 || digit > 9) {
                throw malformedTimeout();
            }
            amount = 10 * amount + digit;
        }
        TimeUnit unit =
                switch (text.charAt(digits)) {
                    case 'n' -> TimeUnit.NANOSECONDS;
                    case 'u' -> TimeUnit.MICROSECONDS;
                    case 'm' -> TimeUnit.MILLISECONDS;
                    case 'S' -> TimeUnit.SECONDS;
                    case 'M' -> TimeUnit.MINUTES;
                    case 'H' -> TimeUnit.HOURS;
                    default -> throw malformedTimeout();
                };
        return unit.toNanos(amount);
    }

    private static IllegalArgumentException malformedTimeout() {
        return new IllegalArgumentException("malformed grpc-timeout");
    }

    static HeaderBlock headers(boolean isGzip) {
        return isGzip
                ? startHeaders(200).add("grpc-encoding", "gzip").build()
                : UNCOMPRESSED_HEADERS;
    }

    /** The trailers that end a response whose headers have been sent. */
    static HeaderBlock trailers(Status status) {
        return status.isOk() ? OK_TRAILERS : withStatus(HeaderBlock.trailers(), status).build();
    }

    /** The single header block of a response without messages, which gRPC calls "Trailers-Only". */
    static HeaderBlock trailersOnly(int httpStatus, Status status) {
        return withStatus(startHeaders(httpStatus), status).build();
    }

    private static HeaderBlock.Builder startHeaders(int httpStatus) {
        return HeaderBlock.headers(httpStatus).add("content-type", CONTENT_TYPE);
    }

    private static HeaderBlock.Builder withStatus(HeaderBlock.Builder block, Status status) {
        block.add("grpc-status", Integer.toString(status.getCode().value()));
        String description = status.getDescription();
        return description == null ? block : block.add("grpc-message", escaped(cut(description)));
    }

    /** Some errors repeat a part of the request, such as an unknown path. */
    private static String cut(String text) {
        return text.length() <= Call.ERROR_CHARS_MAX
                ? text
                : text.substring(0, Call.ERROR_CHARS_MAX)
                        + "... (cut from "
                        + text.length()
                        + " characters)";
    }

    /** Replaces the bytes that a header cannot hold, and the percent sign, by {@code %XX}. */
    private static String escaped(String text) {
        StringBuilder out = new StringBuilder(text.length());
        for (byte one : text.getBytes(UTF_8)) {
            if (one < ' ' || one > '~' || one == '%') {
                out.append('%').append(HexFormat.of().withUpperCase().toHexDigits(one));
            } else {
                out.append((char) one);
            }
        }
        return out.toString();
    }
}
