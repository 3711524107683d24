package dev.plinth.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.cli.Console;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.tools.ctl.CtlTool;
import dev.plinth.tools.replay.TestServer;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The commands as operators start them: by the launcher, under the name {@code etcd}. */
class ProxyCommandsIT {
    @TempDir private Path folder = Path.of("");

    private static String address() {
        return "127.0.0.1:" + LoopbackPorts.free();
    }

    private TestServer member(String client) throws IOException {
        String peer = "http://" + address();
        return TestServer.start(
                List.of(
                        Launcher.program().toString(),
                        "server",
                        "--data-dir=" + folder.resolve("data"),
                        "--listen-client-urls=http://" + client,
                        "--advertise-client-urls=http://" + client,
                        "--listen-peer-urls=" + peer,
                        "--initial-advertise-peer-urls=" + peer,
                        "--initial-cluster=default=" + peer),
                folder);
    }

    private Path programNamedEtcd() throws IOException {
        return Files.createSymbolicLink(folder.resolve("etcd"), Launcher.program());
    }

    private String ctl(String endpoint, String... words) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        int code =
                CtlTool.run(
                        Console.of(InputStream.nullInputStream(), out, err),
                        Map.of("ETCDCTL_ENDPOINTS", endpoint, "ETCDCTL_COMMAND_TIMEOUT", "60s"),
                        folder,
                        _ -> () -> {},
                        List.of(words));
        assertThat(code).as(err.toString(StandardCharsets.UTF_8)).isZero();
        return out.toString(StandardCharsets.UTF_8);
    }

    @Test
    @Tag("gate")
    void aProxyShowsItsNamespaceAloneAndSecuresItsClients() throws Exception {
        String client = address();
        String front = address();
        String secure = "https://" + front;
        try (TestServer member = member(client);
                TestServer proxy =
                        TestServer.start(
                                List.of(
                                        programNamedEtcd().toString(),
                                        "grpc-proxy",
                                        "start",
                                        "--listen-addr=" + front,
                                        "--advertise-client-url=" + front,
                                        "--endpoints=" + client,
                                        "--data-dir=" + folder.resolve("proxy"),
                                        "--auto-tls",
                                        "--namespace=app/"),
                                folder)) {
            proxy.awaitOutput(Pattern.compile("started gRPC proxy"));
            member.awaitReady();
            String trusting = "--insecure-skip-tls-verify";
            assertThat(ctl(secure, trusting, "put", "greeting", "hello")).isEqualTo("OK\n");
            assertThat(ctl(client, "get", "", "--prefix")).isEqualTo("app/greeting\nhello\n");
            assertThat(ctl(client, "put", "other", "unseen")).isEqualTo("OK\n");
            assertThat(ctl(secure, trusting, "get", "", "--prefix")).isEqualTo("greeting\nhello\n");
            assertThat(ctl(secure, trusting, "member", "list")).contains(front);
            proxy.stop();
            member.stop();
        }
    }

    @Test
    void helpTextsAreThoseOfEtcd() throws Exception {
        for (String command :
                List.of(
                        "gateway",
                        "gateway start --help",
                        "grpc-proxy",
                        "grpc-proxy start --help")) {
            Process etcd = new ProcessBuilder((Peers.etcd() + " " + command).split(" ")).start();
            String expected =
                    new String(etcd.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            assertThat(etcd.waitFor()).isZero();
            ProxyRun run = new ProxyRun();
            assertThat(run.run(command.split(" "))).isZero();
            // etcd has this flag since 3.6.
            assertThat(run.out().replaceFirst(".*--experimental-enable-grpc-logging.*\n", ""))
                    .isEqualTo(expected);
        }
    }
}
