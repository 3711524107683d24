package dev.plinth.server.handshake;

import dev.plinth.server.x509.Identity;
import dev.plinth.server.x509.Purpose;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.ssl.ApplicationProtocolConfig;
import io.netty.handler.ssl.ApplicationProtocolConfig.Protocol;
import io.netty.handler.ssl.ApplicationProtocolConfig.SelectedListenerFailureBehavior;
import io.netty.handler.ssl.ApplicationProtocolConfig.SelectorFailureBehavior;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.OpenSslContextOption;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslProvider;
import io.netty.handler.ssl.SupportedCipherSuiteFilter;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import io.netty.util.ReferenceCountUtil;
import java.util.List;
import java.util.Objects;
import javax.net.ssl.SSLException;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;

/**
 * Builds Netty's {@link SslContext}s for either TLS engine, and tests a certificate with a
 * handshake in memory.
 */
final class SslContexts {
    /**
     * How long a client may resume a TLS session. It is short, because gRPC does not check a
     * resumed session's certificate again.
     */
    private static final int CLIENT_SESSION_SECONDS = 60;

    /**
     * How often {@link #testHandshake} exchanges messages. A handshake needs two round trips at
     * most, so this is enough.
     */
    private static final int TEST_HANDSHAKE_ROUNDS = 4;

    private SslContexts() {}

    /**
     * Makes a context for a server or a client, as {@code role} says. A server needs an identity.
     *
     * @param verifier null for a client that accepts any server, or a server that asks for no
     *     certificate
     */
    static SslContext make(
            TlsEngine engine,
            Purpose role,
            @Nullable Identity identity,
            @Nullable TrustManager verifier,
            TlsProfile.Offer offer)
            throws SSLException {
        SslContextBuilder builder;
        if (role == Purpose.SERVER) {
            builder =
                    SslContextBuilder.forServer(
                                    new FixedKeyManager(Objects.requireNonNull(identity)))
                            .clientAuth(verifier == null ? ClientAuth.NONE : ClientAuth.REQUIRE);
        } else {
            // The empty algorithm turns off Netty's check of the host name. The verifier checks it.
            builder =
                    SslContextBuilder.forClient()
                            .endpointIdentificationAlgorithm("")
                            .sessionTimeout(CLIENT_SESSION_SECONDS);
            if (identity != null) {
                builder.keyManager(new FixedKeyManager(identity));
            }
        }
        // Without a trust manager, even a server that needs none would load the system's CAs.
        builder.trustManager(verifier == null ? trustingAll() : verifier)
                .sslProvider(engine == TlsEngine.JDK ? SslProvider.JDK : SslProvider.OPENSSL)
                .protocols(
                        offer.versions().isEmpty()
                                ? List.of("TLSv1.2", "TLSv1.3")
                                : offer.versions())
                .ciphers(
                        offer.suites().isEmpty() ? null : offer.suites(),
                        SupportedCipherSuiteFilter.INSTANCE);
        if (engine == TlsEngine.BORINGSSL) {
            builder.option(
                    OpenSslContextOption.MAX_CERTIFICATE_LIST_BYTES, JdkSettings.CHAIN_BYTES_MAX);
        } else {
            JdkSettings.keepBouncyCastleUnloaded();
        }
        if (!offer.protocols().isEmpty()) {
            builder.applicationProtocolConfig(
                    new ApplicationProtocolConfig(
                            Protocol.ALPN,
                            SelectorFailureBehavior.NO_ADVERTISE,
                            SelectedListenerFailureBehavior.ACCEPT,
                            offer.protocols()));
        }
        return builder.build();
    }

    private static TrustManager trustingAll() {
        return InsecureTrustManagerFactory.INSTANCE.getTrustManagers()[0];
    }

    /**
     * Runs a handshake in memory, in which both sides show the certificate.
     *
     * @throws SSLException if the handshake fails
     */
    static void testHandshake(TlsEngine engine, Identity identity, TlsProfile.Offer offer)
            throws SSLException {
        SslContext listening = make(engine, Purpose.SERVER, identity, trustingAll(), offer);
        SslContext dialing = make(engine, Purpose.CLIENT, identity, /* verifier= */ null, offer);
        List<SslHandler> sides =
                List.of(
                        listening.newHandler(ByteBufAllocator.DEFAULT),
                        dialing.newHandler(ByteBufAllocator.DEFAULT));
        EmbeddedChannel server = new EmbeddedChannel(sides.getFirst(), new IgnoreExceptions());
        EmbeddedChannel client = new EmbeddedChannel(sides.getLast(), new IgnoreExceptions());
        for (int round = 0; round < TEST_HANDSHAKE_ROUNDS; round++) {
            deliver(client, server);
            deliver(server, client);
        }
        // Closing also ends a handshake that is stuck.
        var _ = server.finishAndReleaseAll();
        var _ = client.finishAndReleaseAll();
        ReferenceCountUtil.release(listening);
        ReferenceCountUtil.release(dialing);
        for (SslHandler side : sides) {
            if (!side.handshakeFuture().isSuccess()) {
                throw new SSLException("no handshake", side.handshakeFuture().cause());
            }
        }
    }

    /** Delivers everything that one side has sent to the other side. */
    private static void deliver(EmbeddedChannel from, EmbeddedChannel to) {
        for (Object sent = from.readOutbound(); sent != null; sent = from.readOutbound()) {
            if (to.isOpen()) {
                var _ = to.writeInbound(sent);
            } else {
                ReferenceCountUtil.release(sent);
            }
        }
    }

    /** Ignores exceptions, because the handshake's futures report the failure. */
    private static final class IgnoreExceptions extends ChannelInboundHandlerAdapter {
        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {}
    }
}
