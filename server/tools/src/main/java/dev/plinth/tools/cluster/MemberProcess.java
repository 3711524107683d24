package dev.plinth.tools.cluster;

import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.StatusRequest;
import dev.plinth.api.etcdserverpb.StatusResponse;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.lang.ProcessBuilder.Redirect;
import java.net.URI;
import java.net.URLConnection;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Starts, observes and stops one member of Plinth or etcd as a process on a loopback address. Its
 * output goes to a file. The process outlives this one unless it is stopped. One thread at a time
 * may start and stop it; any thread may look at it.
 */
public class MemberProcess {
    /**
     * The pause between two checks of whether a member is ready. It is short, because benchmarks
     * measure the duration of a start in this way.
     */
    private static final long POLL_MILLIS = 2;

    private static final long ZOMBIE_POLL_MILLIS = 100;

    private static final int LOG_TAIL_BYTES = 64 << 10;
    private static final int METRICS_TIMEOUT_MILLIS = 30_000;
    private static final Pattern METRIC =
            Pattern.compile("(?m)^(\\w+)(?:\\{.*})? (\\d+(?:\\.\\d+)?(?:[eE][-+]?\\d+)?)$");

    private final Path logFile;
    private final int clientPort;
    private volatile String memberName;
    private volatile Path dataDir;
    private volatile List<String> command = List.of();
    private volatile @Nullable ProcessHandle process;

    /** Length of the log when the process started. */
    private volatile long logStart;

    /** Tells whether a member has come up. */
    @FunctionalInterface
    public interface Probe<M> {
        boolean isReady(M member) throws InterruptedException;
    }

    /**
     * Creates a member that does not run yet.
     *
     * @param logFile the file to which each run appends its output
     * @param clientPort the port for clients. The port after it is for peers
     */
    public MemberProcess(String memberName, Path dataDir, Path logFile, int clientPort) {
        this.memberName = memberName;
        this.dataDir = dataDir;
        this.logFile = logFile;
        this.clientPort = clientPort;
    }

    public final String memberName() {
        return memberName;
    }

    public final Path dataDir() {
        return dataDir;
    }

    /** The log of all processes that have run this member. */
    public final Path logFile() {
        return logFile;
    }

    /**
     * Gives the member another name and data directory. The next {@link #start} then starts a new
     * member on the same ports.
     */
    protected final void rename(String newName) {
        memberName = newName;
        dataDir = dataDir.resolveSibling(newName);
    }

    public final int clientPort() {
        return clientPort;
    }

    /** The address on which the member listens. */
    public String host() {
        return "127.0.0.1";
    }

    public final String endpoint() {
        return host() + ":" + clientPort;
    }

    public String peerUrl() {
        return url(clientPort + 1);
    }

    protected String url(int port) {
        return "http://" + host() + ":" + port;
    }

    /**
     * Starts the process, and does not wait for it.
     *
     * @param program the command, to which etcd's flags are added
     * @param cluster all members, including this one
     */
    public final void start(
            List<String> program, List<? extends MemberProcess> cluster, List<String> flags)
            throws IOException {
        String initialCluster =
                cluster.stream()
                        .map(each -> each.memberName() + "=" + each.peerUrl())
                        .collect(Collectors.joining(","));
        List<String> words = new ArrayList<>(program);
        words.addAll(
                List.of(
                        "--name=" + memberName,
                        "--data-dir=" + dataDir,
                        "--listen-client-urls=" + url(clientPort),
                        "--advertise-client-urls=" + url(clientPort),
                        "--listen-peer-urls=" + url(clientPort + 1),
                        "--initial-advertise-peer-urls=" + peerUrl(),
                        "--initial-cluster=" + initialCluster));
        words.addAll(flags);
        command = words;
        startAgain();
    }

    /** Runs the command of the last {@link #start} again, and does not wait for it. */
    public void startAgain() throws IOException {
        setProcess(launch(prepareNextProcess()));
    }

