package dev.plinth.server.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.boot.takeover.SocketTable;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.tls.ListenerSecurity;
import io.netty.util.concurrent.SingleThreadEventExecutor;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The ports that a {@link ClientPort} opens for keyspaces. */
@Timeout(60)
class AddedPortsTest {
    @Test
    void bindThatWaitsForItsLoopDoesNotHoldUpTheMemberAndLeavesNoPortOpen() throws Exception {
        ServerConfig config = WholeMember.config(List.of());
        int number = LoopbackPorts.free();
        CompletableFuture<Void> release = new CompletableFuture<>();
        try (SocketLoops loops = SocketLoops.open(1)) {
            ClientPort clients =
                    ClientPort.open(
                            config,
                            loops,
                            new BoundPorts(
                                    config.listeners(), loops, new SocketTable(QuietLog.create())),
                            new ListenerSecurity(/* client= */ null, /* metrics= */ null),
                            MemoryBudget.unbounded(),
                            QuietLog.create());
            FutureTask<AutoCloseable> opening =
                    new FutureTask<>(() ->
                            clients.listen(
                                    ListenUrl.parse("http://127.0.0.1:" + number),
                                    (_, _) -> {},
                                    new MemoryBudget(1 << 20)));
            try {
                SingleThreadEventExecutor loop = (SingleThreadEventExecutor) loops.peerLoop();
                CompletableFuture<Void> blocked = new CompletableFuture<>();
                loop.execute(() -> {
                    blocked.complete(null);
                    release.join();
                });
                blocked.get();
                Thread.startVirtualThread(opening);
                while (loop.pendingTasks() == 0 && !opening.isDone()) {
                    Thread.onSpinWait();
                }

                // This takes the same lock as the start of the member's own ports.
                assertThat(CompletableFuture.runAsync(clients::close, Thread::startVirtualThread))
                        .succeedsWithin(30, TimeUnit.SECONDS);
            } finally {
                release.complete(null);
            }

            assertThatThrownBy(opening::get).hasRootCauseMessage("the member is stopping");
            new ServerSocket(number, 1, InetAddress.getLoopbackAddress()).close();
        }
    }
}
