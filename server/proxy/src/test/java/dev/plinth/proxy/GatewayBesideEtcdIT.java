package dev.plinth.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.tools.replay.TestServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** What clients see of servers that come and go behind a gateway, beside the one of etcd. */
@Timeout(value = 2, unit = TimeUnit.MINUTES)
class GatewayBesideEtcdIT {
    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    @TempDir private Path folder = Path.of("");

    private final BlockingQueue<Integer> received = new LinkedBlockingQueue<>();
    private final int front = LoopbackPorts.free();

    @FunctionalInterface
    private interface Start {
        AutoCloseable gateway(List<String> words) throws IOException, InterruptedException;
    }

    @Test
    void connectionsAreForwardedAlike() throws Exception {
        List<String> theirs =
                seenThrough(words -> {
                    TestServer gateway = EtcdProcesses.start(words, folder);
                    gateway.awaitOutput(Pattern.compile("ready to proxy client requests"));
                    return gateway;
                });
        List<String> ours =
                seenThrough(words -> {
                    ProxyRun.Running gateway = new ProxyRun().start(words);
                    gateway.awaitReady();
                    return gateway;
                });
        assertThat(theirs).startsWith("a", "b", "a", "b", "a").endsWith("nobody", "b again");
        assertThat(ours).isEqualTo(theirs);
    }

    private List<String> seenThrough(Start start) throws Exception {
        List<String> seen = new ArrayList<>();
        NamedServer first = new NamedServer('a', 0, received);
        NamedServer second = new NamedServer('b', 0, received);
        List<String> words =
                List.of(
                        "gateway",
                        "start",
                        "--listen-addr=127.0.0.1:" + front,
                        "--endpoints=127.0.0.1:%d,127.0.0.1:%d,127.0.0.1:%d"
                                .formatted(first.port(), LoopbackPorts.free(), second.port()),
                        "--retry-delay=50ms");
        try (first;
                second;
                AutoCloseable _ = start.gateway(words)) {
            // The server in the middle is not there.
            for (int i = 0; i < 5; i++) {
                seen.add(greeting());
            }
            seen.add(endedByTheClient());
            seen.add(endedByTheServer());
            first.close();
            seen.add(greeting());
            seen.add(greeting());
            second.close();
            seen.add(greeting());
            try (NamedServer _ = new NamedServer('b', second.port(), received)) {
                String name = greeting();
                while (name.equals("nobody")) {
                    LockSupport.parkNanos(RETRY_NANOS);
                    name = greeting();
                }
                seen.add(name + " again");
            }
        }
        return seen;
    }

    private Socket dial() throws IOException {
        return new Socket(InetAddress.getLoopbackAddress(), front);
    }

    private String greeting() throws IOException {
        try (Socket client = dial()) {
            int name = client.getInputStream().read();
            return name < 0 ? "nobody" : Character.toString(name);
        }
    }

    /** The server gets everything, and the client no response. */
    private String endedByTheClient() throws IOException, InterruptedException {
        try (Socket client = dial()) {
            int name = client.getInputStream().read();
            client.getOutputStream().write(new byte[NamedServer.MANY]);
            client.shutdownOutput();
            return "%c received %d, answered %d"
                    .formatted(name, received.take(), client.getInputStream().read());
        }
    }

    private String endedByTheServer() throws IOException, InterruptedException {
        try (Socket client = dial()) {
            client.getOutputStream().write(NamedServer.ASK);
            int sent = client.getInputStream().readAllBytes().length;
            return "sent %d, then received %d".formatted(sent, received.take());
        }
    }
}