    /**
     * Prepares the command of the last {@link #start} with more flags. From now on, {@link
     * #hasLogged} ignores what is in the log so far.
     */
    protected final ProcessBuilder prepareNextProcess(String... moreFlags) {
        logStart = logFile.toFile().length();
        List<String> words = new ArrayList<>(command);
        words.addAll(List.of(moreFlags));
        return new ProcessBuilder(words)
                .redirectInput(new File("/dev/null"))
                .redirectOutput(Redirect.appendTo(logFile.toFile()))
                .redirectErrorStream(true);
    }

    protected final void setProcess(Process next) {
        process = next.toHandle();
    }

    /** Starts the process. Subclasses override this to start it in another way. */
    protected Process launch(ProcessBuilder builder) throws IOException {
        return builder.start();
    }

    /**
     * Attaches to a process that an earlier command started. The PID may have been reused, so this
     * does nothing unless the process's command line has this member's data directory.
     */
    final void adopt(long pid) {
        try {
            // ProcessHandle only returns the first 4096 bytes of a command line, and a class path
            // is longer.
            byte[] words = Files.readAllBytes(Path.of("/proc/" + pid + "/cmdline"));
            if (new String(words, StandardCharsets.UTF_8)
                    .contains("\0--data-dir=" + dataDir + "\0")) {
                process = ProcessHandle.of(pid).orElse(null);
            }
        } catch (IOException _) {
            // The process has ended.
        }
    }

    /**
     * Waits until all members are ready. Fails as soon as one exits, because the others may need it
     * for a majority.
     *
     * @throws IOException if a member exits or takes too long; the message has the last {@code
     *     logLines} lines of its log
     */
    public static <M extends MemberProcess> void awaitAll(
            List<M> members, Probe<M> probe, Duration limit, int logLines)
            throws IOException, InterruptedException {
        long deadline = System.nanoTime() + limit.toNanos();
        for (M awaited : members) {
            while (!probe.isReady(awaited)) {
                for (M each : members) {
                    if (!each.isRunning()) {
                        throw new IOException(
                                "%s has exited; its log %s ends with:%n%s"
                                        .formatted(
                                                each.memberName(),
                                                each.logFile(),
                                                each.endOfLog(logLines)));
                    }
                }
                if (System.nanoTime() - deadline > 0) {
                    throw new IOException(
                            String.format(
                                    Locale.ROOT,
                                    "%s does not serve after %d s; its log ends with:%n%s",
                                    awaited.memberName(),
                                    limit.toSeconds(),
                                    awaited.endOfLog(logLines)));
                }
                Thread.sleep(POLL_MILLIS);
            }
        }
    }

    public boolean isRunning() {
        ProcessHandle last = process;
        return last != null && last.isAlive();
    }

    /** The id of the last process; 0 if there was none. */
    public final long pid() {
        ProcessHandle last = process;
        return last == null ? 0 : last.pid();
    }

    /** Sends SIGTERM, and does not wait. */
    public final void askToStop() {
        ProcessHandle last = process;
        if (last != null) {
            last.destroy();
        }
    }

    /**
     * Stops the process as an operator does. Returns false if it had to be killed after {@code
     * limit}.
     */
    public boolean stop(Duration limit) {
        askToStop();
        boolean hasEnded = awaitExit(limit);
        kill();
        return hasEnded;
    }

    /** Kills the process. This is like a power cut, except that the page cache survives. */
    public void kill() {
        ProcessHandle last = process;
        if (last != null && last.destroyForcibly()) {
            awaitExit(Duration.ofMinutes(1));
        }
    }

    private boolean awaitExit(Duration limit) {
        ProcessHandle last = process;
        if (last == null) {
            return true;
        }
        CompletableFuture<Boolean> exit = last.onExit().thenApply(_ -> true);
        // onExit() does not complete for a zombie, so wait in steps and check for that.
        for (long left = limit.toMillis(); left > 0; left -= ZOMBIE_POLL_MILLIS) {
            if (exit.copy()
                            .completeOnTimeout(false, ZOMBIE_POLL_MILLIS, TimeUnit.MILLISECONDS)
                            .join()
                    || isZombie(last)) {
                return true;
            }
        }
        return false;
    }

