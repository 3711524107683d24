package dev.plinth.server.interop;

import static dev.plinth.server.interop.PortProbe.CLOSED;
import static dev.plinth.server.interop.PortProbe.HTTP_2;
import static dev.plinth.server.interop.PortProbe.REFUSED;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.MainStoreOnly;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.harness.TlsContexts;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import dev.plinth.walio.peers.Sizes;
import io.netty.bootstrap.Bootstrap;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.epoll.EpollDomainDatagramChannel;
import io.netty.channel.unix.DomainDatagramPacket;
import io.netty.channel.unix.DomainSocketAddress;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Leads the real etcd and Plinth through the phases of a start, stops them in one, and expects the
 * same of each port and probe. For another slice, set {@code -Dplinth.order.seed=N}.
 */
@Timeout(300)
class StartOrderIT {
    private static final Duration LIMIT = Duration.ofSeconds(60);
    private static final String WAITS = "waits";

    enum Phase {
        /** Another process holds the lock of the database. Only a restart has this phase. */
        OPENING,
        NO_QUORUM,
        SERVING,
        QUORUM_LOST
    }

    enum Layout {
        PLAIN,
        SPLIT,
        TLS,
        UNIX
    }

    enum Port {
        CLIENT,
        PEER,
        METRICS
    }

    record Case(Layout layout, boolean isRestart, Phase last) {}

    private record Probe(Port port, SocketAddress address, @Nullable SSLContext tls, String path) {
        CompletableFuture<String> send() {
            return PortProbe.send(address, tls, path);
        }
    }

    @TempDir Path dir;

    static List<Case> cases() {
        List<Case> all = new ArrayList<>();
        for (Layout layout : Layout.values()) {
            all.add(new Case(layout, true, Phase.QUORUM_LOST));
        }
        Collections.shuffle(all, new Random(Long.getLong("plinth.order.seed", 1)));
        for (Layout layout : Layout.values()) {
            all.add(new Case(layout, true, Phase.OPENING));
            all.add(new Case(layout, false, Phase.NO_QUORUM));
            all.add(new Case(layout, false, Phase.SERVING));
        }
        return all.subList(0, Sizes.of(1, all.size()));
    }

    private static String expected(Phase phase, Probe probe) {
        if (phase == Phase.OPENING) {
            return probe.port() == Port.METRICS ? REFUSED : WAITS;
        }
        if (phase == Phase.NO_QUORUM && probe.port() == Port.CLIENT) {
            return WAITS;
        }
        return switch (probe.path()) {
            case HTTP_2 -> HTTP_2;
            case "/health", "/readyz" -> phase == Phase.SERVING ? "200" : "503";
            case "/version" -> probe.port() == Port.METRICS ? "404" : "200";
            default -> "200";
        };
    }

    @ParameterizedTest
    @MethodSource("cases")
    @MainStoreOnly("the port of a keyspace opens later")
    void portsAndProbesAnswerAsInEtcd(Case story) throws Exception {
        new Run(story, dir.resolve("etcd"), List.of(Peers.etcd().toString())).check();
        new Run(
                        story,
                        dir.resolve("plinth"),
                        List.of(Launcher.program().toString(), "server", "--compat-version=3.5"))
                .check();
    }

    /** One program as the first of two members. The second is always etcd. */
    private static final class Run {
        private final Case story;
        private final Path folder;
        private final List<String> program;
        private final int[] peerPorts = {LoopbackPorts.free(), LoopbackPorts.free()};
        private final List<String> portFlags = new ArrayList<>();
        private final List<Probe> probes = new ArrayList<>();
        private final Map<Probe, CompletableFuture<String>> waiting = new LinkedHashMap<>();
        private final CompletableFuture<String> notified = new CompletableFuture<>();

        Run(Case story, Path folder, List<String> program) throws Exception {
            this.story = story;
            this.folder = Files.createDirectory(folder);
            this.program = program;
            addPorts();
        }

        private static InetSocketAddress loopback(int port) {
            return new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
        }

