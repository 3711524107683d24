package dev.plinth.server.http2;

import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.DefaultHttp2HeadersDecoder;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2Headers.PseudoHeaderName;
import io.netty.util.AsciiString;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The headers of a request, in the order in which they came. A connection has one instance and
 * decodes each request into it, so headers from the HPACK table cost no memory.
 */
public final class RequestHead {
    /**
     * The maximum size of a request's headers, as in etcd with TLS. Without TLS, etcd allows 16
     * MiB. Decoding that much would hold up the other connections of an event loop.
     */
    static final int BYTES_MAX = 1 << 20;

    /**
     * Headers up to this size need no limit of their own, because the limit of concurrent streams
     * already allows this much heap for each stream.
     */
    static final int USUAL_BYTES_MAX = 4 << 10;

    /**
     * The limit for the sum of {@link #extraBytes} over all open streams of a connection. It is
     * needed because a handler keeps its headers, and with HPACK a few hundred bytes on the wire
     * can stand for a megabyte.
     */
    static final int EXTRA_BYTES_MAX = 8 << 20;

    /** What HPACK counts for a header besides its name and value. */
    private static final int HPACK_OVERHEAD_BYTES = 32;

    /** The heap that the objects of one header take, in addition to the size that HPACK counts. */
    private static final int OBJECT_BYTES = 96;

    private static final int USUAL_FIELDS_MAX = 16;

    private final Http2Headers collector = new Collector();
    private final DefaultHttp2HeadersDecoder decoder =
            new DefaultHttp2HeadersDecoder(/* validateHeaders= */ true, BYTES_MAX) {
                @Override
                protected Http2Headers newHeaders() {
                    return collector;
                }
            };

    /** The name of the first header, its value, the name of the second, and so on. */
    private AsciiString[] namesAndValues = new AsciiString[2 * USUAL_FIELDS_MAX];

    private int headerCount;
    private int bytes;

    RequestHead() {}

    /**
     * Decodes a block of headers. Call {@link #clear} afterwards, also if this fails.
     *
     * @throws Http2Exception a stream error if the headers are too long or malformed, or a
     *     connection error if the block cannot be decoded
     */
    void decode(int streamId, ByteBuf block) throws Http2Exception {
        // The decoder passes each header to the collector, which stores it in namesAndValues.
        var _ = decoder.decodeHeaders(streamId, block);
    }

    /** Forgets the headers, which may be long or secret. */
    void clear() {
        if (headerCount > USUAL_FIELDS_MAX) {
            namesAndValues = new AsciiString[2 * USUAL_FIELDS_MAX];
        } else {
            Arrays.fill(namesAndValues, 0, 2 * headerCount, AsciiString.EMPTY_STRING);
        }
        headerCount = 0;
        bytes = 0;
    }

    /** The size of the headers, as HPACK counts it. */
    public int hpackBytes() {
        return bytes;
    }

    /** Estimates the heap that a copy of the headers takes. */
    int heapBytes() {
        return bytes + OBJECT_BYTES * headerCount;
    }

    /** The bytes by which the headers exceed {@link #USUAL_BYTES_MAX}; mostly 0. */
    int extraBytes() {
        return Math.max(0, bytes - USUAL_BYTES_MAX);
    }

    /** The number of headers, including those whose name starts with a colon. */
    public int headerCount() {
        return headerCount;
    }

    public AsciiString name(int index) {
        return namesAndValues[2 * index];
    }

    public AsciiString value(int index) {
        return namesAndValues[2 * index + 1];
    }

    /** The value of the first header with this name; null if there is none. */
    public @Nullable AsciiString get(AsciiString name) {
        for (int i = 0; i < headerCount; i++) {
            AsciiString other = name(i);
            if (other.length() == name.length() && other.equals(name)) {
                return value(i);
            }
        }
        return null;
    }

    /**
     * Copies the headers.
     *
     * @throws IllegalArgumentException if a name or value is not allowed in HTTP
     */
    public Http2Headers copy() {
        Http2Headers copy =
                new DefaultHttp2Headers(
                        /* validateNames= */ true, /* validateValues= */ true, headerCount);
        for (int i = 0; i < headerCount; i++) {
            copy.add(name(i), value(i));
        }
        return copy;
    }

    /**
     * Stores the decoded headers in the enclosing {@code RequestHead}. It extends Netty's class
     * because Netty's decoder can fill only its own type. The decoder calls nothing but {@code
     * add}.
     */
    private final class Collector extends DefaultHttp2Headers {
        Collector() {
            super(/* validate= */ false, /* arraySizeHint= */ 1);
        }

        @Override
        public Http2Headers add(CharSequence name, CharSequence value) {
            AsciiString ascii = (AsciiString) name;
            if (!ascii.isEmpty()
                    && ascii.byteAt(0) == ':'
                    && PseudoHeaderName.getPseudoHeader(ascii) == null) {
                // The decoder must not see this name. It would use it as a format string, in which
                // a few characters can ask for gigabytes of padding.
                throw new IllegalArgumentException("unknown pseudo-header");
            }
            if (2 * RequestHead.this.headerCount == namesAndValues.length) {
                namesAndValues = Arrays.copyOf(namesAndValues, 2 * namesAndValues.length);
            }
            int at = 2 * RequestHead.this.headerCount++;
            namesAndValues[at] = ascii;
            namesAndValues[at + 1] = (AsciiString) value;
            bytes += HPACK_OVERHEAD_BYTES + ascii.length() + namesAndValues[at + 1].length();
            return this;
        }
    }
}
