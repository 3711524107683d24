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
 * Takes the short messages of an established connection straight to BoringSSL's engine and back.
 * That spares them the queue, the promises and the buffers of {@link SslHandler}, which still
 * handles the handshake, the closing, long or split records, and all connections of the JDK's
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

    /** Leaves room in a loaned buffer for what encryption adds. */
    private static final int PLAIN_BYTES_MAX = BufferLoan.BYTES - 512;

    /**
     * The handler's context while messages may bypass it; null before the end of the handshake, and
     * once the fast path is off.
     */
    private @Nullable ChannelHandlerContext established;

    private boolean isOff;

    private TlsFastPath() {}

    /**
     * Adds TLS at the end of a pipeline.
     *
     * @param tls an {@link SslHandler}, or a handler that replaces itself with one
     */
    public static void addAround(ChannelHandler tls, ChannelPipeline pipeline) {
        TlsFastPath records = new TlsFastPath();
        pipeline.addLast(records.new Reader(), tls, records.new Writer());
    }

    /**
     * Returns {@link #established}, after setting it if the handshake has just ended. Turns the
     * fast path off if the engine is not BoringSSL's.
     */
    private @Nullable ChannelHandlerContext established(ChannelHandlerContext ctx) {
        if (established == null && !isOff) {
            ChannelHandlerContext tls = ctx.pipeline().context(SslHandler.class);
            if (tls != null && handler(tls).handshakeFuture().isSuccess()) {
                isOff = !(handler(tls).engine() instanceof ReferenceCountedOpenSslEngine);
                established = isOff ? null : tls;
            }
        }
        return established;
    }

    private void turnOff() {
        isOff = true;
        established = null;
    }

    private static SslHandler handler(ChannelHandlerContext tls) {
        return (SslHandler) tls.handler();
    }

    private static boolean isShort(ByteBuf bytes, int bytesMax) {
        return bytes.isReadable()
                && bytes.readableBytes() <= bytesMax
                && bytes.isDirect()
                && bytes.isContiguous();
    }

    private static ByteBuffer content(ByteBuf bytes) {
        return bytes.internalNioBuffer(bytes.readerIndex(), bytes.readableBytes());
    }

    private static ByteBuffer room(ByteBuf bytes) {
        return bytes.internalNioBuffer(bytes.writerIndex(), bytes.writableBytes());
    }

    /**
     * Decrypts the incoming records itself if they are complete and short, and passes all others to
     * the handler.
     */
    private final class Reader extends ChannelInboundHandlerAdapter {
        private final BufferLoan loan = new BufferLoan();

        // How far the handler has got into a record: how many bytes it has of an incomplete header,
        // and how many bytes of the body it still lacks. During a header, missingBytes collects the
        // length. Both are 0 between records.
        private int headerBytes;
        private int missingBytes;

        /**
         * How many calls that pass data to the handler are in progress. On Netty's in-process
         * channels, they can be nested.
         */
        private int passing;

        // Since the last channelReadComplete: whether data was passed to the handler, and whether
        // data was decrypted here.
        private boolean hasPassed;
        private boolean hasDecrypted;

        @Override
        public void channelRead(ChannelHandlerContext ctx, Object message) {
            if (!isOff && message instanceof ByteBuf in) {
                ChannelHandlerContext tls = established(ctx);
                ByteBuf plain = tls != null && isWhole(in) ? loan.begin(ctx.alloc()) : null;
                if (tls != null && plain != null) {
                    decrypt(in, plain, tls);
                    if (!in.isReadable()) {
                        in.release();
                        return;
                    }
                }
                follow(in);
            }
            hasPassed = true;
            passing++;
            try {
                ctx.fireChannelRead(message);
            } finally {
                passing--;
            }
        }

        /**
         * Whether the buffer is short and has only complete records of application data, and the
         * handler holds no earlier bytes.
         */
        private boolean isWhole(ByteBuf in) {
            if (headerBytes + missingBytes + passing > 0 || !isShort(in, BufferLoan.BYTES)) {
                return false;
            }
            int at = in.readerIndex();
            while (at + HEADER_BYTES <= in.writerIndex() && in.getByte(at) == APPLICATION_DATA) {
                at += HEADER_BYTES + in.getUnsignedShort(at + LENGTH_AT);
            }
            return at == in.writerIndex();
        }

        /** Notes where the records end that the handler is about to get. */
        private void follow(ByteBuf in) {
            for (int at = in.readerIndex(); at < in.writerIndex(); ) {
                if (headerBytes == 0 && missingBytes > 0) {
                    int skipped = Math.min(missingBytes, in.writerIndex() - at);
                    missingBytes -= skipped;
                    at += skipped;
                } else {
                    // The last two bytes of a header are the length.
                    missingBytes = (missingBytes << Byte.SIZE | in.getUnsignedByte(at++)) & 0xFFFF;
                    headerBytes = (headerBytes + 1) % HEADER_BYTES;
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
            SSLEngineResult result = handler(tls).engine().unwrap(content(in), room(plain));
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
                // Each flush makes the handler call the engine, so there are two.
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
            ChannelHandlerContext tls = established;
            boolean skipsHandler = hasDecrypted && !hasPassed;
            hasDecrypted = false;
            hasPassed = false;
            (skipsHandler && tls != null ? tls : ctx).fireChannelReadComplete();
        }
    }

    /** Encrypts short outgoing messages itself, and passes all others to the handler. */
    private final class Writer extends ChannelOutboundHandlerAdapter {
        private final BufferLoan loan = new BufferLoan();

        // How many writes were passed to the handler, and how many of them were flushed. The
        // handler holds no outgoing bytes while the two are equal.
        private long passed;
        private long flushed;

        @Override
        public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise)
                throws SSLException {
            ChannelHandlerContext tls = passed == flushed ? established(ctx) : null;
            if (tls != null
                    && message instanceof ByteBuf plain
                    && isShort(plain, PLAIN_BYTES_MAX)) {
                ByteBuf out = loan.begin(ctx.alloc());
                if (out != null) {
                    encrypt(plain, out, tls);
                    if (!plain.isReadable()) {
                        plain.release();
                        var _ = tls.write(out, promise);
                        return;
                    }
                    // The engine had something of its own to send first, or it is closed. The rest
                    // of this message is queued in the handler before that output is written, so
                    // that any write which the output triggers comes after it.
                    passed++;
                    var _ = ctx.write(plain, promise);
                    var _ = tls.write(out);
                    return;
                }
            }
            passed++;
            var _ = ctx.write(message, promise);
        }

        private void encrypt(ByteBuf plain, ByteBuf out, ChannelHandlerContext tls)
                throws SSLException {
            try {
                SSLEngineResult result = handler(tls).engine().wrap(content(plain), room(out));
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
            ChannelHandlerContext tls = established(ctx);
            long upTo = passed;
            if (tls != null && upTo == flushed) {
                tls.flush();
            } else {
                ctx.flush();
                // Before the end of the handshake, the handler keeps what it has got.
                flushed = tls == null ? flushed : Math.max(flushed, upTo);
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
