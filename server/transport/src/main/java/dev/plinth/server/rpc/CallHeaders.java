package dev.plinth.server.rpc;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.server.http2.HeaderBlock;
import dev.plinth.server.http2.RequestHead;
import io.grpc.InternalMetadata;
import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.util.AsciiString;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/** Converts between HTTP/2's headers and gRPC's metadata, status and timeout. */
final class CallHeaders {
    static final String CONTENT_TYPE = "application/grpc";

    private static final HeaderBlock PLAIN_HEADERS =
            HeaderBlock.headers(200).buildWithFrequent("content-type", CONTENT_TYPE);
    private static final HeaderBlock PLAIN_SUCCESS =
            HeaderBlock.trailers().buildWithFrequent("grpc-status", "0");

    /** The transport sets these. A proxy would otherwise pass on those of its own server. */
    private static final Set<String> RESERVED =
            Set.of(
                    "content-type",
                    "te",
                    "user-agent",
                    "content-length",
                    "grpc-status",
                    "grpc-message",
                    "grpc-encoding",
                    "grpc-accept-encoding");

    private static final AsciiString BINARY = AsciiString.cached(Metadata.BINARY_HEADER_SUFFIX);
    private static final int TIMEOUT_DIGITS_MAX = 8;

    /**
     * Most binary values in one header, where a proxy has joined them by commas. Each one takes
     * some twenty bytes of the heap for a single comma.
     */
    static final int JOINED_VALUES_MAX = 8;

    private CallHeaders() {}

    /**
     * The metadata of a request. It shares the arrays of the headers.
     *
     * @throws IllegalArgumentException if a binary header is not in base64
     */
    static Metadata metadata(RequestHead head) {
        List<byte[]> texts = new ArrayList<>(2 * head.size());
        for (int i = 0; i < head.size(); i++) {
            AsciiString name = head.name(i);
            if (name.isEmpty() || name.byteAt(0) == ':') {
                continue;
            }
            if (name.byteAt(name.length() - 1) == 'n' && name.endsWith(BINARY)) {
                addBinary(name, head.value(i), texts);
            } else {
                texts.add(bytes(name));
                texts.add(bytes(head.value(i)));
            }
        }
        return InternalMetadata.newMetadata(texts.toArray(new byte[0][]));
    }

    private static void addBinary(AsciiString name, AsciiString values, List<byte[]> texts) {
        // With more values, the last part keeps its commas and is not base64.
        for (String value : values.toString().split(",", JOINED_VALUES_MAX)) {
            texts.add(bytes(name));
            try {
                texts.add(Base64.getDecoder().decode(value.strip()));
            } catch (IllegalArgumentException e) {
                throw new IllegalArgumentException("malformed binary metadata in " + name, e);
            }
        }
    }

    private static byte[] bytes(AsciiString text) {
        return text.isEntireArrayUsed() ? text.array() : text.toByteArray();
    }

    /**
     * Reads a timeout: up to eight digits and a letter for the unit.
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

    static HeaderBlock headers(Metadata metadata, boolean isGzip) {
        if (isGzip) {
            return with(start(200).add("grpc-encoding", "gzip"), metadata);
        }
        return InternalMetadata.headerCount(metadata) == 0
                ? PLAIN_HEADERS
                : with(start(200), metadata);
    }

    /** The end of a response whose headers have been sent. */
    static HeaderBlock trailers(Status status, Metadata metadata) {
        return status.isOk() && InternalMetadata.headerCount(metadata) == 0
                ? PLAIN_SUCCESS
                : with(with(HeaderBlock.trailers(), status), metadata);
    }

    /** A whole response without messages. */
    static HeaderBlock trailersOnly(int httpStatus, Status status, Metadata metadata) {
        return with(with(start(httpStatus), status), metadata);
    }

    private static HeaderBlock.Builder start(int httpStatus) {
        return HeaderBlock.headers(httpStatus).add("content-type", CONTENT_TYPE);
    }

    private static HeaderBlock.Builder with(HeaderBlock.Builder block, Status status) {
        block.add("grpc-status", Integer.toString(status.getCode().value()));
        String description = status.getDescription();
        return description == null ? block : block.add("grpc-message", escaped(description));
    }

    private static HeaderBlock with(HeaderBlock.Builder block, Metadata metadata) {
        byte[][] texts = InternalMetadata.serialize(metadata);
        for (int i = 0; texts != null && i < texts.length; i += 2) {
            String name = new String(texts[i], ISO_8859_1);
            if (name.endsWith(Metadata.BINARY_HEADER_SUFFIX)) {
                block.add(name, Base64.getEncoder().withoutPadding().encodeToString(texts[i + 1]));
            } else if (!RESERVED.contains(name) && !name.startsWith(":")) {
                block.add(name, new AsciiString(texts[i + 1], false));
            }
        }
        return block.build();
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
