package dev.plinth.server.sockets;

import io.netty.buffer.ByteBuf;
import java.io.IOException;

/**
 * Finds the data in a chunked HTTP/1.1 body, which may be split at any byte. It neither copies nor
 * allocates, and ignores chunk extensions and trailers.
 */
public final class ChunkReader {
    /** What {@link #next} returns once the last chunk has been reached, which ends the body. */
    public static final int END = -1;

    private static final int LINE_BYTES_MAX = 4096;

    private enum Expecting {
        FIRST_DIGIT,
        DIGIT,
        REST_OF_LINE,
        DATA,
        LINE_END,
        NOTHING
    }

    private Expecting expecting = Expecting.FIRST_DIGIT;
    private long dataLeft;

    /**
     * How many bytes of line ends and of the size line have been read since the previous chunk's
     * data.
     */
    private int lineBytes;

    /**
     * Skips to the next data. The caller must then read exactly as many bytes as this returns.
     *
     * @return the number of data bytes at the reader index; 0 if the buffer has no more data, or
     *     {@link #END}
     * @throws IOException if the body is not made of chunks
     */
    public int next(ByteBuf in) throws IOException {
        while (expecting != Expecting.NOTHING && in.isReadable()) {
            if (expecting == Expecting.DATA) {
                int bytes = (int) Math.min(dataLeft, in.readableBytes());
                dataLeft -= bytes;
                lineBytes = 0;
                expecting = dataLeft == 0 ? Expecting.LINE_END : Expecting.DATA;
                return bytes;
            }
            if (++lineBytes > LINE_BYTES_MAX) {
                throw new IOException("the line before an HTTP chunk is too long");
            }
            expecting = after(in.readUnsignedByte());
        }
        return expecting == Expecting.NOTHING ? END : 0;
    }

    /**
     * Parses one byte between the data of two chunks, and returns the next state. The digits of the
     * size go into {@link #dataLeft}.
     */
    private Expecting after(int next) throws IOException {
        if (expecting == Expecting.LINE_END) {
            if (next != '\r' && next != '\n') {
                throw new IOException("an HTTP chunk is longer than it has declared");
            }
            return next == '\n' ? Expecting.FIRST_DIGIT : Expecting.LINE_END;
        }
        if (expecting != Expecting.REST_OF_LINE) {
            int digit = Character.digit(next, 16);
            if (digit >= 0 && dataLeft <= Long.MAX_VALUE >> 4) {
                dataLeft = dataLeft << 4 | digit;
                return Expecting.DIGIT;
            }
            if (expecting == Expecting.FIRST_DIGIT || "\r\n; \t".indexOf(next) < 0) {
                throw new IOException("an HTTP chunk has an invalid size");
            }
        }
        if (next != '\n') {
            return Expecting.REST_OF_LINE;
        }
        // A chunk of size 0 ends the body.
        return dataLeft == 0 ? Expecting.NOTHING : Expecting.DATA;
    }
}
