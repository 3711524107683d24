package dev.plinth.tools.tls;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.cli.Console;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.tools.ctl.CtlTool;
import dev.plinth.walio.peers.Peers;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.cert.Certificate;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Shows the same generated certificates to etcd and Plinth in each role, and compares the verdicts.
 * {@code plinth.tls.cases} sets their number and {@code plinth.tls.seed} chooses them.
 */
@Timeout(1800)
class CertificatesBesideEtcdIT {
    private static final long SEED = Long.getLong("plinth.tls.seed", 1);
    private static final int CASES = Integer.getInteger("plinth.tls.cases", 16);

    /** A member has several connections under way when the first one shows it a certificate. */
    private static final int DIALS_MAX = 10;

    @TempDir static Path dir;
    private static final List<CertificateSet> SETS = new ArrayList<>();
    private static Path bundle;

    @BeforeAll
    static void generate() throws Exception {
        SETS.addAll(CertificateSet.generate(SEED, CASES, dir));
        for (String quirk : List.of("leaf only enciphers", "root expired", "leaf P-256")) {
            SETS.add(CertificateSet.of(SETS.size(), List.of(quirk), dir));
        }
        String all = SETS.stream().map(CertificateSet::trusted).collect(Collectors.joining());
        bundle = Files.writeString(dir.resolve("bundle"), all);
    }

    private static CertificateSet ordinary() {
        return SETS.getLast();
    }

    @Test
    void membersGiveTheSameVerdicts() throws Exception {
        Map<String, Boolean> expected = verdictsOfMember("etcd", "");
        assertSame(verdictsOfMember("boringssl", ""), expected);
        assertSame(verdictsOfMember("jdk", "-Dio.netty.handler.ssl.noOpenSsl=true"), expected);
    }

    private static void assertSame(Map<String, Boolean> ours, Map<String, Boolean> theirs) {
        long accepted = theirs.values().stream().filter(verdict -> verdict).count();
        System.out.printf("seed %d: %d verdicts, %d of them yes%n", SEED, theirs.size(), accepted);
        assertThat(theirs).containsValues(true, false);
        assertThat(theirs.entrySet())
                .filteredOn(verdict -> !verdict.getValue().equals(ours.get(verdict.getKey())))
                .as("etcd's verdicts that Plinth does not share, seed %d", SEED)
                .isEmpty();
    }

    private static Map<String, Boolean> verdictsOfMember(String kind, String javaOptions)
            throws Exception {
        int plain = LoopbackPorts.free();
        int clients = LoopbackPorts.free();
        int peers = LoopbackPorts.free();
        Path certificate = Files.copy(ordinary().certificateFile(), dir.resolve(kind + ".crt"));
        Path key = Files.copy(ordinary().keyFile(), dir.resolve(kind + ".key"));
        String[] flags = {
            "--listen-client-urls=http://127.0.0.1:" + plain + ",https://127.0.0.1:" + clients,
            "--cert-file=" + certificate,
            "--key-file=" + key,
            "--trusted-ca-file=" + bundle,
            "--client-cert-allowed-hostname=etcd_1.good.test",
            "--listen-peer-urls=https://127.0.0.1:" + peers,
            "--peer-cert-file=" + ordinary().certificateFile(),
            "--peer-key-file=" + ordinary().keyFile(),
            "--peer-trusted-ca-file=" + bundle,
            "--peer-cert-allowed-cn=leaf",
            // It would ask DNS servers for the names in the certificates.
            (kind.equals("etcd") ? "--experimental-" : "--") + "peer-skip-client-san-verification"
        };
        Map<String, Boolean> verdicts = new LinkedHashMap<>();
        try (ServerProcess member =
                kind.equals("etcd")
                        ? ServerProcess.etcd(dir.resolve(kind), flags)
                        : ServerProcess.plinthIn(
                                Map.of("PLINTH_JAVA_OPTS", javaOptions),
                                dir.resolve(kind),
                                flags)) {
            member.awaitLine("serving client traffic securely");
            for (CertificateSet set : SETS) {
                verdicts.put(
                        "curl shows " + set,
                        !new Counterpart(set).call(clients, "http/1.1").isEmpty());
                verdicts.put("gRPC shows " + set, isServed(set, clients, "h2"));
                verdicts.put("calling peer shows " + set, isServed(set, peers));
            }
            assertThat(member.log().stream().anyMatch(line -> line.contains("uses the JDK's TLS")))
                    .as("%s uses the JDK's engine throughout", kind)
                    .isEqualTo(kind.equals("jdk"));
            judgeCalledPeers(plain, verdicts);
            for (CertificateSet set : SETS) {
                // Unlike etcd, Plinth keeps its certificate rather than serve one that is refused.
                if (Boolean.TRUE.equals(verdicts.get("called peer shows " + set))) {
                    Files.copy(
                            set.certificateFile(),
                            certificate,
                            StandardCopyOption.REPLACE_EXISTING);
                    Files.copy(set.keyFile(), key, StandardCopyOption.REPLACE_EXISTING);
                    List<Certificate> served = new Counterpart(ordinary()).call(clients, "h2");
                    verdicts.put("serves the files of " + set, served.equals(set.shown()));
                }
            }
        }
        return verdicts;
    }

