package dev.plinth.lab.compare;

import dev.plinth.lab.conditions.ResourceLimits;
import dev.plinth.lab.torture.cluster.ProcessReaper;
import dev.plinth.tools.cluster.MemberProcess;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.OpenFlag;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.handler.ssl.SslContext;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The process of one member of a {@link PeerCluster}, which a benchmark measures. "Peer" in the
 * class names means one of the compared servers, such as etcd or Plinth; the peer URL and port are
 * raft's, as usual. This class stops and restarts the member, and reads its CPU time and memory
 * from {@code /proc}.
 */
public final class PeerProcess extends MemberProcess {
    private static final String READY_MESSAGE = "ready to serve client requests";

    /** A start with ten million keys may take minutes. */
    private static final Duration START_TIMEOUT = Duration.ofMinutes(10);

    private static final Duration STOP_TIMEOUT = Duration.ofSeconds(30);
    private static final Duration SLOW_POLL_INTERVAL = Duration.ofMillis(100);
    private static final int LOG_LINES = 20;

    /** Linux reports CPU times in hundredths of a second. */
    private static final double TICKS_PER_SECOND = 100;

    private static final int SECTOR_BYTES = 512;

    private final String serverName;
    private final String host;
    private final Path deviceStatistics;
    private final int advertisedPeerPort;
    private final @Nullable SslContext clientTls;
    private final ProcessReaper reaper;

    /**
     * Creates a member that does not run yet.
     *
     * @param serverName the name of the server under test, which all its members share
     * @param number the member's number, from 1
     * @param dataParentDir the folder in which the member gets its data directory
     * @param advertisedPeerPort the port that the other members dial
     * @param clientTls how to connect to the member; null for plain text
     * @param reaper ends the member if the benchmark is killed
     */
    PeerProcess(
            String serverName,
            int number,
            Path dataParentDir,
            Path logDir,
            String host,
            int clientPort,
            int advertisedPeerPort,
            @Nullable SslContext clientTls,
            ProcessReaper reaper)
            throws IOException {
        super(
                serverName + number,
                dataParentDir.resolve(serverName + number + ".etcd"),
                logDir.resolve(serverName + number + ".log"),
                clientPort);
        this.serverName = serverName;
        this.host = host;
        this.deviceStatistics = ResourceLimits.deviceOf(dataParentDir).resolve("stat");
        this.advertisedPeerPort = advertisedPeerPort;
        this.clientTls = clientTls;
        this.reaper = reaper;
    }

    @Override
    protected Process launch(ProcessBuilder builder) throws IOException {
        return reaper.start(builder);
    }

    @Override
    public String host() {
        return host;
    }

    @Override
    protected String url(int port) {
        return clientTls == null ? super.url(port) : "https://" + host + ":" + port;
    }

    String clientUrl() {
        return url(clientPort());
    }

    @Override
    public String peerUrl() {
        return url(advertisedPeerPort);
    }

    @Override
    protected NettyChannelBuilder configureSecurity(NettyChannelBuilder channel) {
        return clientTls == null ? super.configureSecurity(channel) : channel.sslContext(clientTls);
    }

    /**
     * Waits until the log of each member says that it is ready.
     *
     * @throws IOException with the end of the log if one does not start
     */
    public static void awaitReady(List<PeerProcess> members)
            throws IOException, InterruptedException {
        try {
            awaitAll(members, member -> member.hasLogged(READY_MESSAGE), START_TIMEOUT, LOG_LINES);
        } catch (IOException e) {
            members.forEach(PeerProcess::kill);
            throw new IOException(
                    members.getFirst().serverName + " did not start:\n" + e.getMessage(), e);
        }
    }

    /**
     * Stops the member with a signal, as an operator does, and starts it again with its data.
     *
     * @return nanoseconds from the start of the process until its log says that it is ready
     * @throws IOException if it does not start
     */
    public long restart() throws IOException, InterruptedException {
        stop();
        return timedStart();
    }

    /**
     * Restarts the server like {@link #restart}, for a benchmark that times the clients and not the
     * start. It reads the log less often, because reading takes processor time from the servers.
     */
    public void restartUntimed() throws IOException, InterruptedException {
        stop();
        startAgain();
        awaitAll(List.of(this), PeerProcess::sleepThenCheckReady, START_TIMEOUT, LOG_LINES);
    }

