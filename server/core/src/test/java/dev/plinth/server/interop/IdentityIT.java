package dev.plinth.server.interop;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.handshake.HandshakeErrors;
import dev.plinth.server.handshake.ReloadingTlsContext;
import dev.plinth.server.handshake.TlsProfile;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.server.testing.TestCertificate;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import io.netty.handler.ssl.JdkSslContext;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/** Tests what clients and peers learn about their certificates. */
@Timeout(600)
class IdentityIT {
    private static final List<String> PLINTH = List.of(Launcher.program().toString(), "server");

    @TempDir Path dir;
    private TestAuthority authority;
    private int clientPort;
    private int peerPort;
    private int connections;
    private int issued;

    @BeforeEach
    void createAuthority() {
        authority = new TestAuthority(dir, "ours");
    }

    private ServerProcess start(List<String> program) {
        TestAuthority.Identity own = issue("member", _ -> {});
        clientPort = LoopbackPorts.free();
        peerPort = LoopbackPorts.free();
        List<String> flags =
                new ArrayList<>(
                        List.of(
                                "--name=m" + clientPort,
                                "--bcrypt-cost=4",
                                "--listen-client-urls=https://127.0.0.1:" + clientPort,
                                "--advertise-client-urls=https://127.0.0.1:" + clientPort,
                                "--listen-peer-urls=https://127.0.0.1:" + peerPort,
                                "--initial-advertise-peer-urls=https://127.0.0.1:" + peerPort,
                                "--peer-cert-allowed-cn=member"));
        for (String side : List.of("--", "--peer-")) {
            flags.add(side + "cert-file=" + own.certificate());
            flags.add(side + "key-file=" + own.key());
            flags.add(side + "trusted-ca-file=" + authority.certificate());
            flags.add(side + "client-cert-auth");
        }
        return ServerProcess.in(dir, program, clientPort, flags).awaitReady();
    }

    private TestAuthority.Identity issue(String name, Consumer<TestCertificate> change) {
        return authority.issue(
                "leaf" + ++issued, name, leaf -> change.accept(leaf.names("127.0.0.1")));
    }

    @Test
    void aRefusedCertificateGetsTheAlertOfGo() throws Exception {
        checkAlerts(PLINTH);
    }

    @Test
    @EnabledIfSystemProperty(named = Peers.WITH_37, matches = "true")
    void etcd37SendsTheSameAlerts() throws Exception {
        checkAlerts(List.of(Peers.etcd37().toString()));
    }

    private void checkAlerts(List<String> program) throws Exception {
        try (ServerProcess _ = start(program)) {
            for (String version : List.of("TLSv1.2", "TLSv1.3")) {
                for (int port : new int[] {clientPort, peerPort}) {
                    TestAuthority.Identity stranger =
                            new TestAuthority(Files.createTempDirectory(dir, "other"), "theirs")
                                    .issue("stranger", "member", "127.0.0.1");
                    assertThat(
                                    List.of(
                                            alert(port, version, stranger),
                                            alert(
                                                    port,
                                                    version,
                                                    issue("member", leaf -> leaf.days(-9, -1))),
                                            alert(
                                                    port,
                                                    version,
                                                    issue("member", leaf -> leaf.days(1, 9))),
                                            alert(
                                                    port,
                                                    version,
                                                    issue(
                                                            "member",
                                                            leaf ->
                                                                    leaf.purposes(
                                                                            KeyPurposeId
                                                                                    .id_kp_serverAuth))),
                                            alert(port, version, null)))
                            .as("%s %s", program, version)
                            .containsExactly(
                                    "unknown certificate authority",
                                    "expired certificate",
                                    "expired certificate",
                                    "bad certificate",
                                    version.endsWith("3")
                                            ? "certificate required"
                                            : "handshake failure");
                }
                assertThat(alert(peerPort, version, issue("other", _ -> {})))
                        .isEqualTo("bad certificate");
            }
        }
    }

    /** Each connection comes from an address of its own, so that Plinth chooses the engine anew. */
    private String alert(int port, String version, TestAuthority.@Nullable Identity own)
            throws Exception {
        TlsProfile profile =
                TlsProfile.ofClient(
                        own == null ? null : own.certificate(),
                        own == null ? null : own.key(),
                        null,
                        true,
                        TlsProfile.Offer.DEFAULT);
        var context =
                (JdkSslContext)
                        new ReloadingTlsContext(profile, InstantSource.system(), (_, _) -> {})
                                .jdkContext();
        connections++;
        InetAddress source = InetAddress.ofLiteral("127.0.1." + connections);
        try (Socket plain =
                        new Socket(InetAddress.ofLiteral("127.0.0.1"), port, source, 0) {
                            // A write may fail after the refusal, and hide the alert.
                            @Override
                            public OutputStream getOutputStream() throws IOException {
                                return new FilterOutputStream(super.getOutputStream()) {
                                    @Override
                                    public void write(byte[] bytes, int from, int length) {
                                        try {
                                            out.write(bytes, from, length);
                                        } catch (IOException _) {
                                            // The alert is waiting to be read.
                                        }
                                    }
                                };
                            }
                        };
                SSLSocket socket =
                        (SSLSocket)
                                context.context()
                                        .getSocketFactory()
                                        .createSocket(plain, "127.0.0.1", port, true)) {
            SSLParameters parameters = socket.getSSLParameters();
            parameters.setProtocols(new String[] {version});
            // Browsers get the JDK's engine, which has one alert for all refusals.
            parameters.setApplicationProtocols(
                    port == clientPort ? new String[] {"h2"} : new String[0]);
            socket.setSSLParameters(parameters);
            socket.setSoTimeout(60_000);
            return "read " + socket.getInputStream().read();
        } catch (IOException e) {
            return HandshakeErrors.ofHandshake(e).replace("remote error: tls: ", "");
        }
    }

    /** Health checks count "permission denied" as healthy. */
    @Test
    void aCertificateWithoutACommonNameIsAUserWithoutRights() {
        checkNamelessUser(PLINTH);
    }

    @Test
    @EnabledIfSystemProperty(named = Peers.WITH_37, matches = "true")
    void etcd37TreatsACertificateWithoutACommonNameTheSameWay() {
        checkNamelessUser(List.of(Peers.etcd37().toString()));
    }

    private void checkNamelessUser(List<String> program) {
        TestAuthority.Identity nameless = issue("", _ -> {});
        try (ServerProcess _ = start(program)) {
            ctl(nameless, "user add root:example").succeeded();
            ctl(nameless, "auth enable").succeeded();
            for (String command : List.of("get k", "put k v", "del k", "lock k")) {
                assertThat(ctl(nameless, command).stderr())
                        .as("%s %s", program, command)
                        .endsWith("permission denied\n");
            }
            assertThat(ctl(nameless, "user list").stderr()).endsWith("user name is empty\n");
            ctl(nameless, "member list").succeeded();
            ctl(nameless, "lease grant 60").succeeded();
            ctl(nameless, "--user=root:example put k v").succeeded();
        }
    }

    private CommandRun ctl(TestAuthority.Identity own, String words) {
        return CommandRun.of(
                Stream.concat(
                                Stream.of(
                                        Peers.etcdctl().toString(),
                                        "--endpoints=https://127.0.0.1:" + clientPort,
                                        "--cacert=" + authority.certificate(),
                                        "--cert=" + own.certificate(),
                                        "--key=" + own.key(),
                                        "--dial-timeout=30s",
                                        "--command-timeout=30s"),
                                Stream.of(words.split(" ")))
                        .toArray(String[]::new));
    }
}
