package dev.plinth.server.handshake;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslHandler;
import java.nio.charset.StandardCharsets;
import java.util.List;
import javax.net.ssl.SSLException;

/**
 * Chooses the TLS engine for an accepted connection whose client must show a certificate, and then
 * replaces itself with the TLS handler. BoringSSL may refuse a good certificate, and only the next
 * connection then gets the JDK's engine. gRPC clients and members connect again by themselves, but
 * curl and browsers do not, so they get the JDK's engine at once. The ALPN protocols in the
 * ClientHello tell these clients apart. The caller must limit the time of the handshake.
 */
public final class TlsEngineSelector extends ByteToMessageDecoder {
    // A TLS record's header has its type in the first byte, and its length in the last two.
    private static final int HEADER_BYTES = 5;
    private static final int LENGTH_AT = 3;
    private static final byte HANDSHAKE = 22;

    /** The bytes, in octal, of an ALPN extension (type 16) whose only protocol is {@code h2}. */
    private static final String ONLY_HTTP2 = "\0\20\0\5\0\3\2h2";

    private final ReloadingTlsContext tlsContexts;
    private final boolean isForPeers;
    private final String host;

    /**
     * Creates the handler for one accepted connection.
     *
     * @param tlsContexts provides the listener's TLS contexts
     * @param isForPeers whether the listener is for other members instead of clients
     * @param host the client's host, under which {@link EngineFallbacks} remembers its failures
     */
    public TlsEngineSelector(ReloadingTlsContext tlsContexts, boolean isForPeers, String host) {
        this.host = host;
        this.tlsContexts = tlsContexts;
        this.isForPeers = isForPeers;
    }

    @Override
    protected void decode(ChannelHandlerContext ctx, ByteBuf in, List<Object> out)
            throws SSLException {
        int start = in.readerIndex();
        // Wait for the whole first record, which has the ClientHello.
        if (in.readableBytes() < HEADER_BYTES
                || (in.getByte(start) == HANDSHAKE
                        && in.readableBytes()
                                < HEADER_BYTES + in.getUnsignedShort(start + LENGTH_AT))) {
            return;
        }
        // curl and browsers offer http/1.1. gRPC clients offer only h2, or also grpc-exp.
        boolean clientReconnects =
                isForPeers
                        ? !contains(in, "http/1.1")
                        : contains(in, ONLY_HTTP2) || contains(in, "grpc-exp");
        SslContext context =
                clientReconnects ? tlsContexts.context(host) : tlsContexts.jdkContext();
        SslHandler handler = context.newHandler(ctx.alloc());
        handler.setHandshakeTimeoutMillis(0);
        ctx.pipeline().replace(this, /* newName= */ null, handler);
    }

    private static boolean contains(ByteBuf record, String text) {
        ByteBuf wanted = Unpooled.wrappedBuffer(text.getBytes(StandardCharsets.ISO_8859_1));
        return ByteBufUtil.indexOf(wanted, record) >= 0;
    }
}
