package dev.plinth.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.client.Bytes;
import dev.plinth.client.PlinthClient;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs the proxy with its flags in front of members of the real etcd. */
@Timeout(600)
class ProxyFlagsIT {
    private static final Bytes KEY = Bytes.of("key");
    private static final Pattern FLAG =
            Pattern.compile(
                    "(?m)^ +(--[\\w-]+)(?: (\\w+))?  .*?(?:\\(default \"?\\[?([^ \"\\]]*)]?\"?\\))?$");

    @TempDir private Path folder = Path.of("");
    private final int frontPort = LoopbackPorts.free();
    private final String front = "127.0.0.1:" + frontPort;

    private List<String> proxy(List<String> flags) {
        List<String> words = new ArrayList<>(List.of("grpc-proxy", "start"));
        words.addAll(flags);
        words.addAll(List.of("--listen-addr=" + front, "--advertise-client-url=" + front));
        return words;
    }

    private ServerProcess member(String name, String client, String peer, String... more) {
        List<String> flags =
                new ArrayList<>(
                        List.of(
                                "--name=" + name,
                                "--unsafe-no-fsync",
                                "--strict-reconfig-check=false",
                                "--listen-client-urls=" + client,
                                "--advertise-client-urls=" + client,
                                "--listen-peer-urls=" + peer,
                                "--initial-advertise-peer-urls=" + peer));
        flags.addAll(List.of(more));
        return ServerProcess.in(folder, List.of(Peers.etcd().toString()), 0, flags).awaitReady();
    }

    private static String url() {
        return "http://" + EtcdProcesses.address();
    }

    private void requireServed(Bytes value) {
        try (PlinthClient client = PlinthClient.builder(front).checksHealth(false).build()) {
            var _ = client.kv().put(KEY, value);
            assertThat(client.kv().get(KEY).orElseThrow().value()).isEqualTo(value);
        }
    }

    @Test
    void everyFlagOfEtcdMayBeGivenWithItsDefault() throws Exception {
        String etcd = Peers.of37("etcd").orElseGet(Peers::etcd).toString();
        Matcher flag = FLAG.matcher(CommandRun.of(etcd, "grpc-proxy", "start", "--help").stdout());
        String member = url();
        List<String> flags = new ArrayList<>();
        while (flag.find()) {
            String zero =
                    switch (String.valueOf(flag.group(2))) {
                        case "null" -> "false";
                        case "string", "strings" -> "";
                        default -> "0";
                    };
            String usual = flag.group(3) == null ? zero : flag.group(3);
            flags.add(flag.group(1) + "=" + (flag.group(1).equals("--endpoints") ? member : usual));
        }
        assertThat(flags)
                .hasSizeGreaterThan(35)
                .contains("--enable-pprof=false", "--max-send-bytes=1572864");
        ProxyRun run = new ProxyRun();
        try (ServerProcess _ = member("a", member, url());
                ProxyRun.Running proxy = run.start(proxy(flags))) {
            proxy.awaitReady();
            requireServed(Bytes.of("value"));
            assertThat(run.err() + run.logged()).doesNotContain("\"warn\"", "payload");
        }
    }

    @Test
    void messagesAreLoggedButNoPasswords() throws Exception {
        String member = url();
        ProxyRun run = new ProxyRun();
        List<String> flags =
                List.of(
                        "--endpoints=" + member,
                        "--enable-pprof",
                        "--experimental-enable-grpc-logging",
                        "--experimental-serializable-ordering");
        try (ServerProcess _ = member("a", member, url());
                ProxyRun.Running proxy = run.start(proxy(flags))) {
            proxy.awaitReady();
            requireServed(Bytes.of("value"));
            ctl(front, "user", "add", "alice:secret");
            ctl(front, "lease", "grant", "777");
            assertThat(run.logged())
                    .contains(
                            "received payload logged as grpc.request.content field",
                            "dmFsdWU=",
                            "\\\"TTL\\\":\\\"777",
                            "UserAdd")
                    .doesNotContain("secret");
        }
    }

    private static String ctl(String endpoint, String... words) {
        List<String> command =
                new ArrayList<>(
                        List.of(
                                Peers.etcdctl().toString(),
                                "--endpoints=" + endpoint,
                                "--command-timeout=30s"));
        command.addAll(List.of(words));
        return CommandRun.of(command, Map.of(), "").succeeded().stdout();
    }

    /** The value is larger than the buffers of the socket. */
    @Test
    void socketsAndHostsMayBeMixed() throws Exception {
        String nobody = "unix://" + folder.resolve("nobody");
        String socket = "unix://" + folder.resolve("socket:0");
        String host = url();
        try (ServerProcess _ = member("a", "unix://socket:0," + host, url())) {
            for (String endpoints : List.of(nobody + "," + host, url() + "," + socket)) {
                try (ProxyRun.Running proxy =
                        new ProxyRun().start(proxy(List.of("--endpoints=" + endpoints)))) {
                    proxy.awaitReady();
                    requireServed(Bytes.of("v".repeat(1_400_000)));
                }
            }
        }
    }

    @Test
    void theProxyFollowsTheMembers() throws Exception {
        String first = url();
        String second = url();
        String firstPeer = url();
        String secondPeer = url();
        List<String> plinth = List.of(Launcher.program().toString(), "server");
        List<String> flags =
                proxy(List.of("--endpoints=" + first, "--endpoints-auto-sync-interval=200ms"));
        try (ServerProcess old = member("a", first, firstPeer);
                ServerProcess proxy = ServerProcess.in(folder, plinth, frontPort, flags)) {
            String oldId = ctl(first, "member", "list").split(",")[0];
            proxy.awaitStartLine("started gRPC proxy");
            ctl(first, "member", "add", "b", "--peer-urls=" + secondPeer);
            try (ServerProcess added =
                    member(
                            "b",
                            second,
                            secondPeer,
                            "--initial-cluster-state=existing",
                            "--initial-cluster=a=" + firstPeer + ",b=" + secondPeer)) {
                proxy.awaitLine(second);
                ctl(second, "member", "remove", oldId);
                old.awaitExit();
                // Until b leads, etcd would forward the put to the removed leader, and lose it.
                added.awaitLine("became leader");
                proxy.awaitLine("\"endpoints\":[\"" + second + "\"]");
                requireServed(Bytes.of("value"));
                assertThat(Http.get(front, "/metrics")).contains("etcd_server_is_leader 1");
                added.kill();
            }
        }
    }
}
