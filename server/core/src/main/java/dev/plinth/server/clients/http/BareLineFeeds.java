package dev.plinth.server.clients.http;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.util.AttributeKey;

/**
 * Lets the lines of a connection's first HTTP request end with LF alone, as those of probes from a
 * shell do. It comes before the decoder, adds the missing CRs, and removes itself from the pipeline
 * after the headers.
 *
 * <p>A proxy in front may read such lines differently, and mistake a second request for a part of
 * the first. So if {@link #wereUsed} is true, the server must close the connection after its
 * response. The lines of a chunked body and of later requests still need CR LF. Belongs to the
 * event loop.
 */
final class BareLineFeeds extends ChannelInboundHandlerAdapter {
    private static final AttributeKey<Boolean> USED =
            AttributeKey.valueOf(BareLineFeeds.class, "used");

    private boolean isAfterCr;
    private boolean hasLineText;
    private boolean hasRequestBegun;

    /**
     * Whether a line of the connection's first request has ended with LF alone. No further request
     * may follow then.
     */
    static boolean wereUsed(Channel connection) {
        return connection.hasAttr(USED);
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
        if (!(message instanceof ByteBuf bytes)) {
            ctx.fireChannelRead(message);
            return;
        }
        ByteBuf copyWithCr = null;
        boolean haveHeadersEnded = false;
        for (int at = bytes.readerIndex(); at < bytes.writerIndex() && !haveHeadersEnded; at++) {
            byte next = bytes.getByte(at);
            if (next == '\n') {
                if (!isAfterCr) {
                    ctx.channel().attr(USED).set(true);
                    copyWithCr = copyWithCr == null ? ctx.alloc().buffer() : copyWithCr;
                    // Move the bytes before this LF to the copy, which advances the reader index.
                    copyWithCr.writeBytes(bytes, at - bytes.readerIndex()).writeByte('\r');
                }
                // An empty line ends the headers, unless it comes before the request.
                haveHeadersEnded = hasRequestBegun && !hasLineText;
                hasLineText = false;
            } else if (next != '\r') {
                hasLineText = true;
                hasRequestBegun = true;
            }
            isAfterCr = next == '\r';
        }
        if (copyWithCr != null) {
            copyWithCr.writeBytes(bytes);
            bytes.release();
        }
        if (haveHeadersEnded) {
            ctx.pipeline().remove(this);
        }
        ctx.fireChannelRead(copyWithCr == null ? bytes : copyWithCr);
    }
}