        private void addPorts() throws Exception {
            int port = LoopbackPorts.free();
            String url = "http://127.0.0.1:" + port;
            SocketAddress client = loopback(port);
            SocketAddress http = client;
            SSLContext tls = null;
            switch (story.layout()) {
                case PLAIN -> {}
                case SPLIT -> {
                    int httpPort = LoopbackPorts.free();
                    http = loopback(httpPort);
                    portFlags.add("--listen-client-http-urls=http://127.0.0.1:" + httpPort);
                }
                case TLS -> {
                    TestAuthority authority = new TestAuthority(folder, "one");
                    TestAuthority.Identity own = authority.issue("server", "server", "127.0.0.1");
                    tls = TlsContexts.of(authority, null);
                    url = "https://127.0.0.1:" + port;
                    portFlags.addAll(
                            List.of("--cert-file=" + own.certificate(), "--key-file=" + own.key()));
                }
                case UNIX -> {
                    url = "unix://socket:1";
                    client = UnixDomainSocketAddress.of(folder.resolve("socket:1"));
                    http = client;
                }
            }
            int metrics = LoopbackPorts.free();
            portFlags.addAll(
                    List.of(
                            "--listen-client-urls=" + url,
                            "--advertise-client-urls=" + url,
                            "--listen-metrics-urls=http://127.0.0.1:" + metrics));
            List<String> paths =
                    new ArrayList<>(
                            List.of(
                                    "/health",
                                    "/health?serializable=true",
                                    "/livez",
                                    "/readyz?exclude=linearizable_read",
                                    "/metrics",
                                    "/version"));
            if (Sizes.isFull()) {
                // Without a quorum, etcd takes seconds for it.
                paths.add("/readyz");
            }
            for (String path : paths) {
                probes.add(new Probe(Port.CLIENT, http, tls, path));
                probes.add(new Probe(Port.METRICS, loopback(metrics), null, path));
            }
            if (tls == null) {
                probes.add(new Probe(Port.CLIENT, client, null, HTTP_2));
            }
            probes.add(new Probe(Port.PEER, loopback(peerPorts[0]), null, "/version"));
        }

        private ServerProcess start(List<String> command, int index, List<String> ports) {
            String peer = "http://127.0.0.1:" + peerPorts[index];
            List<String> flags = new ArrayList<>(ports);
            flags.addAll(
                    List.of(
                            "--name=m" + index,
                            "--data-dir=m" + index,
                            "--heartbeat-interval=30",
                            "--election-timeout=300",
                            "--listen-peer-urls=" + peer,
                            "--initial-advertise-peer-urls=" + peer,
                            "--initial-cluster=m0=http://127.0.0.1:%d,m1=http://127.0.0.1:%d"
                                    .formatted(peerPorts[0], peerPorts[1])));
            return ServerProcess.in(folder, command, 0, flags);
        }

        private ServerProcess startEtcd(int index) {
            String url = "http://127.0.0.1:" + LoopbackPorts.free();
            return start(
                    List.of(Peers.etcd().toString()),
                    index,
                    List.of("--listen-client-urls=" + url, "--advertise-client-urls=" + url));
        }

        void check() throws Exception {
            Process locker = null;
            if (story.isRestart()) {
                try (ServerProcess first = startEtcd(0);
                        ServerProcess second = startEtcd(1)) {
                    first.awaitReady();
                    second.awaitReady();
                }
                locker =
                        new ProcessBuilder(
                                        "flock",
                                        folder.resolve("m0/member/snap/db").toString(),
                                        "sh",
                                        "-c",
                                        "echo; cat")
                                .start();
                assertThat(locker.getInputStream().read()).isEqualTo('\n');
            }
            List<String> command =
                    new ArrayList<>(List.of("env", "NOTIFY_SOCKET=" + folder.resolve("notify")));
            command.addAll(program);
            try (SocketLoops loops = SocketLoops.open(1)) {
                listenAsSystemd(loops);
                try (ServerProcess member = start(command, 0, portFlags)) {
                    member.awaitStartLine("starting an etcd server");
                    runPhases(member, locker);
                }
            } finally {
                if (locker != null) {
                    locker.getOutputStream().close();
                    locker.waitFor();
                }
            }
        }

