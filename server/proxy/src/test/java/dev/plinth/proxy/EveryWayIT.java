package dev.plinth.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.ConnectProxy;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.NameServer;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import dev.plinth.walio.peers.Sizes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/**
 * Everything that connects does so on every {@link Way}, to a Plinth member. The real etcd takes
 * the same way first, which shows that the way is a fair one. A success prints nothing to standard
 * error, and logs no warning about the connection.
 *
 * <p>{@code -Dplinth.ways.cases=all} runs all cases, {@code -Dplinth.ways.seed=N} other ones, and
 * {@code -Dplinth.ways.only=PATTERN} those with such a name.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class EveryWayIT {
    private static final String CASES =
            System.getProperty("plinth.ways.cases", Sizes.of("4", "48"));
    private static final String ONLY = System.getProperty("plinth.ways.only", ".*");
    private static final long SEED = Long.getLong("plinth.ways.seed", 1);
    private static final List<String> PLINTH = List.of(Launcher.program().toString(), "server");
    private static final Pattern NOISE = Pattern.compile("io\\.netty|io\\.grpc|retry connecting");

    private enum Dialler {
        CTL,
        DISCOVERY,
        GRPC_PROXY,
        PEER
    }

    private record Case(Dialler dialler, Way way) {
        @Override
        public String toString() {
            return dialler + " " + way.scheme() + " " + way.host() + " " + way.detour();
        }
    }

    private final int plainPort = LoopbackPorts.free();
    private final int securePort = LoopbackPorts.free();
    private Path folder = Path.of("");
    private NameServer names;
    private ServerProcess member;
    private List<String> files = List.of();
    private int started;

    @BeforeAll
    void startMember(@TempDir Path temporary) throws IOException {
        folder = temporary;
        names = NameServer.start(folder);
        Stream.of("etcd_1.ways.test", "etcd-1.ways.test", "1.etcd.9test")
                .forEach(name -> names.host(name, "127.0.0.1"));
        names.addToHostsFile("127.0.0.1 localhost etcd_1 listed.ways.test");
        names.addToHostsFile("::1 six.ways.test");
        names.host("two.ways.test", "127.0.0.9").host("two.ways.test", "127.0.0.1");
        TestAuthority authority = new TestAuthority(folder, "ways");
        String[] hosts =
                "127.0.0.1 ::1 localhost etcd_1 *.ways.test *.inside.test *.etcd.9test".split(" ");
        TestAuthority.Identity own = authority.issue("own", "", hosts);
        files =
                Stream.of(authority.certificate(), own.certificate(), own.key())
                        .map(Path::toString)
                        .toList();
        List<String> listened =
                Way.all().stream().map(way -> way.listenUrl(port(way))).distinct().toList();
        List<String> flags = new ArrayList<>(memberFlags(String.join(",", listened)));
        flags.addAll(tlsFlags("--", "trusted-ca-file", "cert-file", "key-file"));
        flags.add("--listen-peer-urls=http://" + EtcdProcesses.address());
        member = ServerProcess.in(folder, PLINTH, plainPort, flags).awaitReady();
    }

    @AfterAll
    void stopMember() {
        if (names != null) {
            names.close();
        }
        if (member != null) {
            member.close();
        }
    }

    /** A short run has as many kinds of case as it can. */
    @TestFactory
    Stream<DynamicTest> connects() {
        List<Case> all = new ArrayList<>();
        for (Dialler dialler : Dialler.values()) {
            Way.all().stream()
                    .filter(way -> dialler != Dialler.PEER || way.suitsPeers())
                    .forEach(way -> all.add(new Case(dialler, way)));
        }
        all.removeIf(one -> !one.toString().matches(ONLY));
        Collections.shuffle(all, new Random(SEED));
        List<String> kinds = all.stream().map(one -> one.way().kind()).distinct().toList();
        List<Case> chosen = new ArrayList<>();
        int count = CASES.equals("all") ? all.size() : Integer.parseInt(CASES);
        for (int i = 0; chosen.size() < count && !all.isEmpty(); i++) {
            int diallers = Dialler.values().length;
            Dialler dialler = Dialler.values()[i % diallers];
            String kind = kinds.get((i + i / (diallers * kinds.size())) % kinds.size());
            all.stream()
                    .filter(one -> one.dialler() == dialler && one.way().kind().equals(kind))
                    .findFirst()
                    .ifPresent(chosen::add);
            all.removeAll(chosen);
        }
        return chosen.stream().map(one -> DynamicTest.dynamicTest(one.toString(), () -> run(one)));
    }

    private void run(Case one) throws IOException {
        for (boolean isReal : new boolean[] {true, false}) {
            if (isReal && !isPossibleForEtcd(one)) {
                continue;
            }
            Way way = one.way();
            try (ConnectProxy proxy =
                    new ConnectProxy(way.detour() == Way.Detour.LOGIN ? "me:p@ss" : "")) {
                List<String> program = surroundings(way, proxy);
                program.addAll(program(one.dialler(), isReal));
                switch (one.dialler()) {
                    case CTL -> ctl(program, way);
                    case DISCOVERY -> discovery(program, way, isReal);
                    case GRPC_PROXY -> grpcProxy(program, way, isReal);
                    case PEER -> peers(program, way, isReal);
                }
                assertThat(proxy.asked().isEmpty())
                        .as("%s: %s", program, proxy.asked())
                        .isNotEqualTo(way.detour().isTaken);
            }
        }
    }

    /**
     * 3.5 has no such discovery. etcd's peers send plain HTTP to a proxy without a tunnel, and do
     * not connect with TLS on Unix sockets.
     */
    private static boolean isPossibleForEtcd(Case one) {
        return switch (one.dialler()) {
            case DISCOVERY -> Peers.of37("etcd").isPresent();
            case PEER -> one.way().isSecure() ? !one.way().isUnix() : !one.way().detour().isTaken;
            case CTL, GRPC_PROXY -> true;
        };
    }

    private static List<String> program(Dialler dialler, boolean isReal) {
        if (dialler == Dialler.CTL) {
            return isReal
                    ? List.of(Peers.of37("etcdctl").orElseGet(Peers::etcdctl).toString())
                    : List.of(Launcher.program().toString(), "ctl");
        }
        return isReal ? List.of(Peers.of37("etcd").orElseGet(Peers::etcd).toString()) : PLINTH;
    }

    /** The words before a program that give it the test's folder, names and proxy variables. */
    private List<String> surroundings(Way way, ConnectProxy proxy) {
        List<String> words = new ArrayList<>(names.runner());
        words.addAll(List.of("env", "--chdir=" + folder));
        for (String variable : List.of("HTTPS_PROXY", "HTTP_PROXY", "NO_PROXY")) {
            words.addAll(List.of("-u", variable, "-u", variable.toLowerCase(Locale.ROOT)));
        }
        words.addAll(way.detour().variables(proxy.address()));
        return words;
    }

    private void ctl(List<String> program, Way way) {
        List<String> command = new ArrayList<>(program);
        command.addAll(clientFlags("--", way));
        command.addAll(List.of("--dial-timeout=30s", "--command-timeout=30s", "put", "k", "v"));
        CommandRun run = CommandRun.of(command, Map.of(), "").succeeded();
        assertThat(run.stdout()).isEqualTo("OK\n");
        assertThat(run.stderr()).as("%s", program).isEmpty();
    }

    private void discovery(List<String> program, Way way, boolean isReal) {
        String token = "token-" + started;
        put(member, "/_etcd/registry/" + token + "/_config/size");
        String peer = "http://" + EtcdProcesses.address();
        List<String> flags = new ArrayList<>(memberFlags("http://" + EtcdProcesses.address()));
        flags.addAll(clientFlags("--discovery-", way));
        flags.addAll(
                List.of(
                        "--discovery-token=" + token,
                        "--discovery-dial-timeout=30s",
                        "--discovery-request-timeout=30s",
                        "--listen-peer-urls=" + peer,
                        "--initial-advertise-peer-urls=" + peer));
        try (ServerProcess found = ServerProcess.in(folder, program, 0, flags)) {
            found.awaitStartLine("ready to serve client requests");
            requireQuiet(found, isReal);
        }
    }

    private void grpcProxy(List<String> program, Way way, boolean isReal) {
        int port = LoopbackPorts.free();
        List<String> flags = new ArrayList<>(List.of("grpc-proxy", "start"));
        flags.addAll(clientFlags("--", way));
        flags.add("--listen-addr=127.0.0.1:" + port);
        flags.add("--advertise-client-url=127.0.0.1:" + port);
        try (ServerProcess proxy = ServerProcess.in(folder, program, port, flags)) {
            proxy.awaitStartLine("started gRPC proxy");
            put(proxy, "k");
            if (!isReal) {
                assertThat(Http.get(proxy.endpoint(), "/metrics"))
                        .contains("etcd_server_has_leader 1");
            }
            requireQuiet(proxy, isReal);
        }
    }

    /** Two members only serve if each reaches the other. Plinth's first one starts alone. */
    private void peers(List<String> program, Way way, boolean isReal) {
        int[] ports = {LoopbackPorts.free(), LoopbackPorts.free()};
        try (ServerProcess one = peer(program, way, ports, 0)) {
            if (!isReal) {
                one.awaitStartLine("prober detected unhealthy status");
            }
            try (ServerProcess other = peer(program, way, ports, 1)) {
                for (ServerProcess server : List.of(one, other)) {
                    server.awaitStartLine("ready to serve client requests");
                    requireQuiet(server, isReal);
                }
            }
        }
    }

    private ServerProcess peer(List<String> program, Way way, int[] ports, int own) {
        List<String> flags = new ArrayList<>(memberFlags("http://" + EtcdProcesses.address()));
        flags.addAll(
                List.of(
                        "--name=m" + own,
                        "--listen-peer-urls=" + way.listenUrl(ports[own]),
                        "--initial-advertise-peer-urls=" + way.url(ports[own]),
                        "--initial-cluster=m0=" + way.url(ports[0]) + ",m1=" + way.url(ports[1])));
        if (way.isSecure()) {
            flags.addAll(tlsFlags("--peer-", "trusted-ca-file", "cert-file", "key-file"));
        }
        return ServerProcess.in(folder, program, 0, flags);
    }

    /** Each line is one of the log, and no library has complained. */
    private static void requireQuiet(ServerProcess server, boolean isReal) {
        if (!isReal) {
            assertThat(server.log())
                    .filteredOn(line -> !line.startsWith("{") || NOISE.matcher(line).find())
                    .isEmpty();
        }
    }

    private static void put(ServerProcess server, String key) {
        CommandRun.of(
                        Peers.etcdctl().toString(),
                        "--endpoints=" + server.endpoint(),
                        "--command-timeout=30s",
                        "put",
                        key,
                        "1")
                .succeeded();
    }

    private int port(Way way) {
        return way.isSecure() ? securePort : plainPort;
    }

    private List<String> memberFlags(String clientUrls) {
        started++;
        return List.of(
                "--data-dir=data-" + started,
                "--unsafe-no-fsync",
                "--heartbeat-interval=20",
                "--election-timeout=200",
                "--listen-client-urls=" + clientUrls,
                "--advertise-client-urls=http://127.0.0.1:1");
    }

    private List<String> clientFlags(String prefix, Way way) {
        List<String> flags = new ArrayList<>(List.of(prefix + "endpoints=" + way.url(port(way))));
        if (way.isSecure()) {
            flags.addAll(tlsFlags(prefix, "cacert", "cert", "key"));
        }
        return flags;
    }

    private List<String> tlsFlags(String prefix, String authority, String certificate, String key) {
        return List.of(
                prefix + authority + "=" + files.get(0),
                prefix + certificate + "=" + files.get(1),
                prefix + key + "=" + files.get(2));
    }
}
