package dev.plinth.server.http2;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelPromise;

/**
 * Estimates the memory that a connection's TLS handlers use for incomplete records and handshake
 * messages, and for output that waits to be encrypted, because they do not report it. This handler
 * comes before them in the pipeline. Its estimate is roughly the bytes that have arrived since they
 * last passed data on.
 *
 * <p>It reads five bytes of each record, and allocates nothing. It removes itself from a connection
 * that does not use TLS. Belongs to the event loop.
 */
final class TlsBacklog extends ChannelInboundHandlerAdapter {
    /** The content type of a TLS record with handshake messages. */
    private static final byte HANDSHAKE = 22;

    private static final int HEADER_BYTES = 5;

    /**
     * Where the three bytes with the ClientHello's length begin: after the record's header and the
     * message's type.
     */
    private static final int HELLO_LENGTH_AT = HEADER_BYTES + 1;

    private static final int HELLO_LENGTH_END = HELLO_LENGTH_AT + 3;

    /** The server closes a connection whose ClientHello is longer. */
    private static final int HELLO_BYTES_MAX = 64 << 10;

    /** How many of the connection's first bytes {@link #readHelloLength} has seen. */
    private int initialBytesSeen;

    /**
     * The declared length of the ClientHello; 0 after the handshake. The server allocates a buffer
     * of this size as soon as it knows the length.
     */
    private int helloBytes;

    // How many bytes of the unfinished record have arrived, and the payload length from its header.
    // Both are 0 between records.
    private int recordBytesReceived;
    private int recordPayloadLength;

    /**
     * The size of the complete records that have arrived since TLS last passed on decrypted data.
     */
    private long undeliveredBytes;

    /**
     * The capacity of the latest read's buffer. Even one byte of an unfinished record keeps that
     * whole buffer in memory.
     */
    private int readBufferBytes;

    /**
     * What the buffers take beyond their content that were written while the socket was full. TLS
     * keeps them in a queue of its own, and reports only their content to the channel.
     */
    private long unencryptedOverheadBytes;

    /**
     * Returns a handler that sees the data that TLS has decrypted or is about to encrypt. Add it
     * behind the TLS handlers when the handshake is done.
     */
    ChannelHandler newPlaintextHandler() {
        return new ChannelDuplexHandler() {
            @Override
            public void handlerAdded(ChannelHandlerContext ctx) {
                helloBytes = 0;
                undeliveredBytes = 0;
            }

            @Override
            public void channelRead(ChannelHandlerContext ctx, Object message) {
                undeliveredBytes = 0;
                ctx.fireChannelRead(message);
            }

            @Override
            public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
                if (!ctx.channel().isWritable() && message instanceof ByteBuf bytes) {
                    unencryptedOverheadBytes +=
                            Math.max(
                                    ConnectionMeter.BUFFER_OVERHEAD_BYTES,
                                    bytes.capacity() - bytes.readableBytes());
                }
                var _ = ctx.write(message, promise);
            }

            @Override
            public void channelWritabilityChanged(ChannelHandlerContext ctx) {
                if (ctx.channel().isWritable()) {
                    unencryptedOverheadBytes = 0;
                }
                ctx.fireChannelWritabilityChanged();
            }
        };
    }

    /**
     * Returns the estimated memory of the TLS handlers. Complete records count twice, because TLS
     * keeps a handshake message twice: as separate records, and reassembled.
     */
    long heldBytes() {
        return Math.min(helloBytes, HELLO_BYTES_MAX)
                + 2 * undeliveredBytes
                + unencryptedOverheadBytes
                + (recordBytesReceived == 0 ? 0 : recordBytesReceived + readBufferBytes);
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
        if (message instanceof ByteBuf in && in.isReadable()) {
            if (initialBytesSeen == 0 && in.getByte(in.readerIndex()) != HANDSHAKE) {
                ConnectionMemory.removeHandler(ctx.channel(), this);
            } else {
                readHelloLength(in);
                trackRecordBoundaries(in);
            }
        }
        ctx.fireChannelRead(message);
    }

    private void readHelloLength(ByteBuf in) {
        for (int at = in.readerIndex();
                initialBytesSeen < HELLO_LENGTH_END && at < in.writerIndex();
                at++) {
            if (initialBytesSeen++ >= HELLO_LENGTH_AT) {
                helloBytes = helloBytes << Byte.SIZE | in.getUnsignedByte(at);
            }
        }
    }

    private void trackRecordBoundaries(ByteBuf in) {
        readBufferBytes = in.capacity();
        for (int at = in.readerIndex(); at < in.writerIndex(); ) {
            int step = 1;
            if (recordBytesReceived < HEADER_BYTES) {
                // The mask keeps the latest two bytes. At the end of the header, these are the
                // length.
                recordPayloadLength =
                        (recordPayloadLength << Byte.SIZE | in.getUnsignedByte(at)) & 0xFFFF;
            } else {
                step =
                        Math.min(
                                HEADER_BYTES + recordPayloadLength - recordBytesReceived,
                                in.writerIndex() - at);
            }
            at += step;
            recordBytesReceived += step;
            if (recordBytesReceived == HEADER_BYTES + recordPayloadLength) {
                undeliveredBytes += recordBytesReceived;
                recordBytesReceived = 0;
                recordPayloadLength = 0;
            }
        }
    }
}
