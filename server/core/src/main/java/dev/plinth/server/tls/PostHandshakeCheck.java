package dev.plinth.server.tls;

import static java.util.stream.Collectors.joining;

import dev.plinth.server.handshake.EngineFallbacks;
import dev.plinth.server.handshake.HandshakeErrors;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogRateLimiter;
import dev.plinth.server.pem.PemKeys;
import dev.plinth.server.x509.CertificateNames;
import dev.plinth.server.x509.RefusedCertificate;
import dev.plinth.server.x509.RevocationList;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.ssl.NotSslRecordException;
import io.netty.handler.ssl.SniCompletionEvent;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.handler.ssl.SslHandshakeTimeoutException;
import io.netty.util.AttributeKey;
import io.netty.util.ReferenceCountUtil;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.ArrayDeque;
import java.util.concurrent.Executor;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/**
 * Checks a client after its TLS handshake. This handler comes after the TLS handler. Even if the
 * client has resumed a session, the handler checks that the certificate is not revoked and, if
 * required, matches the client's address. Later handlers see nothing before that, not even the
 * event of the handshake. The handler logs the reason for a rejection, and removes itself from the
 * pipeline once it has accepted the client.
 */
final class PostHandshakeCheck extends ChannelInboundHandlerAdapter {
    /**
     * The checks for accepted connections.
     *
     * @param endpoint type of listener, such as {@code client} or {@code peer}, for the log
     * @param revoked the certificate revocation list; null if there is none
     * @param requiresAddressMatch whether a certificate's names must match the remote address
     * @param fallbacks is told the outcome of each handshake, to remember the hosts that need the
     *     JDK's TLS engine instead of BoringSSL
     * @param lookups runs DNS lookups
     * @param warningLimiter limits the rate of log lines about rejections
     * @param counts is told how each handshake has ended
     */
    record Rules(
            String endpoint,
            @Nullable RevocationList revoked,
            boolean requiresAddressMatch,
            EngineFallbacks fallbacks,
            Executor lookups,
            LogRateLimiter warningLimiter,
            HandshakeCounts counts,
            Log log) {}

    static final AttributeKey<RemoteIdentity> IDENTITY =
            AttributeKey.valueOf(PostHandshakeCheck.class, "identity");

    private final Rules rules;

    /** Data that arrived before the client was accepted. */
    private final ArrayDeque<Object> bufferedData = new ArrayDeque<>();

    private boolean isAccepted;
    private boolean isRejected;

    /**
     * Whether the handshake has failed with BoringSSL, so that the client's next connection gets
     * the JDK's engine.
     */
    private boolean getsJdkEngineNextTime;

    PostHandshakeCheck(Rules rules) {
        this.rules = rules;
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
        if (event instanceof SslHandshakeCompletionEvent handshake) {
            if (handshake.isSuccess()) {
                rules.fallbacks().recordSuccess(host(ctx.channel()), engine(ctx.channel()));
                check(ctx, handshake);
            } else {
                // A malformed first message may fail before an engine is chosen.
                SslHandler tls = ctx.pipeline().get(SslHandler.class);
                getsJdkEngineNextTime =
                        tls != null
                                && rules.fallbacks()
                                        .recordFailure(
                                                host(ctx.channel()),
                                                tls.engine(),
                                                handshake.cause());
                reject(ctx, handshake.cause());
                ctx.fireUserEventTriggered(event);
            }
        } else if (!(event instanceof SniCompletionEvent)) {
            ctx.fireUserEventTriggered(event);
        }
    }

    private void check(ChannelHandlerContext ctx, SslHandshakeCompletionEvent handshake) {
        SSLSession session = session(ctx.channel());
        Certificate[] chain = chain(session);
        try {
            RevocationList revoked = rules.revoked();
            if (revoked != null) {
                revoked.check(chain);
            }
            X509Certificate leaf =
                    chain.length == 0 ? null : PemKeys.certificate(chain[0].getEncoded());
            CertificateNames names = leaf == null ? null : CertificateNames.of(leaf);
            ctx.channel()
                    .attr(IDENTITY)
                    .set(
                            new RemoteIdentity(
                                    session,
                                    names == null ? "" : names.commonName(),
                                    ServerNameSniffer.serverNameOf(ctx.channel())));
            if (leaf != null
                    && names != null
                    && rules.requiresAddressMatch()
                    && ctx.channel().remoteAddress() instanceof InetSocketAddress remote) {
                // Stop reading until the DNS lookups have decided whether to accept the client.
                ctx.channel().config().setAutoRead(false);
                rules.lookups()
                        .execute(() ->
                                acceptIfAddressMatches(
                                        ctx, handshake, leaf, names, remote.getAddress()));
            } else {
                accept(ctx, handshake);
            }
        } catch (CertificateException e) {
            reject(ctx, e);
        }
    }

