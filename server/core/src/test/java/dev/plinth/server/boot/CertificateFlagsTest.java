package dev.plinth.server.boot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.config.TlsSettings;
import dev.plinth.server.pem.PemKeys;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.server.tls.ListenerSecurity;
import dev.plinth.server.tls.PeerSecurity;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslHandler;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests flags for the certificates that a member generates, presents and requires. */
class CertificateFlagsTest {
    @TempDir Path dir;

    @Test
    void selfSignedCertValidityCountsYears() throws Exception {
        Instant now = Instant.parse("2026-01-02T03:04:05Z");
        var _ =
                ListenerSecurity.open(
                        WholeMember.config(
                                List.of(
                                        "--data-dir=" + dir,
                                        "--listen-client-urls=https://127.0.0.1:1",
                                        "--advertise-client-urls=https://127.0.0.1:1",
                                        "--auto-tls",
                                        "--self-signed-cert-validity=3")),
                        InstantSource.fixed(now),
                        new Random(1),
                        Runnable::run,
                        QuietLog.create());
        X509Certificate made =
                PemKeys.certificates(Files.readAllBytes(dir.resolve("fixtures/client/cert.pem")))
                        .getFirst();
        assertThat(Duration.between(now, made.getNotAfter().toInstant()).toDays())
                .isBetween(3 * 365L - 1, 3 * 366L);
    }

    /** A member may use separate certificates as a server and as a client. */
    @Test
    void peerClientCertFileIsUsedForOutgoingConnections() throws Exception {
        TestAuthority authority = new TestAuthority(dir, "one");
        TestAuthority.Identity listening = authority.issue("listening", "a", "127.0.0.1");
        TestAuthority.Identity calling = authority.issue("calling", "b", "127.0.0.1");
        PeerSecurity security =
                PeerSecurity.open(
                        WholeMember.config(
                                List.of(
                                        "--data-dir=" + dir,
                                        "--peer-cert-file=" + listening.certificate(),
                                        "--peer-key-file=" + listening.key(),
                                        "--peer-client-cert-file=" + calling.certificate(),
                                        "--peer-client-key-file=" + calling.key(),
                                        "--peer-trusted-ca-file=" + authority.certificate())),
                        InstantSource.system(),
                        new Random(1),
                        Runnable::run,
                        QuietLog.create());
        SslContext demanding =
                SslContextBuilder.forServer(
                                listening.certificate().toFile(), listening.key().toFile())
                        .trustManager(authority.certificate().toFile())
                        .clientAuth(ClientAuth.REQUIRE)
                        .build();
        SslHandler peer = demanding.newHandler(ByteBufAllocator.DEFAULT);
        EmbeddedChannel there = new EmbeddedChannel(peer);
        EmbeddedChannel here = new EmbeddedChannel();
        Objects.requireNonNull(security.dialing()).secure(here, "127.0.0.1", 1);
        while (!peer.handshakeFuture().isDone()) {
            here.runPendingTasks();
            there.runPendingTasks();
            for (ByteBuf sent = here.readOutbound(); sent != null; sent = here.readOutbound()) {
                there.writeInbound(sent);
            }
            for (ByteBuf sent = there.readOutbound(); sent != null; sent = there.readOutbound()) {
                here.writeInbound(sent);
            }
        }
        X509Certificate shown =
                (X509Certificate) peer.engine().getSession().getPeerCertificates()[0];
        assertThat(shown.getSerialNumber()).isEqualTo(calling.serial());
        here.finishAndReleaseAll();
        there.finishAndReleaseAll();
    }

    @Test
    void givenCertificatesSwitchAutoTlsOff() {
        TlsSettings peers =
                peers("--peer-auto-tls", "--peer-cert-file=a.pem", "--peer-key-file=b.pem");
        assertThat(peers.isAutoTls()).isFalse();
        assertThat(peers("--peer-auto-tls").isAutoTls()).isTrue();
    }

    /** No member could connect to another one, because no CA has signed their certificates. */
    @Test
    void peersWithGeneratedCertificatesRequireNoSignedOnes() {
        TlsSettings peers =
                peers(
                        "--peer-auto-tls",
                        "--peer-client-cert-auth",
                        "--peer-trusted-ca-file=ca.pem");
        assertThat(peers.demandsCertificate()).isFalse();
        assertThat(peers.caFile()).isNull();
    }

    private static TlsSettings peers(String... flags) {
        return WholeMember.config(List.of(flags)).peers().tls();
    }

    @Test
    void peerSkipClientSanVerificationSkipsAddresses() {
        assertThat(WholeMember.config(List.of()).peers().tls().checksAddress()).isTrue();
        assertThat(
                        WholeMember.config(List.of("--peer-skip-client-san-verification"))
                                .peers()
                                .tls()
                                .checksAddress())
                .isFalse();
    }
}
