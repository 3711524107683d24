package dev.plinth.server.tls;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.config.TlsSettings;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.server.testing.CapturedLog;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestAuthority;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import java.io.ByteArrayOutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PostHandshakeCheckTest {
    @TempDir Path dir;

    /** Reads only when it has room, like the handler of HTTP requests. */
    private static final class ReadsByItself extends ChannelInboundHandlerAdapter {
        private boolean isStarted;

        @Override
        public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
            if (event instanceof SslHandshakeCompletionEvent) {
                isStarted = true;
                ctx.channel().config().setAutoRead(false);
            }
        }
    }

    private static final class IgnoresExceptions extends ChannelInboundHandlerAdapter {
        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {}
    }

    /** A connection from an address that the client's certificate contains. */
    private static final class FromLoopback extends EmbeddedChannel {
        @Override
        protected SocketAddress remoteAddress0() {
            return new InetSocketAddress(InetAddress.getLoopbackAddress(), 1);
        }
    }

    @Test
    void checkOfTheAddressLeavesReadingToTheNextHandler() throws Exception {
        TlsSettings settings = settings("127.0.0.1");
        List<Runnable> lookups = new ArrayList<>();
        EmbeddedChannel server = new FromLoopback();
        EmbeddedChannel client = new EmbeddedChannel();
        ServerTls.open(
                        settings,
                        "peer",
                        List.of(),
                        lookups::add,
                        InstantSource.system(),
                        QuietLog.create())
                .addTlsHandlers(server);
        ClientTls.open(settings, InstantSource.system(), QuietLog.create())
                .secure(client, "127.0.0.1", 1);
        ReadsByItself next = new ReadsByItself();
        server.pipeline().addLast(next);
        while (lookups.isEmpty()) {
            pass(client, server);
            pass(server, client);
        }
        lookups.forEach(Runnable::run);
        server.runPendingTasks();
        assertThat(next.isStarted).isTrue();
        assertThat(server.config().isAutoRead()).isFalse();
        client.finishAndReleaseAll();
        server.finishAndReleaseAll();
    }

    @Test
    void certificateWithOtherAddressesGetsTheErrorOfEtcd() throws Exception {
        TlsSettings settings = settings("127.0.0.2");
        CapturedLog log = new CapturedLog();
        EmbeddedChannel server = new FromLoopback();
        EmbeddedChannel client = new EmbeddedChannel();
        ServerTls.open(
                        settings,
                        "peer",
                        List.of(),
                        Runnable::run,
                        InstantSource.system(),
                        log.log())
                .addTlsHandlers(server);
        ClientTls.open(settings, InstantSource.system(), QuietLog.create())
                .secure(client, "127.0.0.2", 1);
        for (int i = 0; i < 10 && server.isOpen(); i++) {
            pass(server, client);
            pass(client, server);
            server.runPendingTasks();
        }
        assertThat(log.text()).contains("x509: certificate is valid for 127.0.0.2, not 127.0.0.1");
        client.finishAndReleaseAll();
        server.finishAndReleaseAll();
    }

    @Test
    void portScannerCausesOneLinePerSecondAfterTheFirstHundred() throws Exception {
        AtomicReference<Instant> now = new AtomicReference<>(Instant.now());
        ByteArrayOutputStream lines = new ByteArrayOutputStream();
        var format = new LogSink.Settings(LogLevel.WARN, LogSink.Format.JSON, List.of(lines));
        Log log = new Log(new LogSink(now::get, ZoneOffset.UTC, format), "");
        ServerTls tls =
                ServerTls.open(
                        settings("127.0.0.1"), "peer", List.of(), Runnable::run, now::get, log);
        for (int second = 0; second < 4; second++) {
            for (int i = 0; i < 60; i++) {
                EmbeddedChannel server = new FromLoopback();
                tls.addTlsHandlers(server);
                server.writeInbound(Unpooled.copiedBuffer("GET / HTTP/1.1\r\n\r\n", UTF_8));
                assertThat(server.isOpen()).isFalse();
                server.finishAndReleaseAll();
            }
            now.set(now.get().plusSeconds(1));
        }
        assertThat(lines.toString(UTF_8).lines().filter(line -> line.contains("rejected conn")))
                .hasSize(103);
        assertThat(tls.handshakes()).isEqualTo(HandshakeCounts.Snapshot.NONE);
    }

    @Test
    void clientThatRejectsTheServersCertificateCountsFromItsFirstAttempt() throws Exception {
        TlsSettings settings = settings("127.0.0.1");
        InstantSource clock = InstantSource.system();
        ServerTls tls =
                ServerTls.open(
                        settings, "peer", List.of(), Runnable::run, clock, QuietLog.create());
        for (boolean isFirst : List.of(true, false)) {
            EmbeddedChannel server = new FromLoopback();
            EmbeddedChannel client = new EmbeddedChannel();
            tls.addTlsHandlers(server);
            // The client trusts only the JDK's authorities.
            SSLEngine engine = SSLContext.getDefault().createSSLEngine();
            engine.setUseClientMode(true);
            client.pipeline().addLast(new IgnoresExceptions());
            client.pipeline().addFirst(new SslHandler(engine));
            for (int i = 0; i < 10 && server.isOpen(); i++) {
                pass(server, client);
                pass(client, server);
            }
            assertThat(tls.handshakes().lastFailure())
                    .isNotNull()
                    .extracting(HandshakeCounts.Failure::isTentative)
                    .isEqualTo(isFirst);
            client.finishAndReleaseAll();
            server.finishAndReleaseAll();
        }
    }

    private static void pass(EmbeddedChannel from, EmbeddedChannel to) {
        from.runPendingTasks();
        for (ByteBuf sent = from.readOutbound(); sent != null; sent = from.readOutbound()) {
            if (to.isOpen()) {
                to.writeInbound(sent);
            } else {
                sent.release();
            }
        }
    }

    private TlsSettings settings(String address) {
        TestAuthority authority = new TestAuthority(dir, "authority");
        TestAuthority.Identity member = authority.issue("member", "member", address);
        return new TlsSettings(
                member.certificate(),
                member.key(),
                null,
                null,
                authority.certificate(),
                null,
                true,
                List.of(),
                List.of(),
                true,
                true,
                false,
                1,
                "",
                "",
                List.of());
    }
}
