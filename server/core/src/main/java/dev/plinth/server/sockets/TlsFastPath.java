package dev.plinth.server.sockets;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.ChannelPromise;
import io.netty.handler.codec.DecoderException;
import io.netty.handler.ssl.ReferenceCountedOpenSslEngine;
import io.netty.handler.ssl.SslHandler;
import java.nio.ByteBuffer;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLEngineResult.Status;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * Passes the short messages of an established TLS connection directly to BoringSSL's engine. That
 * avoids the queue, the promises and the buffers of {@link SslHandler}. The {@code SslHandler}
 * still handles the handshake, the closing, long or split records, and all connections of the JDK's
 * engine.
 *
 * <pre>
 *  socket ── Reader ── SslHandler ── Writer ── protocol
 * </pre>
 *
 * <p>Records must reach the engine in order. So the reader bypasses the {@code SslHandler} only
 * while that holds no incoming bytes, and the writer only while it holds no outgoing bytes. Below,
 * "the handler" is always the {@code SslHandler}.
 */
public final class TlsFastPath {
    // A TLS record's header: its size, the position of the length in it, and the type of a data
    // record.
    private static final int HEADER_BYTES = 5;
    private static final int LENGTH_AT = 3;
    private static final byte APPLICATION_DATA = 23;

    /**
     * The longest message to encrypt here. With the overhead of TLS, it must fit into the reusable
     * buffer that a {@link BufferLoan} lends.
     */
    private static final int PLAIN_BYTES_MAX = BufferLoan.BUFFER_BYTES - 512;

    /**
     * The handler's context while messages may bypass it; null before the end of the handshake, and
     * once the fast path is off.
     */
    private @Nullable ChannelHandlerContext handlerContext;

    private boolean isOff;

    private TlsFastPath() {}

    /**
     * Adds TLS at the end of a pipeline.
     *
     * @param tls an {@link SslHandler}, or a handler that replaces itself with one
     */
    public static void addAround(ChannelHandler tls, ChannelPipeline pipeline) {
        TlsFastPath fastPath = new TlsFastPath();
        pipeline.addLast(fastPath.new Reader(), tls, fastPath.new Writer());
    }

    /**
     * Returns {@link #handlerContext}, after setting it if the handshake has just ended. Turns the
     * fast path off if the engine is not BoringSSL's.
     */
    private @Nullable ChannelHandlerContext handlerContextIfEstablished(ChannelHandlerContext ctx) {
        if (handlerContext == null && !isOff) {
            ChannelHandlerContext tls = ctx.pipeline().context(SslHandler.class);
            if (tls != null && handler(tls).handshakeFuture().isSuccess()) {
                isOff = !(handler(tls).engine() instanceof ReferenceCountedOpenSslEngine);
                handlerContext = isOff ? null : tls;
            }
        }
        return handlerContext;
    }

    private void turnOff() {
        isOff = true;
        handlerContext = null;
    }

    private static SslHandler handler(ChannelHandlerContext tls) {
        return (SslHandler) tls.handler();
    }

    private static boolean isShortAndDirect(ByteBuf bytes, int bytesMax) {
        return bytes.isReadable()
                && bytes.readableBytes() <= bytesMax
                && bytes.isDirect()
                && bytes.isContiguous();
    }

    private static ByteBuffer readableView(ByteBuf bytes) {
        return bytes.internalNioBuffer(bytes.readerIndex(), bytes.readableBytes());
    }

    private static ByteBuffer writableView(ByteBuf bytes) {
        return bytes.internalNioBuffer(bytes.writerIndex(), bytes.writableBytes());
    }

    /**
     * Decrypts the incoming records itself if they are complete and short, and passes all others to
     * the handler.
     */
    private final class Reader extends ChannelInboundHandlerAdapter {
        private final BufferLoan loan = new BufferLoan();

        // The handler's position in the current record. Both fields are 0 between records. While a
        // header is being read, missingBodyBytes accumulates its length field.
        private int headerBytesSeen;
        private int missingBodyBytes;

        /**
         * How many calls that pass data to the handler are in progress. On Netty's in-process
         * channels, they can be nested.
         */
        private int handlerCallDepth;

        // Since the last channelReadComplete: whether data was passed to the handler, and whether
        // data was decrypted here.
        private boolean hasPassedToHandler;
        private boolean hasDecrypted;

        @Override
        public void channelRead(ChannelHandlerContext ctx, Object message) {
            if (!isOff && message instanceof ByteBuf in) {
                ChannelHandlerContext tls = handlerContextIfEstablished(ctx);
                ByteBuf plain =
                        tls != null && canBypassHandler(in) ? loan.begin(ctx.alloc()) : null;
                if (tls != null && plain != null) {
                    decrypt(in, plain, tls);
                    if (!in.isReadable()) {
                        in.release();
                        return;
                    }
                }
                trackRecordBoundaries(in);
            }
            hasPassedToHandler = true;
            handlerCallDepth++;
            try {
                ctx.fireChannelRead(message);
            } finally {
                handlerCallDepth--;
            }
        }

        /**
         * Whether the buffer is short and has only complete records of application data, and the
         * handler holds no earlier bytes.
         */
        private boolean canBypassHandler(ByteBuf in) {
            if (headerBytesSeen + missingBodyBytes + handlerCallDepth > 0
                    || !isShortAndDirect(in, BufferLoan.BUFFER_BYTES)) {
                return false;
            }
            int at = in.readerIndex();
            while (at + HEADER_BYTES <= in.writerIndex() && in.getByte(at) == APPLICATION_DATA) {
                at += HEADER_BYTES + in.getUnsignedShort(at + LENGTH_AT);
            }
            return at == in.writerIndex();
        }

