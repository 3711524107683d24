package dev.plinth.server.http2;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;

/**
 * Estimates what the TLS handlers behind it keep of unfinished records and handshake messages,
 * which they do not tell. That is about what has arrived since they last passed something on.
 *
 * <p>It reads five bytes of each record, and allocates nothing. It leaves a connection without TLS.
 * Belongs to the event loop.
 */
final class TlsBacklog extends ChannelInboundHandlerAdapter {
    private static final byte HANDSHAKE = 22;
    private static final int HEADER_BYTES = 5;

    /** The first message has its type and three bytes of length behind the record's header. */
    private static final int HELLO_LENGTH_AT = HEADER_BYTES + 1;

    private static final int HELLO_LENGTH_END = HELLO_LENGTH_AT + 3;

    /** A longer first message ends the connection. */
    private static final int HELLO_BYTES_MAX = 64 << 10;

    /** How much of the connection has been searched for the length of its first message. */
    private int startBytes;

    /** The server gets a buffer for all of that message as soon as it knows the length. */
    private int helloBytes;

    // The unfinished record. Both are 0 between records.
    private int recordBytes;
    private int recordLength;

    /** The complete records since the last one that brought data. */
    private long silentBytes;

    /** One byte of an unfinished record keeps the buffer of its read. */
    private int readBufferBytes;

    /** The handler that tells this one about decrypted data. Add it when the handshake is done. */
    ChannelHandler behindTls() {
        return new ChannelInboundHandlerAdapter() {
            @Override
            public void handlerAdded(ChannelHandlerContext ctx) {
                helloBytes = 0;
                silentBytes = 0;
            }

            @Override
            public void channelRead(ChannelHandlerContext ctx, Object message) {
                silentBytes = 0;
                ctx.fireChannelRead(message);
            }
        };
    }

    /** The parts of a handshake message are kept as records, and also put together. */
    long heldBytes() {
        return Math.min(helloBytes, HELLO_BYTES_MAX)
                + 2 * silentBytes
                + (recordBytes == 0 ? 0 : recordBytes + readBufferBytes);
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
        if (message instanceof ByteBuf in && in.isReadable()) {
            if (startBytes == 0 && in.getByte(in.readerIndex()) != HANDSHAKE) {
                ConnectionMemory.removeHandler(ctx.channel(), this);
            } else {
                findHello(in);
                follow(in);
            }
        }
        ctx.fireChannelRead(message);
    }

    private void findHello(ByteBuf in) {
        for (int at = in.readerIndex();
                startBytes < HELLO_LENGTH_END && at < in.writerIndex();
                at++) {
            if (startBytes++ >= HELLO_LENGTH_AT) {
                helloBytes = helloBytes << Byte.SIZE | in.getUnsignedByte(at);
            }
        }
    }

    private void follow(ByteBuf in) {
        readBufferBytes = in.capacity();
        for (int at = in.readerIndex(); at < in.writerIndex(); ) {
            int step = 1;
            if (recordBytes < HEADER_BYTES) {
                // The last two bytes of a header are the length.
                recordLength = (recordLength << Byte.SIZE | in.getUnsignedByte(at)) & 0xFFFF;
            } else {
                step = Math.min(HEADER_BYTES + recordLength - recordBytes, in.writerIndex() - at);
            }
            at += step;
            recordBytes += step;
            if (recordBytes == HEADER_BYTES + recordLength) {
                silentBytes += recordBytes;
                recordBytes = 0;
                recordLength = 0;
            }
        }
    }
}
