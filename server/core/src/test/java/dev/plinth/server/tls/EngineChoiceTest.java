package dev.plinth.server.tls;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.config.ConfigRules;
import dev.plinth.server.config.FlagParser;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.TlsSettings;
import dev.plinth.server.handshake.TlsEngine;
import dev.plinth.server.handshake.TlsProfile;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.server.testing.TestAuthority.Identity;
import dev.plinth.server.testing.TestCertificate;
import io.netty.buffer.ByteBuf;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.ssl.SslHandler;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Which engine serves a client that must show a certificate. */
class EngineChoiceTest {
    @TempDir Path dir;
    private Instant now = Instant.now();
    private TestAuthority authority;
    private Identity ordinary;
    private Identity edwards;
    private ServerTls listener;

    /** How long the server's event loop is busy before it reads each message of a handshake. */
    private long serverDelayMillis;

    @BeforeEach
    void start() throws Exception {
        authority = new TestAuthority(dir, "one");
        ordinary = authority.issue("ordinary", "a", "localhost");
        edwards =
                authority.issue(
                        "edwards", "b", leaf -> leaf.keys(TestCertificate.newKeys("Ed25519", 255)));
        listen(ordinary);
    }

    private void listen(Identity own) throws Exception {
        List<String> flags =
                List.of(
                        "--cert-file=" + own.certificate(),
                        "--key-file=" + own.key(),
                        "--trusted-ca-file=" + authority.certificate());
        TlsSettings settings =
                ConfigRules.buildConfig(new FlagParser(FlagTable.standard()).parse(flags).values())
                        .clients()
                        .tls();
        listener =
                ServerTls.open(
                        settings,
                        "client",
                        ServerTls.HTTP_PROTOCOLS,
                        Runnable::run,
                        () -> now,
                        QuietLog.create());
    }

    /** The server's engine; "refused" if the handshake fails. */
    private String connect(Identity as, String... protocols) throws Exception {
        var offer = new TlsProfile.Offer(List.of(), List.of(), List.of(protocols));
        var profile = TlsProfile.ofClient(as.certificate(), as.key(), null, true, offer);
        EmbeddedChannel server = new EmbeddedChannel();
        listener.addTlsHandlers(server);
        EmbeddedChannel client =
                new EmbeddedChannel(
                        LoggingReloadListener.open(profile, () -> now, QuietLog.create())
                                .jdkContext()
                                .newHandler(server.alloc()));
        for (int round = 0; round < 2; round++) {
            server.advanceTimeBy(serverDelayMillis, TimeUnit.MILLISECONDS);
            var _ = server.runScheduledPendingTasks();
            for (ByteBuf sent = client.readOutbound(); sent != null; sent = client.readOutbound()) {
                // In two pieces, since the choice has to wait for the whole record.
                server.pipeline().fireChannelRead(sent.readRetainedSlice(6)).fireChannelRead(sent);
            }
            for (Object sent = server.readOutbound();
                    sent != null && round == 0;
                    sent = server.readOutbound()) {
                client.writeInbound(sent);
            }
        }
        String result = "refused";
        if (RemoteIdentity.of(server) != null) {
            result = TlsEngine.of(server.pipeline().get(SslHandler.class).engine()).name();
            waitIdly(server, 2 * ServerTls.HANDSHAKE_TIMEOUT_MILLIS);
            assertThat(server.isOpen()).isTrue();
        }
        for (EmbeddedChannel side : List.of(client, server)) {
            // EmbeddedChannel.close would throw the exception of a refused handshake.
            var _ = side.pipeline().close();
            side.releaseOutbound();
        }
        return result;
    }

    @Test
    void grpcGetsBoringSslUntilACertificateDoesNotSuitIt() throws Exception {
        assertThat(connect(ordinary, "h2")).isEqualTo("BORINGSSL");
        assertThat(connect(edwards, "h2")).isEqualTo("refused");
        assertThat(connect(edwards, "h2")).isEqualTo("JDK");
        now = now.plusSeconds(3600);
        assertThat(connect(edwards, "h2")).isEqualTo("JDK");
    }

    @Test
    void suspicionEndsAndAStrangerCausesNone() throws Exception {
        assertThat(connect(edwards, "h2")).isEqualTo("refused");
        assertThat(connect(ordinary, "h2")).isEqualTo("JDK");
        now = now.plusSeconds(3600);
        assertThat(connect(new TestAuthority(dir, "two").issue("stranger", "c"), "h2"))
                .isEqualTo("refused");
        assertThat(connect(ordinary, "h2")).isEqualTo("BORINGSSL");
    }

    @Test
    void otherClientsAndUnusualMembersNeedNoSecondConnection() throws Exception {
        assertThat(connect(edwards, "h2", "http/1.1")).isEqualTo("JDK");
        listen(edwards);
        assertThat(connect(edwards, "h2")).isEqualTo("JDK");
    }

    @Test
    void silentClientIsClosed() throws Exception {
        EmbeddedChannel server = new EmbeddedChannel();
        server.freezeTime();
        listener.addTlsHandlers(server);
        waitIdly(server, ServerTls.HANDSHAKE_TIMEOUT_MILLIS - HandshakeDeadline.STEP_MILLIS);
        assertThat(server.isOpen()).isTrue();
        waitIdly(server, HandshakeDeadline.STEP_MILLIS);
        assertThat(server.isOpen()).isFalse();
    }

    @Test
    void clientIsNotChargedForTheMembersOwnDelays() throws Exception {
        serverDelayMillis = 3L * ServerTls.HANDSHAKE_TIMEOUT_MILLIS;
        assertThat(connect(ordinary, "http/1.1")).isEqualTo("JDK");
        assertThat(connect(ordinary, "h2")).isEqualTo("BORINGSSL");
    }

    private static void waitIdly(EmbeddedChannel server, int millis) {
        for (int i = 0; i < millis; i += HandshakeDeadline.STEP_MILLIS) {
            server.advanceTimeBy(HandshakeDeadline.STEP_MILLIS, TimeUnit.MILLISECONDS);
            server.runPendingTasks();
        }
    }
}
