package dev.plinth.tools.replay;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.cli.Console;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.tools.ctl.CtlTool;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What commands of ctl leave behind in the cluster when a signal ends them. */
class SignalledCommandsIT {
    private static final long LIMIT_NANOS = TimeUnit.SECONDS.toNanos(60);

    /** A mistake shows long before so many reads are answered. */
    private static final int READS = 50;

    private static final int SIGTERM = 15;

    private final String client = "127.0.0.1:" + LoopbackPorts.free();

    @TempDir private Path folder = Path.of("");

    private TestServer etcd() throws Exception {
        String peer = "http://127.0.0.1:" + LoopbackPorts.free();
        TestServer server =
                TestServer.start(
                        List.of(
                                Peers.etcd().toString(),
                                "--data-dir=data",
                                "--listen-client-urls=http://" + client,
                                "--advertise-client-urls=http://" + client,
                                "--listen-peer-urls=" + peer,
                                "--initial-advertise-peer-urls=" + peer,
                                "--initial-cluster=default=" + peer),
                        folder);
        server.awaitReady();
        return server;
    }

    private ToolRun ctl(String... words) {
        List<String> all = new ArrayList<>(List.of("--endpoints=" + client));
        all.addAll(List.of(words));
        return new ToolRun("ctl", all, Map.of(), folder);
    }

    private String keys(String prefix) throws InterruptedException {
        ToolRun get = ctl("get", "--prefix", "--keys-only", prefix);
        assertThat(get.await(LIMIT_NANOS)).isZero();
        return get.out.text();
    }

    @Test
    void signalReleasesTheLockOnlyAfterTheProgramHasEnded() throws Exception {
        Path pipe = folder.resolve("pipe");
        assertThat(new ProcessBuilder("mkfifo", pipe.toString()).start().waitFor()).isZero();
        try (TestServer _ = etcd()) {
            ToolRun lock = ctl("lock", "name", "--", "sh", "-c", "echo held; cat " + pipe);
            assertThat(lock.out.await(Pattern.compile("held"), LIMIT_NANOS)).isTrue();
            Thread signal = Thread.ofVirtual().start(() -> lock.signal("TERM"));
            for (int i = 0; i < READS; i++) {
                assertThat(keys("name/")).startsWith("name/");
            }
            Files.writeString(pipe, "done\n");
            assertThat(lock.await(LIMIT_NANOS)).isZero();
            assertThat(lock.out.text()).isEqualTo("held\ndone\n");
            assertThat(keys("name/")).isEmpty();
            signal.interrupt();
            signal.join();
        }
    }

    /** The JVM's own handler would delay the end by 300 ms. */
    @Test
    void watchLeavesSignalsToTheKernel() throws Exception {
        try (TestServer _ = etcd()) {
            assertThat(ctl("put", "key", "value").await(LIMIT_NANOS)).isZero();
            Process watch =
                    new ProcessBuilder(
                                    Launcher.program().toString(),
                                    "ctl",
                                    "--endpoints=" + client,
                                    "watch",
                                    "--rev=1",
                                    "key")
                            .start();
            try {
                assertThat(watch.inputReader(StandardCharsets.UTF_8).readLine()).isEqualTo("PUT");
                String status = Files.readString(Path.of("/proc/" + watch.pid() + "/status"));
                String caught = status.replaceFirst("(?s).*SigCgt:\\s+(\\w+).*", "$1");
                assertThat(Long.parseUnsignedLong(caught, 16) & (1L << (SIGTERM - 1))).isZero();
                watch.destroy();
                assertThat(watch.waitFor()).isEqualTo(128 + SIGTERM);
            } finally {
                watch.destroyForcibly();
            }
        }
    }

    @Test
    void endedCheckLeavesNoKeys() throws Exception {
        String prefix = "/etcdctl-check-perf/";
        AtomicReference<Runnable> onEnd = new AtomicReference<>(() -> {});
        Console unheard =
                Console.of(
                        InputStream.nullInputStream(),
                        OutputStream.nullOutputStream(),
                        OutputStream.nullOutputStream());
        List<String> words = List.of("--endpoints=" + client, "check", "perf", "--load=m");
        try (TestServer _ = etcd()) {
            Thread check =
                    Thread.ofVirtual()
                            .start(() ->
                                    CtlTool.run(
                                            unheard,
                                            Map.of(),
                                            folder,
                                            release -> {
                                                onEnd.set(release);
                                                return () -> {};
                                            },
                                            words));
            ToolRun watch = ctl("watch", "--prefix", "--rev=1", prefix);
            assertThat(watch.out.await(Pattern.compile("PUT"), LIMIT_NANOS)).isTrue();
            watch.signal("INT");
            onEnd.get().run();
            for (int i = 0; i < READS; i++) {
                assertThat(keys(prefix)).isEmpty();
            }
            check.interrupt();
            check.join();
        }
    }
}