    /**
     * Sleeps, so that the caller polls less often, and then returns whether the member is ready.
     */
    private boolean sleepThenCheckReady() throws InterruptedException {
        Thread.sleep(SLOW_POLL_INTERVAL);
        return hasLogged(READY_MESSAGE);
    }

    /**
     * Replaces the process by one that starts with {@code --take-over}, and returns when the new
     * process serves and the old one has ended.
     *
     * @throws IOException if the new one fails
     */
    public void takeOver() throws IOException, InterruptedException {
        ProcessHandle old =
                ProcessHandle.of(pid())
                        .orElseThrow(() -> new IOException(memberName() + " has exited"));
        Process next = launch(prepareNextProcess("--take-over"));
        try {
            // Wait for an exit, because polling the log would take processor time from the servers.
            CompletableFuture.anyOf(old.onExit(), next.onExit())
                    .get(START_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException _) {
            // The old process still runs.
        }
        if (old.isAlive()) {
            next.destroyForcibly();
            throw new IOException(
                    "the take-over of %s has failed; its log ends with:%n%s"
                            .formatted(memberName(), endOfLog(LOG_LINES)));
        }
        setProcess(next);
        awaitReady(List.of(this));
    }

    /**
     * Removes the files of the stopped member from the page cache, as a restart of the machine
     * does.
     */
    void dropCache() throws IOException {
        Disk disk = new LinuxDisk();
        try (Stream<Path> paths = Files.walk(dataDir())) {
            for (Path path : paths.filter(Files::isRegularFile).toList()) {
                try (DiskFile file = disk.open(path, /* mode= */ 0, OpenFlag.READ)) {
                    file.fdatasync(); // dirty pages would stay
                    file.dropCache(0, file.size());
                }
            }
        }
    }

    Path databaseFile() {
        return dataDir().resolve("member/snap/db");
    }

    /** Starts the stopped member, and returns the nanoseconds until it is ready. */
    long timedStart() throws IOException, InterruptedException {
        long start = System.nanoTime();
        startAgain();
        awaitReady(List.of(this));
        return System.nanoTime() - start;
    }

    void stop() {
        stop(STOP_TIMEOUT);
    }

    String serverName() {
        return serverName;
    }

    /** CPU time so far, user and system. */
    double cpuSeconds() throws IOException {
        String stat = Files.readString(proc("stat"));
        // The program's name, in parentheses, comes before these fields and may contain spaces.
        // Counted from 0 after the name, fields 11 and 12 are the times in user and system mode.
        String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
        return (Long.parseLong(fields[11]) + Long.parseLong(fields[12])) / TICKS_PER_SECOND;
    }

    /** Peak resident memory so far, including mapped files. */
    long peakResidentBytes() throws IOException {
        return statusKilobytes("VmHWM:") * 1024;
    }

    /** Current resident memory, including mapped files. */
    long residentBytes() throws IOException {
        return statusKilobytes("VmRSS:") * 1024;
    }

    /** Current resident memory without mapped files. */
    long anonymousBytes() throws IOException {
        return (statusKilobytes("RssAnon:") + statusKilobytes("RssShmem:")) * 1024;
    }

    /** Current resident memory, with pages divided among the processes that share them. */
    long proportionalBytes() throws IOException {
        return kilobytes("smaps_rollup", "Pss:") * 1024;
    }

    /**
     * Bytes written to the device of the data directory, by any process; 0 if the device has no
     * statistics.
     */
    long deviceBytesWritten() throws IOException {
        if (!Files.exists(deviceStatistics)) {
            return 0;
        }
        String[] fields = Files.readString(deviceStatistics).trim().split("\\s+");
        return Long.parseLong(fields[6]) * SECTOR_BYTES; // sectors written
    }

    private long statusKilobytes(String label) throws IOException {
        return kilobytes("status", label);
    }

    private long kilobytes(String file, String label) throws IOException {
        for (String line : Files.readAllLines(proc(file))) {
            if (line.startsWith(label)) {
                return Long.parseLong(line.substring(label.length()).replaceAll("[^0-9]", ""));
            }
        }
        return 0;
    }

    private Path proc(String file) {
        return Path.of("/proc", String.valueOf(pid()), file);
    }
}
