package dev.plinth.lab.load;

import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.DefaultHttp2HeadersDecoder;
import io.netty.handler.codec.http2.DefaultHttp2HeadersEncoder;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.util.AsciiString;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes the compressed HTTP/2 headers (HPACK) of one {@link LoadConnection}. It sends
 * the same headers as an ordinary gRPC client, and uses the dynamic table in the same way, so that
 * the server has the same work. Not thread-safe.
 */
final class LoadHeaderCodec {
    private static final AsciiString STATUS = AsciiString.cached("grpc-status");
    private static final AsciiString MESSAGE = AsciiString.cached("grpc-message");

    private final DefaultHttp2HeadersEncoder encoder = new DefaultHttp2HeadersEncoder();
    private final DefaultHttp2HeadersDecoder decoder =
            new DefaultHttp2HeadersDecoder(/* validateHeaders= */ false);
    private final String scheme;
    private final String authority;

    /** The method of {@link #lastBlock}, if that block may be sent again. */
    private @Nullable MethodDescriptor<?, ?> cachedMethod;

    private byte[] lastBlock = {};

    LoadHeaderCodec(String scheme, String authority) {
        this.scheme = scheme;
        this.authority = authority;
    }

    /** The header block of the next request. The caller must send it, and must not change it. */
    byte[] encodeRequest(int stream, MethodDescriptor<?, ?> method) throws Http2Exception {
        if (!method.equals(cachedMethod)) {
            Http2Headers headers =
                    new DefaultHttp2Headers()
                            .method("POST")
                            .scheme(scheme)
                            .path("/" + method.getFullMethodName())
                            .authority(authority)
                            .add("content-type", "application/grpc")
                            .add("user-agent", "plinth-bench")
                            .add("te", "trailers");
            ByteBuf block = Unpooled.buffer();
            encoder.encodeHeaders(stream, headers, block);
            lastBlock = ByteBufUtil.getBytes(block);
            cachedMethod = leavesTableUnchanged(lastBlock) ? method : null;
        }
        return lastBlock;
    }

    /**
     * Whether a block consists only of references to the HPACK table, so that it can be sent again.
     * In HPACK, a byte with the highest bit set (a negative byte in Java) starts such a reference.
     */
    private static boolean leavesTableUnchanged(byte[] block) {
        for (byte each : block) {
            if (each >= 0) {
                return false;
            }
        }
        return true;
    }

    /** Follows the server's limit for the table of request headers. */
    void limitTable(long bytes) throws Http2Exception {
        encoder.maxHeaderTableSize(bytes);
        cachedMethod = null;
    }

    /** Decodes a block of the server. No block may be left out, since each may change the table. */
    Http2Headers decodeResponse(int stream, ByteBuf block) throws Http2Exception {
        return decoder.decodeHeaders(stream, block);
    }

    /** The result of a call, according to the last headers of its stream. */
    static Status status(Http2Headers trailers) {
        Integer code = trailers.getInt(STATUS);
        if (code == null) {
            return Status.UNKNOWN.withDescription("the response has no grpc-status: " + trailers);
        }
        CharSequence message = trailers.get(MESSAGE);
        return Status.fromCodeValue(code)
                .withDescription(message == null ? null : message.toString());
    }

    /** Formats a status as its code and description, for an error message. */
    static String text(Status status) {
        String description = status.getDescription();
        return status.getCode() + (description == null ? "" : ": " + description);
    }
}