    /**
     * Whether the process has ended, but no parent has reaped it. The JDK counts such a process as
     * alive. It stays so for ever in a container whose first process reaps no orphans.
     */
    private static boolean isZombie(ProcessHandle process) {
        try {
            String status =
                    Files.readString(
                            Path.of("/proc/" + process.pid() + "/status"),
                            StandardCharsets.ISO_8859_1);
            // The state is that of the main thread, which may end before the other threads.
            return status.contains("\nState:\tZ") && status.contains("\nThreads:\t1\n");
        } catch (IOException _) {
            return false;
        }
    }

    /** Suspends the process, as if its machine had stalled. Its sockets stay open. */
    public final void pause() throws IOException, InterruptedException {
        signal("STOP");
    }

    public final void resume() throws IOException, InterruptedException {
        signal("CONT");
    }

    private void signal(String name) throws IOException, InterruptedException {
        ProcessHandle last = process;
        if (last == null || !last.isAlive()) {
            return;
        }
        var kill = new ProcessBuilder("kill", "-" + name, "" + last.pid());
        if (kill.redirectError(Redirect.DISCARD).start().waitFor() != 0 && last.isAlive()) {
            throw new IOException(String.join(" ", kill.command()) + " failed");
        }
    }

    /**
     * Asks the member for its status.
     *
     * @param waitSeconds how long to wait until it serves clients
     * @throws StatusRuntimeException if it does not respond
     */
    public final StatusResponse status(int waitSeconds) {
        ManagedChannel channel =
                configureSecurity(NettyChannelBuilder.forTarget(endpoint())).build();
        try {
            return MaintenanceGrpc.newBlockingStub(channel)
                    .withWaitForReady()
                    .withDeadlineAfter(waitSeconds, TimeUnit.SECONDS)
                    .status(StatusRequest.getDefaultInstance());
        } finally {
            channel.shutdownNow();
        }
    }

    /**
     * Configures the channel of {@link #status}. It uses plain text, unless a subclass overrides
     * this to use TLS.
     */
    protected NettyChannelBuilder configureSecurity(NettyChannelBuilder channel) {
        return channel.usePlaintext();
    }

    /** The port that serves metrics without TLS. */
    protected int metricsPort() {
        return clientPort;
    }

    /** Reads the member's metrics: the value for each name, summed over its labels. */
    public final Map<String, Double> metrics() throws IOException {
        URLConnection page =
                URI.create("http://" + host() + ":" + metricsPort() + "/metrics")
                        .toURL()
                        .openConnection();
        page.setConnectTimeout(METRICS_TIMEOUT_MILLIS);
        page.setReadTimeout(METRICS_TIMEOUT_MILLIS);
        Map<String, Double> values = new HashMap<>();
        try (InputStream body = page.getInputStream()) {
            Matcher line = METRIC.matcher(new String(body.readAllBytes(), StandardCharsets.UTF_8));
            while (line.find()) {
                values.merge(line.group(1), Double.parseDouble(line.group(2)), Double::sum);
            }
        }
        return values;
    }

    /** Whether the member has logged a text since its last start. */
    public final boolean hasLogged(String text) {
        return logFrom(logStart).contains(text);
    }

    public final String endOfLog(int lineCount) {
        List<String> lines =
                logFrom(Math.max(0, logFile.toFile().length() - LOG_TAIL_BYTES)).lines().toList();
        return String.join(
                "\n", lines.subList(Math.max(0, lines.size() - lineCount), lines.size()));
    }

    private String logFrom(long offset) {
        try (InputStream in = Files.newInputStream(logFile)) {
            in.skipNBytes(offset);
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            return "(it cannot be read: " + e.getMessage() + ")";
        }
    }
}