        private void runPhases(ServerProcess member, @Nullable Process locker) throws Exception {
            if (locker != null) {
                if (endsIn(Phase.OPENING, member)) {
                    return;
                }
                locker.getOutputStream().close();
            }
            if (endsIn(Phase.NO_QUORUM, member)) {
                return;
            }
            assertThat(notified).as("systemd is told nothing without a quorum").isNotDone();
            try (ServerProcess _ = startEtcd(1)) {
                assertThat(notified).succeedsWithin(LIMIT).isEqualTo("READY=1");
                if (endsIn(Phase.SERVING, member)) {
                    return;
                }
            }
            assertThat(endsIn(Phase.QUORUM_LOST, member)).isTrue();
        }

        /** Checks all probes, and the stop if this is the last phase. */
        private boolean endsIn(Phase phase, ServerProcess member) throws Exception {
            List<CompletableFuture<?>> checks = new ArrayList<>();
            for (Probe probe : probes) {
                String wanted = expected(phase, probe);
                CompletableFuture<String> earlier = waiting.get(probe);
                if (wanted.equals(WAITS)) {
                    waiting.computeIfAbsent(probe, Probe::send);
                    continue;
                }
                if (earlier != null) {
                    assertThat(earlier)
                            .as("%s: %s has waited", program, probe)
                            .succeedsWithin(LIMIT)
                            .isNotIn(REFUSED, CLOSED);
                    waiting.remove(probe);
                }
                checks.add(
                        CompletableFuture.runAsync(
                                () -> await(phase, probe, wanted), Thread::startVirtualThread));
            }
            checks.forEach(CompletableFuture::join);
            waiting.forEach((probe, result) ->
                    assertThat(result).as("%s in %s: %s", program, phase, probe).isNotDone());
            if (phase == story.last()) {
                checkStop(phase, member);
            }
            return phase == story.last();
        }

        /** A member takes a moment to notice that its phase has changed. */
        private void await(Phase phase, Probe probe, String wanted) {
            long end = System.nanoTime() + LIMIT.toNanos();
            String found;
            do {
                found =
                        probe.send()
                                .completeOnTimeout(WAITS, LIMIT.toSeconds(), TimeUnit.SECONDS)
                                .join();
                if (!found.equals(wanted)) {
                    LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(200));
                }
            } while (!found.equals(wanted) && end - System.nanoTime() > 0);
            assertThat(found).as("%s in %s: %s", program, phase, probe).isEqualTo(wanted);
        }

        private void checkStop(Phase phase, ServerProcess member) {
            assertThat(member.stop()).as("%s ends by SIGTERM", program).isEqualTo(143);
            waiting.values()
                    .forEach(result -> assertThat(result).succeedsWithin(LIMIT).isEqualTo(CLOSED));
            probes.forEach(probe -> assertThat(probe.send()).isCompletedWithValue(REFUSED));
            if (phase.compareTo(Phase.SERVING) >= 0) {
                assertThat(folder.resolve("socket:1")).doesNotExist();
                assertThat(member.log()).anyMatch(line -> line.contains("closed etcd server"));
            }
        }

        private void listenAsSystemd(SocketLoops loops) throws InterruptedException {
            new Bootstrap()
                    .group(loops.group())
                    .channel(EpollDomainDatagramChannel.class)
                    .handler(
                            new SimpleChannelInboundHandler<DomainDatagramPacket>() {
                                @Override
                                protected void channelRead0(
                                        ChannelHandlerContext context,
                                        DomainDatagramPacket packet) {
                                    notified.complete(packet.content().toString(US_ASCII));
                                }
                            })
                    .bind(new DomainSocketAddress(folder.resolve("notify").toString()))
                    .sync();
        }
    }
}