        /** Follows the record boundaries in the bytes that the handler is about to get. */
        private void trackRecordBoundaries(ByteBuf in) {
            for (int at = in.readerIndex(); at < in.writerIndex(); ) {
                if (headerBytesSeen == 0 && missingBodyBytes > 0) {
                    int skipped = Math.min(missingBodyBytes, in.writerIndex() - at);
                    missingBodyBytes -= skipped;
                    at += skipped;
                } else {
                    // The last two bytes of a header are the length.
                    missingBodyBytes =
                            (missingBodyBytes << Byte.SIZE | in.getUnsignedByte(at++)) & 0xFFFF;
                    headerBytesSeen = (headerBytesSeen + 1) % HEADER_BYTES;
                }
            }
        }

        /**
         * Decrypts records into {@code plain}, and passes the result to the protocol. Bytes that
         * the handler has to see remain in {@code in}.
         */
        private void decrypt(ByteBuf in, ByteBuf plain, ChannelHandlerContext tls) {
            SSLException failure = null;
            try {
                while (in.isReadable() && !isOff) {
                    unwrap(in, plain, tls);
                }
            } catch (SSLException e) {
                failure = e;
                turnOff();
                in.skipBytes(in.readableBytes());
            }
            if (plain.isReadable()) {
                hasDecrypted = true;
                tls.fireChannelRead(plain);
            } else {
                plain.release();
            }
            loan.end();
            if (failure != null) {
                tls.fireExceptionCaught(new DecoderException(failure));
                var _ = tls.close();
            }
        }

        private void unwrap(ByteBuf in, ByteBuf plain, ChannelHandlerContext tls)
                throws SSLException {
            SSLEngineResult result =
                    handler(tls).engine().unwrap(readableView(in), writableView(plain));
            plain.writerIndex(plain.writerIndex() + result.bytesProduced());
            if (result.getStatus() == Status.CLOSED) {
                // The peer has closed the session. The record stays in the buffer, so that the
                // handler learns of the close from the engine too.
                turnOff();
                return;
            }
            in.skipBytes(result.bytesConsumed());
            if (result.getStatus() != Status.OK
                    || result.getHandshakeStatus() != HandshakeStatus.NOT_HANDSHAKING
                    || result.bytesConsumed() == 0) {
                // After a bad record, the engine first sends an alert, and throws in the next call.
                // Each flush makes the handler call the engine once, so flush twice.
                turnOff();
                tls.channel().flush();
                tls.channel().flush();
            }
        }

        /**
         * Skips the handler if it got none of this read's data. It would otherwise ask for another
         * read, even without auto-read.
         */
        @Override
        public void channelReadComplete(ChannelHandlerContext ctx) {
            ChannelHandlerContext tls = handlerContext;
            boolean skipsHandler = hasDecrypted && !hasPassedToHandler;
            hasDecrypted = false;
            hasPassedToHandler = false;
            (skipsHandler && tls != null ? tls : ctx).fireChannelReadComplete();
        }
    }

    /** Encrypts short outgoing messages itself, and passes all others to the handler. */
    private final class Writer extends ChannelOutboundHandlerAdapter {
        private final BufferLoan loan = new BufferLoan();

        // How many writes were passed to the handler, and how many of them were flushed. The
        // handler holds no outgoing bytes while the two are equal.
        private long writesPassed;
        private long writesFlushed;

        @Override
        public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise)
                throws SSLException {
            ChannelHandlerContext tls =
                    writesPassed == writesFlushed ? handlerContextIfEstablished(ctx) : null;
            if (tls != null
                    && message instanceof ByteBuf plain
                    && isShortAndDirect(plain, PLAIN_BYTES_MAX)) {
                ByteBuf out = loan.begin(ctx.alloc());
                if (out != null) {
                    encrypt(plain, out, tls);
                    if (!plain.isReadable()) {
                        plain.release();
                        var _ = tls.write(out, promise);
                        return;
                    }
                    // The engine had data of its own to send first, or it is closed. Queue the rest
                    // of this message in the handler before writing "out". Writing "out" may
                    // trigger further writes, which must not overtake this message.
                    writesPassed++;
                    var _ = ctx.write(plain, promise);
                    var _ = tls.write(out);
                    return;
                }
            }
            writesPassed++;
            var _ = ctx.write(message, promise);
        }

        private void encrypt(ByteBuf plain, ByteBuf out, ChannelHandlerContext tls)
                throws SSLException {
            try {
                SSLEngineResult result =
                        handler(tls).engine().wrap(readableView(plain), writableView(out));
                plain.skipBytes(result.bytesConsumed());
                out.writerIndex(result.bytesProduced());
            } catch (SSLException e) {
                turnOff();
                plain.release();
                out.release();
                var _ = tls.close();
                throw e;
            }
        }

        @Override
        public void flush(ChannelHandlerContext ctx) {
            ChannelHandlerContext tls = handlerContextIfEstablished(ctx);
            long upTo = writesPassed;
            if (tls != null && upTo == writesFlushed) {
                tls.flush();
            } else {
                ctx.flush();
                // Before the end of the handshake, the handler keeps what it has got.
                writesFlushed = tls == null ? writesFlushed : Math.max(writesFlushed, upTo);
            }
            loan.end();
        }

        @Override
        public void handlerRemoved(ChannelHandlerContext ctx) {
            turnOff();
            loan.end();
        }
    }
}
