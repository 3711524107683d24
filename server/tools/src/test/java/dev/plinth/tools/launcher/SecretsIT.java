package dev.plinth.tools.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** No program repeats a secret. Each secret here contains the same word. */
class SecretsIT {
    private static final String SECRET = "sesame";

    @TempDir Path dir;

    private static String run(Map<String, String> environment, String line) {
        List<String> command = new ArrayList<>(List.of(Launcher.program().toString()));
        command.addAll(List.of(line.split(" ")));
        CommandRun run = CommandRun.of(command, environment, "");
        return run.stdout() + run.stderr();
    }

    /** Keeps a program that takes a login for a host's name from asking a name server. */
    private Map<String, String> noNames() throws IOException {
        Path hosts = Files.writeString(dir.resolve("hosts"), "127.0.0.1 localhost\n");
        return Map.of("PLINTH_JAVA_OPTS", "-Djdk.net.hosts.file=" + hosts);
    }

    private static void assertClean(String output, String expected) {
        assertThat(output.lines().filter(line -> line.contains(SECRET))).isEmpty();
        assertThat(output).contains(expected);
    }

    @Test
    void memberAtTheDebugLevel() throws IOException {
        Path password = Files.writeString(dir.resolve("password"), SECRET);
        try (ServerProcess member =
                ServerProcess.plinthIn(
                        Map.of("ETCD_ROOT_PASSWORD", SECRET, "ETCD_DISCOVERY_USER", "me:" + SECRET),
                        dir.resolve("data"),
                        "--log-level=debug",
                        "--warning-unary-request-duration=1ns",
                        "--bcrypt-cost=4",
                        "--root-password-file=" + password,
                        "--discovery-password",
                        SECRET)) {
            String ctl = "ctl --user=root:sesame --endpoints=" + member.endpoint();
            assertClean(run(Map.of(), ctl + " --debug user add me:my-sesame"), "User me created");
            assertClean(run(Map.of(), ctl + " doctor"), "");
            assertClean(String.join("\n", member.log()), "ETCD_ROOT_PASSWORD");
            assertClean(Http.get(member.endpoint(), "/metrics"), "etcd_server_has_leader");
            assertClean(Http.get(member.endpoint(), "/debug/vars"), "cmdline");
        }
    }

    @Test
    void refusedSettingsOfAMember() throws IOException {
        assertClean(run(Map.of(), "server --discovery-password open sesame"), "not a valid flag");
        assertClean(
                run(Map.of(), "server --listen-client-urls=http://me:sesame@127.0.0.1:1"),
                "-listen-client-urls");
        assertClean(
                run(Map.of("ETCD_LISTEN_PEER_URLS", "http://me:sesame@127.0.0.1:1"), "server"),
                "ETCD_LISTEN_PEER_URLS");
        Path file = Files.writeString(dir.resolve("etcd.yaml"), "discovery-password: *sesame\n");
        assertClean(run(Map.of(), "server --config-file=" + file), "line 1");
        try (ServerProcess member =
                ServerProcess.plinthStarting(
                        dir.resolve("data"),
                        "--backup-url=s3://id:a/sesame@b?endpoint=http://127.0.0.1:1")) {
            member.awaitStartLine("discovery failed");
            assertClean(String.join("\n", member.log()), "the name of a bucket");
        }
    }

    @Test
    void refusedArgumentsOfTools() throws IOException {
        assertClean(run(Map.of(), "ctl -password=sesame get a"), "unknown shorthand flag");
        assertClean(
                run(noNames(), "ctl --endpoints=http://me:sesame@127.0.0.1:1 endpoint health"),
                "--user");
        assertClean(
                run(Map.of(), "util backup list --from=s3://b?endpoint=http://127.0.0.1:1&sesame"),
                "unknown parameter");
    }
}
