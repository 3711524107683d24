package dev.plinth.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.NameServer;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that our gateway handles names from a DNS server in the same way as the real etcd's
 * gateway.
 */
@Timeout(600)
class GatewayNamesIT {
    @TempDir private Path dir = Path.of("");

    /** A gateway does not start if one of the servers has no address. */
    @Test
    void gatewayFindsServersWithAddresses() throws Exception {
        try (ServerProcess member = ServerProcess.etcd(dir.resolve("member"));
                NameServer names = NameServer.start(dir)) {
            int port = Integer.parseInt(member.endpoint().replaceAll(".*:", ""));
            names.host("e-0.cluster.test", "127.0.0.1")
                    .service("_etcd-client._tcp.all.test", "e-0.cluster.test", port)
                    .service("_etcd-client._tcp.some.test", "e-0.cluster.test", port)
                    .service("_etcd-client._tcp.some.test", "gone.cluster.test", port);
            List<String> refusals = new ArrayList<>();
            // Started under this name, our launcher takes etcd's command line.
            Path ours = Files.createSymbolicLink(dir.resolve("etcd"), Launcher.program());
            for (Path program : List.of(Peers.etcd(), ours)) {
                int front = LoopbackPorts.free();
                // Makes the gateway ask our DNS server only.
                List<String> command = new ArrayList<>(names.runner());
                command.addAll(
                        List.of(
                                program.toString(),
                                "gateway",
                                "start",
                                "--insecure-discovery",
                                // The gateway uses this endpoint if DNS has no records. The default
                                // port may belong to another program.
                                "--endpoints=127.0.0.1:" + LoopbackPorts.free(),
                                "--listen-addr=127.0.0.1:" + front));
                try (ServerProcess gateway =
                        ServerProcess.in(
                                dir, command, front, List.of("--discovery-srv=all.test"))) {
                    gateway.awaitStartLine(
                            "\"endpoints\":[\"e-0.cluster.test.:%d\"]".formatted(port));
                    assertThat(Http.get(gateway, "/version")).contains("etcdserver");
                }
                command.add("--discovery-srv=some.test");
                CommandRun refused = CommandRun.of(command.toArray(String[]::new));
                refusals.add(refused.exitCode() + " " + refused.stdout());
            }
            assertThat(refusals.getFirst())
                    .isEqualTo("1 failed to resolve endpoint host: gone.cluster.test.\n");
            assertThat(refusals.getLast()).isEqualTo(refusals.getFirst());
        }
    }
}
