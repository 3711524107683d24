package dev.plinth.server.sockets;

import io.netty.buffer.ByteBuf;
import java.io.IOException;

/**
 * Finds the data in a chunked HTTP/1.1 body, which may be split at any byte. It neither copies nor
 * allocates, and ignores chunk extensions and trailers.
 */
public final class ChunkReader {
    /**
     * What {@link #skipToData} returns once the last chunk has been reached, which ends the body.
     */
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
     * The bytes read since the previous chunk's data: the line break after it, and the next size
     * line.
     */
    private int lineBytes;

    /**
     * Skips to the next data. The caller must then read exactly as many bytes as this returns.
     *
     * @return the number of data bytes at the reader index; 0 if the buffer has no more data, or
     *     {@link #END}
     * @throws IOException if the body is not made of chunks
     */
    public int skipToData(ByteBuf in) throws IOException {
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
            expecting = nextState(in.readUnsignedByte());
        }
        return expecting == Expecting.NOTHING ? END : 0;
    }

    /**
     * Parses one byte between the data of two chunks, and returns the next state. The digits of the
     * size go into {@link #dataLeft}.
     */
    private Expecting nextState(int nextByte) throws IOException {
        if (expecting == Expecting.LINE_END) {
            if (nextByte != '\r' && nextByte != '\n') {
                throw new IOException("an HTTP chunk is longer than it has declared");
            }
            return nextByte == '\n' ? Expecting.FIRST_DIGIT : Expecting.LINE_END;
        }
        if (expecting != Expecting.REST_OF_LINE) {
            int digit = Character.digit(nextByte, 16);
            if (digit >= 0 && dataLeft <= Long.MAX_VALUE >> 4) {
                dataLeft = dataLeft << 4 | digit;
                return Expecting.DIGIT;
            }
            if (expecting == Expecting.FIRST_DIGIT || "\r\n; \t".indexOf(nextByte) < 0) {
                throw new IOException("an HTTP chunk has an invalid size");
            }
        }
        if (nextByte != '\n') {
            return Expecting.REST_OF_LINE;
        }
        // A chunk of size 0 ends the body.
        return dataLeft == 0 ? Expecting.NOTHING : Expecting.DATA;
    }
}
