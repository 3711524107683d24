package dev.plinth.server.http2;

import io.netty.util.AsciiString;
import java.io.ByteArrayOutputStream;

/**
 * The headers or trailers of a response, encoded with HPACK. A block does not depend on the state
 * of a connection, so any thread can make one, and a constant one is encoded only once. Immutable.
 */
public final class HeaderBlock {
    /** Starts a header whose name and value follow as text, and which the client does not keep. */
    private static final int LITERAL = 0;

    /**
     * Starts a {@code :status} header whose value follows as text. The name is entry 8 of HPACK's
     * static table.
     */
    private static final int LITERAL_STATUS = 8;

    /** Refers to entry 8 as a whole, which is {@code :status: 200}. */
    private static final int STATUS_200 = 0x88;

    /** A length starts with seven bits. If all are set, more groups of seven bits follow. */
    private static final int LOW_SEVEN_BITS = 0x7f;

    private static final int MORE_FOLLOWS = 0x80;

    final byte[] bytes;

    /**
     * If the client should add the block's last header to its HPACK table, the offset of that
     * header; otherwise -1. See {@link Builder#buildWithIndexedHeader}.
     */
    final int indexedHeaderOffset;

    private HeaderBlock(byte[] bytes, int indexedHeaderOffset) {
        this.bytes = bytes;
        this.indexedHeaderOffset = indexedHeaderOffset;
    }

    /** Starts the headers of a response with this HTTP status. */
    public static Builder headers(int status) {
        Builder builder = new Builder();
        if (status == 200) {
            builder.out.write(STATUS_200);
        } else {
            builder.out.write(LITERAL_STATUS);
            builder.writeText(Integer.toString(status));
        }
        return builder;
    }

    public static Builder trailers() {
        return new Builder();
    }

    /** Collects the headers of a block. Names must be in lower case. */
    public static final class Builder {
        private final ByteArrayOutputStream out = new ByteArrayOutputStream();

        private Builder() {}

        /** Adds a header. Each character becomes one byte. */
        public Builder add(CharSequence name, CharSequence value) {
            out.write(LITERAL);
            writeText(name);
            writeText(value);
            return this;
        }

        /** Ends the block. */
        public HeaderBlock build() {
            return new HeaderBlock(out.toByteArray(), /* indexedHeaderOffset= */ -1);
        }

        /**
         * Ends the block with a header that the client adds to its HPACK table. From the block's
         * second use on a connection, that header takes only one byte. Use this only for a few
         * short constants, because all of them must fit into the client's table.
         */
        public HeaderBlock buildWithIndexedHeader(String name, String value) {
            int start = out.size();
            return new HeaderBlock(add(name, value).out.toByteArray(), start);
        }

        /** Writes an HPACK string: its length, and then its bytes without Huffman coding. */
        private void writeText(CharSequence text) {
            AsciiString ascii = AsciiString.of(text);
            int length = ascii.length();
            out.write(Math.min(length, LOW_SEVEN_BITS));
            if (length >= LOW_SEVEN_BITS) {
                for (length -= LOW_SEVEN_BITS; length > LOW_SEVEN_BITS; length >>>= 7) {
                    out.write(length | MORE_FOLLOWS);
                }
                out.write(length);
            }
            out.write(ascii.array(), ascii.arrayOffset(), ascii.length());
        }
    }
}
