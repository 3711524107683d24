package dev.plinth.server.clients.http;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.util.AsciiString;
import java.util.List;

/**
 * Decodes HTTP/1.1 requests, and estimates the memory of their headers. Decoded headers can take
 * forty times their size on the wire. Belongs to the event loop.
 */
final class MeteredRequestDecoder extends HttpRequestDecoder {
    /** The estimated memory of one header's objects, without its text. */
    private static final int FIELD_BYTES = 160;

    /** The estimated memory of one message's objects, without its headers. */
    private static final int MESSAGE_BYTES = 512;

    /** The estimated memory of the request line and the headers that are being decoded. */
    private long headBytes;

    /**
     * The highest value of {@link #headBytes} so far. This memory stays counted, because the
     * decoder's buffers never shrink, and a call may keep its headers.
     */
    private long largestHeadBytes;

    MeteredRequestDecoder(HttpDecoderConfig config) {
        super(config);
    }

    /** The memory of a decoded message, without its text. */
    static long overheadBytes(Object message) {
        int fields = message instanceof HttpRequest request ? request.headers().size() : 0;
        if (message instanceof LastHttpContent last) {
            fields += last.trailingHeaders().size();
        }
        return MESSAGE_BYTES + (long) FIELD_BYTES * fields;
    }

    /** The estimated memory that this decoder and the headers of its requests keep. */
    long heldBytes() {
        return largestHeadBytes + internalBuffer().capacity();
    }

    /** Counts a header. Netty calls this once for each of them. */
    @Override
    protected AsciiString splitHeaderName(byte[] line, int start, int length) {
        headBytes += FIELD_BYTES;
        return super.splitHeaderName(line, start, length);
    }

    @Override
    protected void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out)
            throws Exception {
        int start = in.readerIndex();
        int earlierMessages = out.size();
        super.decode(ctx, in, out);
        // Count all consumed bytes, and then subtract those that belong to a body.
        headBytes += in.readerIndex() - start;
        for (int i = earlierMessages; i < out.size(); i++) {
            if (out.get(i) instanceof HttpContent part) {
                headBytes -= part.content().readableBytes();
            }
        }
        largestHeadBytes = Math.max(largestHeadBytes, headBytes);
        if (out.size() > earlierMessages) {
            headBytes = 0;
        }
    }
}
