package dev.plinth.server.interop;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.NameServer;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.harness.TlsContexts;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Compares with the real etcd what members make of the names that a DNS server gives them. */
@Timeout(600)
class NamesInDnsIT {
    private static final List<String> PLINTH = List.of(Launcher.program().toString(), "server");

    @TempDir Path dir;

    /** The member would wait forever for one that has no address. */
    @Test
    void recordOfAHostWithoutAnAddressIsIgnored() throws Exception {
        int port = LoopbackPorts.free();
        String url = "http://e-0.cluster.test:" + port;
        try (NameServer names =
                NameServer.start(dir)
                        .service("_etcd-server._tcp.cluster.test", "gone.cluster.test", port)
                        .service("_etcd-server._tcp.cluster.test", "e-0.cluster.test", port)
                        .host("e-0.cluster.test", "127.0.0.1")) {
            List<String> members = new ArrayList<>();
            for (List<String> program : List.of(etcd(), PLINTH)) {
                try (ServerProcess server =
                        start(
                                names,
                                program,
                                "--discovery-srv=cluster.test",
                                "--listen-peer-urls=http://127.0.0.1:" + port,
                                "--initial-advertise-peer-urls=" + url)) {
                    server.awaitReady();
                    members.add(
                            // etcd puts a blank after some commas, at random.
                            Http.post(server, "/v3/cluster/member/list", "{}")
                                    .replaceAll("\\s", "")
                                    .replaceAll(".*\"members\":", "")
                                    .replaceAll("\"clientURLs\":.*", ""));
                }
            }
            assertThat(members.getFirst()).contains("\"one\"", url).doesNotContain("gone");
            assertThat(members.getLast()).isEqualTo(members.getFirst());
        }
    }

    /** Kubernetes gives an address one name for each service, and certificates have wildcards. */
    @Test
    void peerCertificateMustFitAnyNameOfTheAddress() throws Exception {
        Map<String, Boolean> expected = new LinkedHashMap<>();
        expected.put("*.etcd.default.svc.test", true);
        expected.put("*.default.svc.test", true);
        expected.put("e-0.etcd.default.svc.test", true);
        expected.put("forward.test", true);
        expected.put("*.etcd.other.svc.test", false);
        expected.put("elsewhere.test", false);
        expected.put("unknown.test", false);
        try (NameServer names =
                NameServer.start(dir)
                        .nameOfLoopback("10-1-2-3.metrics.svc.test")
                        .nameOfLoopback("e-0.etcd.default.svc.test")
                        .host("forward.test", "127.0.0.1")
                        .host("elsewhere.test", "127.0.0.9")) {
            assertThat(accepted(names, etcd(), expected.keySet())).isEqualTo(expected);
            assertThat(accepted(names, PLINTH, expected.keySet())).isEqualTo(expected);
        }
    }

    /** An address that is in the hosts file has the names in that file and no others. */
    @Test
    void hostsFileComesBeforeDns() throws Exception {
        Map<String, Boolean> expected = new LinkedHashMap<>();
        expected.put("first.test", true);
        expected.put("*.second.test", true);
        expected.put("*.third.test", true);
        expected.put("*.dns.test", false);
        try (NameServer names = NameServer.start(dir).nameOfLoopback("e-0.dns.test")) {
            names.addToHostsFile("127.0.0.1 first.test a.second.test # b.dns.test");
            names.addToHostsFile("127.0.0.1\ta.third.test");
            assertThat(accepted(names, etcd(), expected.keySet())).isEqualTo(expected);
            assertThat(accepted(names, PLINTH, expected.keySet())).isEqualTo(expected);
        }
    }

    /** Whether a member accepts a peer whose certificate has only this name. */
    private Map<String, Boolean> accepted(
            NameServer names, List<String> program, Iterable<String> hosts) throws Exception {
        TestAuthority authority = new TestAuthority(dir, "authority");
        TestAuthority.Identity own = authority.issue("own", "member", "127.0.0.1");
        String url = "https://127.0.0.1:" + LoopbackPorts.free();
        Map<String, Boolean> accepted = new LinkedHashMap<>();
        try (ServerProcess server =
                start(
                        names,
                        program,
                        "--listen-peer-urls=" + url,
                        "--initial-advertise-peer-urls=" + url,
                        "--initial-cluster=one=" + url,
                        "--peer-cert-file=" + own.certificate(),
                        "--peer-key-file=" + own.key(),
                        "--peer-trusted-ca-file=" + authority.certificate(),
                        "--peer-client-cert-auth")) {
            server.awaitReady();
            for (String host : hosts) {
                accepted.put(
                        host, isServed(url, authority, authority.issue("peer", "member", host)));
            }
            long refused = accepted.values().stream().filter(isAccepted -> !isAccepted).count();
            server.awaitLine("rejected connection on peer endpoint", (int) refused - 1);
        }
        return accepted;
    }

    private static boolean isServed(
            String url, TestAuthority authority, TestAuthority.Identity peer) throws Exception {
        try (HttpClient client =
                HttpClient.newBuilder()
                        .version(HttpClient.Version.HTTP_1_1)
                        .sslContext(TlsContexts.of(authority, peer))
                        .build()) {
            HttpRequest request = HttpRequest.newBuilder(URI.create(url + "/version")).build();
            return client.send(request, HttpResponse.BodyHandlers.discarding()).statusCode() == 200;
        } catch (IOException _) {
            return false;
        }
    }

    /** Skips the test if there is no etcd. */
    private static List<String> etcd() {
        return List.of(Peers.etcd().toString());
    }

    private ServerProcess start(NameServer names, List<String> program, String... flags)
            throws IOException {
        int port = LoopbackPorts.free();
        List<String> command = new ArrayList<>(names.runner());
        command.addAll(program);
        List<String> all =
                new ArrayList<>(
                        List.of(
                                "--name=one",
                                "--data-dir=" + Files.createTempDirectory(dir, "data"),
                                "--listen-client-urls=http://127.0.0.1:" + port,
                                "--advertise-client-urls=http://127.0.0.1:" + port));
        all.addAll(List.of(flags));
        return ServerProcess.in(dir, command, port, all);
    }
}
