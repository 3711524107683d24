package dev.plinth.keyspaces.routing;

import static dev.plinth.keyspaces.catalog.Keyspace.State.ACTIVE;
import static dev.plinth.keyspaces.routing.FakeKeyspaces.address;
import static dev.plinth.keyspaces.routing.FakeKeyspaces.keyspace;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.testing.TestAuthority;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The main store has no quorum, because the second of its two members starts last. */
@Timeout(120)
class EarlyPortsIT {
    @TempDir Path dir;

    @Test
    void keyspaceThatIsChosenByNameDoesNotWaitForTheMainStore() throws Exception {
        TestAuthority authority = new TestAuthority(dir, "one");
        var own = authority.issue("server", "server", "127.0.0.1", "*.db.test");
        var client = authority.issue("client", "client", "127.0.0.1");
        int port = LoopbackPorts.free();
        String peer = "http://127.0.0.1:" + LoopbackPorts.free();
        String absent = "http://127.0.0.1:" + LoopbackPorts.free();
        FakeKeyspaces keyspaces = new FakeKeyspaces();
        keyspaces.set(
                address(0, "", ""), keyspace("shop", 1, ACTIVE, address(0, "shop.db.test", "")));
        try (CapturedMember member =
                        CapturedMember.begin(
                                dir.resolve("main"),
                                OutputStream.nullOutputStream(),
                                "--listen-client-urls=https://127.0.0.1:" + port,
                                "--listen-peer-urls=" + peer,
                                "--initial-advertise-peer-urls=" + peer,
                                "--initial-cluster=default=" + peer + ",absent=" + absent,
                                "--cert-file=" + own.certificate(),
                                "--key-file=" + own.key(),
                                "--trusted-ca-file=" + authority.certificate());
                ClientFrontend frontend =
                        ClientFrontend.open(member.running(), member.clients(), keyspaces);
                ClientPath shop = new ClientPath(port, "shop.db.test", authority, client);
                ClientPath stranger = new ClientPath(port, "typo.db.test", authority, client);
                ClientPath main = new ClientPath(port, "", authority, client)) {
            frontend.requestReview().toCompletableFuture().join();
            FutureTask<ClientPath.Page> early = new FutureTask<>(() -> main.get("/version"));
            Thread.startVirtualThread(early);

            keyspaces.running.put(1L, FakeKeyspaces.replica(1, member.running()));
            frontend.requestReview().toCompletableFuture().join();
            assertThat(shop.get("/version").status()).isEqualTo(200);
            assertThat(stranger.get("/version").status()).isEqualTo(403);
            assertThat(early.isDone()).isFalse();

            try (CapturedMember _ =
                    CapturedMember.start(
                            dir.resolve("absent"),
                            OutputStream.nullOutputStream(),
                            "--name=absent",
                            "--listen-peer-urls=" + absent,
                            "--initial-advertise-peer-urls=" + absent,
                            "--initial-cluster=default=" + peer + ",absent=" + absent)) {
                assertThat(early.get().status()).isEqualTo(200);
            }
        }
    }
}