    private static boolean isServed(CertificateSet set, int port, String... protocols)
            throws Exception {
        return !new Counterpart(set).call(port, protocols).isEmpty()
                || (set.isUnusual() && !new Counterpart(set).call(port, protocols).isEmpty());
    }

    /** The member keeps calling a new learner, which shows other certificates each time. */
    private static void judgeCalledPeers(int clientPort, Map<String, Boolean> verdicts)
            throws Exception {
        try (ServerSocket learner = listen()) {
            CommandRun.of(
                            Peers.etcdctl().toString(),
                            "--endpoints=127.0.0.1:" + clientPort,
                            "--command-timeout=30s",
                            "member",
                            "add",
                            "learner",
                            "--learner",
                            "--peer-urls=https://127.0.0.1:" + learner.getLocalPort())
                    .succeeded();
            // After an unusual certificate, the member stays with the JDK's engine.
            for (CertificateSet set :
                    SETS.stream()
                            .sorted(Comparator.comparing(CertificateSet::isUnusual))
                            .toList()) {
                boolean isAccepted = false;
                for (int left = set.isUnusual() ? DIALS_MAX : 1; left > 0 && !isAccepted; left--) {
                    isAccepted = !new Counterpart(set).serve(learner.accept()).isEmpty();
                }
                verdicts.put("called peer shows " + set, isAccepted);
            }
        }
    }

    private static ServerSocket listen() throws IOException {
        ServerSocket socket = new ServerSocket(0, 50, InetAddress.ofLiteral("127.0.0.1"));
        socket.setSoTimeout(Counterpart.PATIENCE_MILLIS);
        return socket;
    }

    /** Each tool has to read the set's files, accept the server, and show the right chain. */
    @Test
    void ctlGivesTheSameVerdicts() throws Exception {
        Map<String, Boolean> ours = new LinkedHashMap<>();
        Map<String, Boolean> theirs = new LinkedHashMap<>();
        for (CertificateSet set : SETS) {
            theirs.put(set.toString(), etcdctlConnects(set));
            ours.put(set.toString(), ctlConnects(set));
        }
        assertSame(ours, theirs);
    }

    private static List<String> words(CertificateSet set, ServerSocket server) {
        String host = set.number() % 2 == 0 ? "127.0.0.1" : "localhost";
        return List.of(
                "--endpoints=https://" + host + ":" + server.getLocalPort(),
                "--cacert=" + set.caFile(),
                "--cert=" + set.certificateFile(),
                "--key=" + set.keyFile(),
                "--command-timeout=60s",
                "get",
                "k");
    }

    private static boolean etcdctlConnects(CertificateSet set) throws Exception {
        try (ServerSocket server = listen()) {
            List<String> command = new ArrayList<>(List.of(Peers.etcdctl().toString()));
            command.addAll(words(set, server));
            Process etcdctl =
                    new ProcessBuilder(command)
                            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                            .redirectError(ProcessBuilder.Redirect.DISCARD)
                            .start();
            var _ = etcdctl.onExit().thenRun(() -> close(server));
            try {
                return connects(set, server);
            } finally {
                etcdctl.destroyForcibly().waitFor();
            }
        }
    }

    private static boolean ctlConnects(CertificateSet set) throws Exception {
        try (ServerSocket server = listen()) {
            OutputStream nowhere = OutputStream.nullOutputStream();
            Console console = Console.of(InputStream.nullInputStream(), nowhere, nowhere);
            Thread ctl =
                    Thread.ofPlatform()
                            .start(() -> {
                                var _ =
                                        CtlTool.run(
                                                console,
                                                Map.of(),
                                                dir,
                                                _ -> () -> {},
                                                words(set, server));
                                close(server);
                            });
            try {
                return connects(set, server);
            } finally {
                ctl.interrupt();
                ctl.join();
            }
        }
    }

    private static boolean connects(CertificateSet set, ServerSocket server) throws Exception {
        try {
            return new Counterpart(set).serve(server.accept()).equals(set.shown());
        } catch (SocketException _) {
            // The tool has refused its files and ended.
            return false;
        }
    }

    private static void close(ServerSocket server) {
        try {
            server.close();
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }
}
