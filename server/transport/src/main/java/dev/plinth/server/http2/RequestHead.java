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
     * The most header bytes beyond {@link #USUAL_BYTES_MAX} that all open streams of a connection
     * may have together. A handler keeps its headers, and with HPACK a few hundred bytes on the
     * wire can stand for a megabyte.
     */
    static final int EXTRA_BYTES_MAX = 8 << 20;

    /** What HPACK counts for a header besides its name and value. */
    private static final int FIELD_BYTES = 32;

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
    private AsciiString[] texts = new AsciiString[2 * USUAL_FIELDS_MAX];

    private int size;
    private int bytes;

    RequestHead() {}

    /**
     * Decodes a block of headers. Call {@link #clear} afterwards, also if this fails.
     *
     * @throws Http2Exception a stream error if the headers are too long or malformed, or a
     *     connection error if the block cannot be decoded
     */
    void decode(int streamId, ByteBuf block) throws Http2Exception {
        // The decoder passes each header to the collector, which stores it in texts.
        var _ = decoder.decodeHeaders(streamId, block);
    }

    /** Forgets the headers, which may be long or secret. */
    void clear() {
        if (size > USUAL_FIELDS_MAX) {
            texts = new AsciiString[2 * USUAL_FIELDS_MAX];
        } else {
            Arrays.fill(texts, 0, 2 * size, AsciiString.EMPTY_STRING);
        }
        size = 0;
        bytes = 0;
    }

    /** The size of the headers, as HPACK counts it. */
    public int bytes() {
        return bytes;
    }

    /** Estimates the heap that a copy of the headers takes. */
    int heapBytes() {
        return bytes + OBJECT_BYTES * size;
    }

    /** The bytes by which the headers exceed {@link #USUAL_BYTES_MAX}; mostly 0. */
    int extraBytes() {
        return Math.max(0, bytes - USUAL_BYTES_MAX);
    }

    /** The number of headers, including those whose name starts with a colon. */
    public int size() {
        return size;
    }

    public AsciiString name(int index) {
        return texts[2 * index];
    }

    public AsciiString value(int index) {
        return texts[2 * index + 1];
    }

    /** The value of the first header with this name; null if there is none. */
    public @Nullable AsciiString get(AsciiString name) {
        for (int i = 0; i < size; i++) {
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
                        /* validateNames= */ true, /* validateValues= */ true, size);
        for (int i = 0; i < size; i++) {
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
            if (2 * RequestHead.this.size == texts.length) {
                texts = Arrays.copyOf(texts, 2 * texts.length);
            }
            int at = 2 * RequestHead.this.size++;
            texts[at] = ascii;
            texts[at + 1] = (AsciiString) value;
            bytes += FIELD_BYTES + ascii.length() + texts[at + 1].length();
            return this;
        }
    }
}