    /**
     * Accepts the client if its certificate matches its address, and rejects it otherwise. It waits
     * for DNS servers, so it must not run on the event loop.
     */
    private void acceptIfAddressMatches(
            ChannelHandlerContext ctx,
            SslHandshakeCompletionEvent handshake,
            X509Certificate leaf,
            CertificateNames names,
            InetAddress remote) {
        boolean fits =
                new AddressMatch(names.hosts(), names.addresses())
                        .matches(remote, ReverseDns.SYSTEM);
        ctx.executor()
                .execute(() -> {
                    if (!ctx.channel().isActive()) {
                        return;
                    }
                    if (fits) {
                        ctx.channel().config().setAutoRead(true);
                        accept(ctx, handshake);
                    } else {
                        reject(ctx, new RefusedCertificate(mismatchMessage(names, remote), leaf));
                    }
                });
    }

    private static String mismatchMessage(CertificateNames names, InetAddress remote) {
        String addresses =
                names.addresses().stream().map(InetAddress::getHostAddress).collect(joining(", "));
        return names.hosts().isEmpty()
                ? "x509: certificate is valid for %s, not %s"
                        .formatted(addresses, remote.getHostAddress())
                : "tls: \"%s\" does not match any of DNSNames %s or IP addresses [%s]"
                        .formatted(remote.getHostAddress(), names.hosts(), addresses);
    }

    /**
     * Passes the handshake's event and the buffered data to the next handlers, and leaves the
     * pipeline. Those handlers get the event first, and may then decide themselves when to read.
     */
    private void accept(ChannelHandlerContext ctx, SslHandshakeCompletionEvent handshake) {
        isAccepted = true;
        rules.counts().recordAccepted(ctx.channel());
        ctx.fireUserEventTriggered(handshake);
        boolean hasBufferedData = !bufferedData.isEmpty();
        while (!bufferedData.isEmpty()) {
            ctx.fireChannelRead(bufferedData.remove());
        }
        if (hasBufferedData) {
            ctx.fireChannelReadComplete();
        }
        if (!ctx.isRemoved()) {
            ctx.pipeline().remove(this);
        }
    }

    private void reject(ChannelHandlerContext ctx, Throwable cause) {
        isRejected = true;
        dropBufferedData();
        if (!isEndOfInput(cause) && !isWithoutTls(cause)) {
            rules.counts().recordFailure(HandshakeErrors.ofHandshake(cause), getsJdkEngineNextTime);
        }
        if (isEndOfInput(cause)) {
            rules.log()
                    .debug(
                            "rejected connection on " + rules.endpoint() + " endpoint",
                            "remote-addr",
                            address(ctx.channel()),
                            "error",
                            "EOF");
        } else if (rules.warningLimiter().tryAcquire()) {
            rules.log()
                    .warn(
                            "rejected connection on " + rules.endpoint() + " endpoint",
                            "remote-addr",
                            address(ctx.channel()),
                            "server-name",
                            ServerNameSniffer.serverNameOf(ctx.channel()),
                            "error",
                            HandshakeErrors.ofHandshake(cause)
                                    + (getsJdkEngineNextTime
                                            ? "; its next connection gets the JDK's TLS engine, which takes more kinds of certificate"
                                            : ""));
        }
        var _ = ctx.close();
    }

    /** Whether the client has merely disconnected, as health checks of load balancers do. */
    private static boolean isEndOfInput(Throwable cause) {
        return cause instanceof IOException && !(cause instanceof SSLException);
    }

    /**
     * Whether the client speaks another protocol or is silent. Such a failure says nothing about
     * the settings for TLS.
     */
    private static boolean isWithoutTls(Throwable cause) {
        return cause instanceof NotSslRecordException
                || cause instanceof SslHandshakeTimeoutException;
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
        if (isAccepted) {
            ctx.fireChannelRead(message);
        } else if (isRejected) {
            ReferenceCountUtil.release(message);
        } else {
            bufferedData.add(message);
        }
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext ctx) {
        if (isAccepted) {
            ctx.fireChannelReadComplete();
        }
    }

    /**
     * A failed handshake is reported through its event, so an exception before the client is
     * accepted only closes the connection.
     */
    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        if (isAccepted) {
            ctx.fireExceptionCaught(cause);
        } else {
            var _ = ctx.close();
        }
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext ctx) {
        dropBufferedData();
    }

    private void dropBufferedData() {
        bufferedData.forEach(ReferenceCountUtil::release);
        bufferedData.clear();
    }

    private static String address(Channel channel) {
        return channel.remoteAddress() instanceof InetSocketAddress remote
                ? remote.getAddress().getHostAddress() + ":" + remote.getPort()
                : String.valueOf(channel.remoteAddress());
    }

    /** The remote address without its port. Empty for the clients of a Unix socket. */
    static String host(Channel channel) {
        return channel.remoteAddress() instanceof InetSocketAddress remote
                ? remote.getAddress().getHostAddress()
                : "";
    }

    private static SSLEngine engine(Channel channel) {
        return channel.pipeline().get(SslHandler.class).engine();
    }

    private static SSLSession session(Channel channel) {
        return engine(channel).getSession();
    }

    private static Certificate[] chain(SSLSession session) {
        try {
            return session.getPeerCertificates();
        } catch (SSLPeerUnverifiedException _) {
            return new Certificate[0];
        }
    }
}
