package dev.plinth.lab.torture;

import dev.plinth.client.Bytes;
import dev.plinth.client.EtcdException;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Range;
import dev.plinth.client.RetryPolicy;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A member process, and the faults that can be injected into it. Whoever injects a fault holds
 * {@link #lock}, so there is one fault at a time.
 */
final class Member implements AutoCloseable {
    private static final int STOP_SECONDS = 60;
    private static final int LOG_LINES_SHOWN = 15;
    private static final Duration RESPONSE_LIMIT = Duration.ofSeconds(2);
    private static final long RETRY_MILLIS = 250;

    /** What the kernel, Plinth and etcd call it. */
    private static final String DISK_IS_FULL = "no space left on device";

    /**
     * The errors of a new member that exits because the others are down or do not know it yet. As
     * with etcd, the operator must start it again.
     */
    private static final List<String> CANNOT_JOIN_YET =
            List.of("could not retrieve cluster information", "member count is unequal");

    /** Held for the duration of a fault. */
    final ReentrantLock lock = new ReentrantLock();

    private final String name;
    private final Path folder;
    private final int firstPort;
    private final Program program;
    private final Guardian guardian;
    private final Consumer<String> onDeath;
    private final @Nullable SmallDisk disk;

    /** Replaced each time the member comes back. */
    private volatile PlinthClient client;

    private String processName;
    private List<String> lastCommand = List.of();
    private volatile @Nullable Process process;

    /** Whether there is no space on the disk right now. */
    private boolean isDiskFull;

    /** Whether the disk was full at some time since the process started. */
    private boolean hasMetFullDisk;

    /** Length of the log when the process started. */
    private long logStart;

    /**
     * Creates a member that does not run yet.
     *
     * @param folder of the cluster
     * @param firstPort for clients. The next port is the one where the member listens for peers,
     *     and the one after that is where the peers connect.
     * @param disk for the data; null to keep it in the cluster's folder
     * @param onDeath receives the end of the log if the process exits on its own
     */
    Member(
            String name,
            Path folder,
            int firstPort,
            Program program,
            Guardian guardian,
            @Nullable SmallDisk disk,
            Consumer<String> onDeath) {
        this.name = name;
        this.folder = folder;
        this.firstPort = firstPort;
        this.program = program;
        this.guardian = guardian;
        this.onDeath = onDeath;
        this.disk = disk;
        this.processName = name;
        this.client = newClient();
    }

    private PlinthClient newClient() {
        return PlinthClient.builder(endpoint())
                .retry(RetryPolicy.NONE)
                .checksHealth(false)
                .defaultDeadline(RESPONSE_LIMIT)
                .build();
    }

    String name() {
        return name;
    }

    Program program() {
        return program;
    }

    String endpoint() {
        return "127.0.0.1:" + firstPort;
    }

    int listenPort() {
        return firstPort + 1;
    }

    int peerPort() {
        return firstPort + 2;
    }

    String peerUrl() {
        return "http://127.0.0.1:" + peerPort();
    }

    /** A client that talks to this member only, for administration. */
    PlinthClient client() {
        return client;
    }

    /** This member's part of {@code --initial-cluster}. */
    String inCluster() {
        return processName + "=" + peerUrl();
    }

    private Path dataDir() {
        return (disk == null ? folder : disk.folder()).resolve(processName);
    }

    private Path log() {
        return folder.resolve(name + ".log");
    }

    /** Starts the member with an empty data directory. */
    void start(String cluster, String state, List<String> flags) throws IOException {
        String clientUrl = "http://" + endpoint();
        List<String> command = new ArrayList<>(disk == null ? List.of() : disk.entry());
        command.addAll(program.words());
        command.addAll(
                List.of(
                        "--name=" + processName,
                        "--data-dir=" + dataDir(),
                        "--listen-client-urls=" + clientUrl,
                        "--advertise-client-urls=" + clientUrl,
                        "--listen-peer-urls=http://127.0.0.1:" + listenPort(),
                        "--initial-advertise-peer-urls=" + peerUrl(),
                        "--initial-cluster=" + cluster,
                        "--initial-cluster-state=" + state));
        command.addAll(flags);
        lastCommand = command;
        restart();
    }

    /** Starts the member with the data that it has. */
    synchronized void restart() throws IOException {
        File log = log().toFile();
        logStart = log.length();
        Process started =
                guardian.start(
                        new ProcessBuilder(lastCommand)
                                .redirectInput(new File("/dev/null"))
                                .redirectOutput(ProcessBuilder.Redirect.appendTo(log))
                                .redirectError(ProcessBuilder.Redirect.appendTo(log)));
        process = started;
        hasMetFullDisk = isDiskFull;
        var _ = started.onExit().thenAccept(this::exited);
    }

    /**
     * Handles the exit of a process. Whoever stops it on purpose detaches it first, and then
     * nothing happens here.
     *
     * <p>A member that cannot write exits. It may take so long that the disk has space again by
     * then, so it is restarted here as well as by {@link #startIfEnded}.
     */
    private void exited(Process ended) {
        String reason = "exit code " + ended.exitValue() + "\n" + endOfLog();
        synchronized (this) {
            if (!ended.equals(process)) {
                return;
            }
            process = null;
            boolean isOutOfSpace = hasMetFullDisk && hasLogged(DISK_IS_FULL);
            if (isOutOfSpace && isDiskFull) {
                return;
            }
            if (isOutOfSpace || CANNOT_JOIN_YET.stream().anyMatch(this::hasLogged)) {
                try {
                    restart();
                    return;
                } catch (IOException e) {
                    reason = e + "\n" + reason;
                }
            }
        }
        onDeath.accept(reason);
    }

    synchronized boolean runs() {
        return process != null;
    }

    /** Kills the process. This is like a power cut, except that the page cache survives. */
    void kill() throws InterruptedException {
        Process running = detach();
        if (running != null) {
            var _ = running.destroyForcibly().waitFor();
        }
    }

    /** Stops the process as an operator does. Returns false if it had to be killed. */
    boolean stop() throws InterruptedException {
        Process running = detach();
        if (running == null) {
            return true;
        }
        running.destroy();
        if (running.waitFor(STOP_SECONDS, TimeUnit.SECONDS)) {
            return true;
        }
        var _ = running.destroyForcibly().waitFor();
        return false;
    }

    private synchronized @Nullable Process detach() {
        Process running = process;
        process = null;
        return running;
    }

    /** Suspends all threads. The sockets stay open. */
    void pause() throws IOException, InterruptedException {
        signal("STOP");
    }

    /** Resumes the suspended process. */
    void resume() throws IOException, InterruptedException {
        signal("CONT");
    }

    private void signal(String signal) throws IOException, InterruptedException {
        Process running = process;
        if (running != null) {
            // This fails if the process has exited in the meantime.
            var _ =
                    new ProcessBuilder("kill", "-" + signal, "" + running.pid())
                            .redirectError(ProcessBuilder.Redirect.DISCARD)
                            .start()
                            .waitFor();
        }
    }

    /** Fills the member's disk, if it has a small one. The process may exit because of that. */
    void fillDisk() {
        synchronized (this) {
            isDiskFull = true;
            hasMetFullDisk = true;
        }
        if (disk != null) {
            disk.fill();
        }
    }

    /** Frees the disk space again. */
    void emptyDisk() throws IOException {
        if (disk != null) {
            disk.empty();
        }
    }

    /** Restarts the process if the full disk made it exit. */
    synchronized void startIfEnded() throws IOException {
        isDiskFull = false;
        if (!runs()) {
            restart();
        }
    }

    /**
     * Waits until the member answers a linearizable read. Returns false if it exits or takes too
     * long.
     */
    boolean awaitServing(Duration most) throws InterruptedException {
        long limit = System.nanoTime() + most.toNanos();
        while (true) {
            // A client that has failed for long waits up to two minutes before it reconnects.
            PlinthClient fresh = newClient();
            try {
                var _ = fresh.kv().range(Range.key(Bytes.of("ready")));
                PlinthClient old = client;
                client = fresh;
                old.close();
                return true;
            } catch (EtcdException _) {
                fresh.close();
                if (!runs() || System.nanoTime() > limit) {
                    return false;
                }
                Thread.sleep(RETRY_MILLIS);
            }
        }
    }

    /** Whether the member believes that it is the leader. */
    boolean isLeader() {
        try {
            return runs() && client.maintenance().status().isLeader();
        } catch (EtcdException _) {
            return false;
        }
    }

    /** Deletes all data. The next process gets another name. */
    void forget(int generation) throws IOException {
        delete(disk == null ? dataDir() : disk.seenFromOutside(dataDir()));
        processName = name + "-" + generation;
    }

    /** Deletes a folder and everything in it. */
    static void delete(Path folder) throws IOException {
        if (!Files.exists(folder)) {
            return;
        }
        try (Stream<Path> files = Files.walk(folder)) {
            for (Path file : files.sorted(java.util.Comparator.reverseOrder()).toList()) {
                Files.deleteIfExists(file);
            }
        }
    }

    /** Whether the last process has written this text to its log. */
    private boolean hasLogged(String text) {
        try (InputStream in = Files.newInputStream(log())) {
            in.skipNBytes(logStart);
            return new String(in.readAllBytes(), StandardCharsets.UTF_8).contains(text);
        } catch (IOException _) {
            return false;
        }
    }

    /** The last lines of the log. */
    String endOfLog() {
        try {
            List<String> lines = Files.readAllLines(log());
            return String.join(
                    "\n", lines.subList(Math.max(0, lines.size() - LOG_LINES_SHOWN), lines.size()));
        } catch (IOException e) {
            return "no log: " + e.getMessage();
        }
    }

    @Override
    public void close() {
        client.close();
        Process running = detach();
        if (running != null) {
            var _ = running.destroyForcibly().onExit().join();
        }
    }

    @Override
    public String toString() {
        return name;
    }
}
