package dev.plinth.server.sockets;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.handler.ssl.SslHandler;

/**
 * Writes the chunks of an HTTP/1.1 response that never ends. Netty's encoder would pass on a
 * chunk's size, its data and its end as three buffers, which TLS then copies together again.
 */
public final class ChunkWriter {
    private static final int LINE_END = '\r' << Byte.SIZE | '\n';
    private static final int LINE_END_BYTES = 2;

    /**
     * Room for the longest line that gives a chunk's size: eight hexadecimal digits and the line
     * end.
     */
    private static final int SIZE_LINE_BYTES_MAX = 2 * Integer.BYTES + LINE_END_BYTES;

    private final ChannelHandlerContext codec;

    /**
     * Creates a writer that bypasses the HTTP codec, after that codec has sent the head of the
     * response.
     */
    public ChunkWriter(ChannelHandlerContext codec) {
        this.codec = codec;
        SslHandler tls = codec.pipeline().get(SslHandler.class);
        if (tls != null) {
            // Otherwise, the TLS handler would copy a chunk to fill up the TLS record of the
            // previous one.
            tls.setWrapDataSize(0);
        }
    }

    /** A buffer for the data of a chunk. It has room for at least {@code bytes}, and can grow. */
    public ByteBuf newChunkBuffer(int bytes) {
        int capacity = SIZE_LINE_BYTES_MAX + bytes + LINE_END_BYTES;
        return codec.alloc().ioBuffer(capacity).setIndex(SIZE_LINE_BYTES_MAX, SIZE_LINE_BYTES_MAX);
    }

    /**
     * Whether {@code bytes} more fit into a buffer from {@link #newChunkBuffer} without making it
     * grow.
     */
    public static boolean hasRoom(ByteBuf chunk, int bytes) {
        return chunk.writableBytes() - LINE_END_BYTES >= bytes;
    }

    /**
     * Writes a buffer from {@link #newChunkBuffer}, which must not be empty: that would end the
     * response.
     */
    public void write(ByteBuf chunk, ChannelPromise promise) {
        // Write the size line backwards into the room that newChunkBuffer() has left before the
        // data.
        int start = SIZE_LINE_BYTES_MAX - LINE_END_BYTES;
        chunk.setShort(start, LINE_END);
        for (int rest = chunk.readableBytes(); rest != 0; rest >>>= 4) {
            chunk.setByte(--start, Character.forDigit(rest & 0xF, 16));
        }
        var _ = codec.write(chunk.writeShort(LINE_END).readerIndex(start), promise);
    }

    /** Sends what has been written. */
    public void flush() {
        codec.flush();
    }
}
