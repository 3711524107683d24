package dev.plinth.tools.tls;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.NameServer;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * An SRV record can name any host, so a certificate for that host proves nothing. Compares with the
 * real etcd when a server that DNS has named must have a certificate for the records' domain.
 */
@Timeout(600)
class SrvDomainIT {
    private static final String DOMAIN = "cluster.test";
    private static final String HOST = "e-0.elsewhere.test";
    private static final String REFUSED = "not " + DOMAIN;

    /** The joining member has read the list of members, to which nobody has added it. */
    private static final String HAS_READ_MEMBERS = "member count is unequal";

    private static final List<String> PLINTH = List.of(Launcher.program().toString(), "server");

    @TempDir private Path dir = Path.of("");

    private final int peerPort = LoopbackPorts.free();
    private final int clientPort = LoopbackPorts.free();
    private final int ownPort = LoopbackPorts.free();
    private TestAuthority authority;
    private TestAuthority.Identity withDomain;
    private TestAuthority.Identity withoutDomain;
    private NameServer names;

    @BeforeEach
    void publishRecords() throws IOException {
        authority = new TestAuthority(dir, "authority");
        withDomain = authority.issue("with-domain", "member", HOST, DOMAIN);
        withoutDomain = authority.issue("without-domain", "member", HOST);
        names =
                NameServer.start(dir)
                        .host(HOST, "127.0.0.1")
                        .service("_etcd-client-ssl._tcp." + DOMAIN, HOST, clientPort)
                        .service("_etcd-server-ssl._tcp." + DOMAIN, HOST, peerPort)
                        .service("_etcd-server-ssl._tcp." + DOMAIN, HOST, ownPort);
    }

    @AfterEach
    void stopNameServer() throws Exception {
        // There is none if the test has skipped itself.
        if (names != null) {
            names.close();
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void newMemberWithoutACaFileNeedsTheDomain(boolean hasDomain) throws IOException {
        try (ServerProcess _ = startServer(hasDomain ? withDomain : withoutDomain)) {
            for (List<String> program : List.of(List.of(Peers.etcd().toString()), PLINTH)) {
                assertThat(runNewMember(program, withDomain).stderr())
                        .as("%s", program)
                        .contains(hasDomain ? HAS_READ_MEMBERS : REFUSED)
                        .doesNotContain(hasDomain ? REFUSED : HAS_READ_MEMBERS);
            }
        }
    }

    @Test
    void newMemberWithACaFileNeedsOnlyTheHost() throws IOException {
        try (ServerProcess _ = startServer(withoutDomain)) {
            for (List<String> program : List.of(List.of(Peers.etcd().toString()), PLINTH)) {
                assertThat(runNewMember(program, withoutDomain, caFlag()).stderr())
                        .as("%s", program)
                        .contains(HAS_READ_MEMBERS);
            }
        }
    }

    @Test
    void checkWarnsOfACertificateThatNewMembersWouldRefuse() throws IOException {
        String warning = "new members will refuse";

        assertThat(runNewMember(PLINTH, withoutDomain, "--check").succeeded().stderr())
                .contains(warning, DOMAIN);
        assertThat(runNewMember(PLINTH, withoutDomain, "--check", caFlag()).succeeded().stderr())
                .doesNotContain(warning);
        assertThat(runNewMember(PLINTH, withDomain, "--check").succeeded().stderr())
                .doesNotContain(warning);
    }

    /** etcdctl 3.5.30 sets the domain too, but gRPC replaces it by the host. */
    @Test
    void ctlWithSecureDiscoveryAndWithoutACaFileNeedsTheDomain() {
        String secure = "--insecure-discovery=false";
        try (ServerProcess _ = startServer(withoutDomain)) {
            CommandRun refused = get(secure);
            assertThat(refused.exitCode()).isNotZero();
            assertThat(refused.stderr()).contains(REFUSED);
            var _ = get(secure, "--cacert=" + authority.certificate()).succeeded();
            var _ = get().succeeded();
        }
        try (ServerProcess _ = startServer(withDomain)) {
            var _ = get(secure).succeeded();
        }
    }

    private CommandRun get(String... flags) {
        String program = Launcher.program().toString();
        return run(List.of(program, "ctl", "get", "key", "--discovery-srv=" + DOMAIN), flags);
    }

    private String caFlag() {
        return "--peer-trusted-ca-file=" + authority.certificate();
    }

    /** Starts the member that the records name. */
    private ServerProcess startServer(TestAuthority.Identity identity) {
        List<String> flags = new ArrayList<>(flags("first", peerPort, identity));
        flags.addAll(
                List.of(
                        "--data-dir=" + dir.resolve("first"),
                        "--initial-cluster=first=https://%s:%d".formatted(HOST, peerPort),
                        "--listen-client-urls=https://127.0.0.1:" + clientPort,
                        "--advertise-client-urls=https://%s:%d".formatted(HOST, clientPort),
                        "--cert-file=" + identity.certificate(),
                        "--key-file=" + identity.key()));
        List<String> command = new ArrayList<>(names.runner());
        command.add(Peers.etcd().toString());
        return ServerProcess.in(dir, command, clientPort, flags).awaitReady();
    }

    private CommandRun runNewMember(
            List<String> program, TestAuthority.Identity identity, String... more)
            throws IOException {
        String clientUrl = "http://127.0.0.1:" + LoopbackPorts.free();
        List<String> flags = new ArrayList<>(flags("second", ownPort, identity));
        flags.addAll(
                List.of(
                        "--data-dir=" + Files.createTempDirectory(dir, "second"),
                        "--discovery-srv=" + DOMAIN,
                        "--initial-cluster-state=existing",
                        "--listen-client-urls=" + clientUrl,
                        "--advertise-client-urls=" + clientUrl));
        flags.addAll(List.of(more));
        return run(program, flags.toArray(String[]::new));
    }

    private static List<String> flags(String name, int port, TestAuthority.Identity identity) {
        return List.of(
                "--name=" + name,
                "--listen-peer-urls=https://127.0.0.1:" + port,
                "--initial-advertise-peer-urls=https://%s:%d".formatted(HOST, port),
                "--peer-cert-file=" + identity.certificate(),
                "--peer-key-file=" + identity.key());
    }

    /** Runs a program for which the test's CA is one of the system's. */
    private CommandRun run(List<String> program, String... arguments) {
        List<String> command = new ArrayList<>(names.runner());
        command.addAll(program);
        command.addAll(List.of(arguments));
        return CommandRun.of(
                command, Map.of("SSL_CERT_FILE", authority.certificate().toString()), "");
    }
}
