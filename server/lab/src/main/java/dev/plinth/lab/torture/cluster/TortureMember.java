package dev.plinth.lab.torture.cluster;

import dev.plinth.client.EtcdException;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.RetryPolicy;
import dev.plinth.client.engine.TlsFiles;
import dev.plinth.lab.conditions.Conditions;
import dev.plinth.lab.conditions.ResourceLimits;
import dev.plinth.tools.cluster.Folders;
import dev.plinth.tools.cluster.MemberProcess;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One member of a torture round: its process, and the faults that can be injected into it. It
 * reports a process that exits although no fault explains that. Whoever injects a fault holds
 * {@link #faultLock}, so there is one fault at a time.
 */
public final class TortureMember extends MemberProcess implements AutoCloseable {
    private static final int EXIT_KILLED = 128 + 9;

    static final int LOG_LINES = 15;

    /** A limit of writes per second that no disk reaches, so it stands for no limit. */
    private static final int FULL_SPEED = 100_000_000;

    /** The deadline of each call of a {@link #newClient}. */
    public static final Duration CALL_TIMEOUT = Duration.ofSeconds(8);

    /** The error text of a full disk, which is the same in the kernel, Plinth and etcd. */
    private static final String DISK_IS_FULL = "no space left on device";

    /**
     * The errors of a new member that exits because the others are down or do not know it yet. As
     * with etcd, the operator must start it again.
     */
    private static final List<String> CANNOT_JOIN_YET =
            List.of("could not retrieve cluster information", "member count is unequal");

    /** The lock that the injector of a fault holds while the fault lasts. */
    public final ReentrantLock faultLock = new ReentrantLock();

    private final String name;
    private final String host;
    private final StoreAccess mainStore;
    private final MemberProgram program;
    private final ProcessReaper reaper;
    private final Consumer<String> onUnexpectedExit;
    private final @Nullable PrivateMount disk;
    private final @Nullable ClusterTls tls;

    /**
     * The control group that limits the member's disk writes; null if the speed of its disk cannot
     * be changed.
     */
    private volatile @Nullable ResourceLimits diskLimit;

    /** The process that should be running; null if it was stopped on purpose or has exited. */
    private @Nullable Process expectedProcess;

    /**
     * Whether a <em>take-over</em> is under way, in which a new process replaces the running one.
     * {@link #takeOver} then handles the exits of both processes, and {@link #onExit} ignores them.
     */
    private boolean isTakeOverUnderWay;

    /**
     * Whether this is the old process of a take-over whose new process was killed or failed. If the
     * old process had already handed over, it will exit too.
     */
    private boolean mayHaveHandedOver;

    private volatile boolean hasRejoinedAsLearner;

    /** Whether there is no space on the disk right now. */
    private boolean isDiskFull;

    /** Whether the disk was full at some time since the process started. */
    private boolean hasHadFullDisk;

    /**
     * Creates a member that does not run yet.
     *
     * @param host the loopback address for clients
     * @param firstPort the port for clients. The next port is the one where the member listens for
     *     peers, the third is that of its proxy, to which the peers connect, and the fourth serves
     *     metrics.
     * @param disk the file system for the data; null to keep it in the cluster's folder
     * @param tls null for plain text
     * @param onUnexpectedExit receives the end of the log if the process exits on its own
     */
    TortureMember(
            String name,
            Path folder,
            String host,
            int firstPort,
            MemberProgram program,
            ProcessReaper reaper,
            @Nullable PrivateMount disk,
            @Nullable ClusterTls tls,
            Consumer<String> onUnexpectedExit) {
        super(
                name,
                (disk == null ? folder : disk.mountPoint()).resolve(name),
                folder.resolve(name + ".log"),
                firstPort);
        this.name = name;
        this.program = program;
        this.reaper = reaper;
        this.onUnexpectedExit = onUnexpectedExit;
        this.disk = disk;
        this.tls = tls;
        this.host = host;
        this.mainStore = openStoreAccess(firstPort);
    }

    /** The access to the main store through this member. */
    public StoreAccess mainStore() {
        return mainStore;
    }

    /** Creates an access to the keyspace at this port. The caller must close it. */
    public StoreAccess openStoreAccess(int port) {
        return new StoreAccess(this, () -> clientBuilder(port));
    }

    /** Creates a client for a few calls to the store at this port. The caller must close it. */
    public PlinthClient newClient(int port) {
        return clientBuilder(port).retry(RetryPolicy.NONE).defaultDeadline(CALL_TIMEOUT).build();
    }

    private PlinthClient.Builder clientBuilder(int port) {
        PlinthClient.Builder builder = PlinthClient.builder(host + ":" + port).checksHealth(false);
        return tls == null ? builder : builder.tls(tls.forClients());
    }

    @Override
    protected String url(int port) {
        return (tls == null ? "http://" : "https://")
                + (port == clientPort() ? host : ClusterTls.HOST)
                + ":"
                + port;
    }

    String clientUrl() {
        return url(clientPort());
    }

    @Nullable TlsFiles tlsFiles() {
        return tls == null ? null : tls.forTools();
    }

    /** The flags that lead {@code plinth ctl} to this member. */
    public List<String> ctlFlags() {
        List<String> flags = new ArrayList<>(List.of("--endpoints=" + clientUrl()));
        flags.addAll(tls == null ? List.of() : tls.ctlFlags());
        return flags;
    }

    public String name() {
        return name;
    }

    MemberProgram program() {
        return program;
    }

    /** The port at which the member listens for peers. Only its proxy connects to it. */
    int peerListenPort() {
        return clientPort() + 1;
    }

    /** The port of the member's proxy, to which its peers connect. */
    int proxyPort() {
        return clientPort() + 2;
    }

    @Override
    protected int metricsPort() {
        return clientPort() + 3;
    }

    /** The URL of the health check, without TLS. */
    public URI healthUrl() {
        return URI.create("http://127.0.0.1:" + metricsPort() + "/health");
    }

    @Override
    public String peerUrl() {
        return url(proxyPort());
    }

    /** A client that talks to this member only, for administration. */
    public PlinthClient client() {
        return mainStore.client();
    }

    /**
     * Starts the member with an empty data directory. It leaves out those {@code flags} that its
     * program lacks.
     *
     * @param state the value of {@code --initial-cluster-state}
     */
    void start(List<TortureMember> cluster, String state, List<String> flags) throws IOException {
        List<String> command = new ArrayList<>(disk == null ? List.of() : disk.nsenterPrefix());
        command.addAll(program.commandWords());
        // Skip the warm-up: the test kills members too often for it to pay off.
        List<String> memberFlags =
                new ArrayList<>(program.filterSupported(List.of("--warm-up=false")));
        memberFlags.addAll(program.filterSupported(flags));
        memberFlags.add("--initial-cluster-state=" + state);
        memberFlags.add("--listen-metrics-urls=http://127.0.0.1:" + metricsPort());
        if (tls != null) {
            memberFlags.addAll(tls.flags());
        }
        ResourceLimits limit = diskLimit;
        start(limit == null ? command : limit.wrapCommand(command), cluster, memberFlags);
    }

    /** Makes {@link #limitDiskWrites} work from the next start on. */
    void prepareDiskLimit(Path folder) throws IOException {
        diskLimit =
                newDiskLimit(
                        disk instanceof FreezableDisk
                                ? disk.seenFromOutside(disk.mountPoint())
                                : folder);
    }

    /**
     * Creates a limit for the disk of a folder, at full speed.
     *
     * @throws IOException with the reason if this machine or user cannot create such a limit
     */
    public static ResourceLimits newDiskLimit(Path folder) throws IOException {
        return ResourceLimits.create(
                ResourceLimits.MOUNT,
                new Conditions(
                        /* isSecure= */ false,
                        /* milliCores= */ 0,
                        /* diskWritesPerSecond= */ FULL_SPEED,
                        /* roundTrip= */ Duration.ZERO),
                ResourceLimits.deviceOf(folder));
    }

    /** Limits the member's disk writes per second, if it was prepared for that; 0 for no limit. */
    public void limitDiskWrites(int perSecond) throws IOException {
        ResourceLimits limit = diskLimit;
        if (limit != null) {
            limit.limitWrites(perSecond == 0 ? FULL_SPEED : perSecond);
        }
    }

    @Override
    public synchronized void startAgain() throws IOException {
        super.startAgain();
        hasHadFullDisk = isDiskFull;
    }

    @Override
    protected synchronized Process launch(ProcessBuilder builder) throws IOException {
        Process started = reaper.start(builder);
        watchForExit(started, /* hasHadSuccessor= */ false);
        return started;
    }

    private synchronized void watchForExit(Process running, boolean hasHadSuccessor) {
        expectedProcess = running;
        isTakeOverUnderWay = false;
        mayHaveHandedOver = hasHadSuccessor;
        // Handle the exit on another thread, even if the process has exited already. That thread
        // needs this object's monitor, so it waits until the caller has finished the start.
        var _ = running.onExit().thenAcceptAsync(this::onExit);
    }

    public boolean canBeTakenOver() {
        return program.hasFlag("--take-over");
    }

    /**
     * Starts a process with {@code --take-over}, and returns when only the old or the new process
     * is left.
     *
     * @param kill which of the two processes to kill, and when; null to kill neither
     * @throws IOException if the take-over fails for another reason
     */
    public void takeOver(@Nullable TakeOverKill kill) throws IOException, InterruptedException {
        TakeOverRun run;
        synchronized (this) {
            if (expectedProcess == null) {
                throw new IOException(this + " has no process to take over from");
            }
            ProcessBuilder next =
                    TakeOverRun.withHoldOption(prepareNextProcess(TakeOverRun.FLAGS), kill);
            run = new TakeOverRun(this, expectedProcess, reaper.start(next));
            isTakeOverUnderWay = true;
        }
        Process survivor = run.oldProcess();
        try {
            survivor = run.awaitSurvivor(kill);
        } catch (IOException e) {
            if (run.hasNewProcessKilledOld() && run.newProcess().isAlive()) {
                survivor = run.newProcess();
            }
            throw e;
        } finally {
            boolean isOld = survivor.equals(run.oldProcess());
            if (isOld) {
                run.newProcess().destroyForcibly();
            }
            setProcess(survivor);
            watchForExit(survivor, isOld);
        }
    }

    /**
     * Handles the exit of a process. Whoever stops it on purpose clears {@link #expectedProcess}
     * first, and then nothing happens here.
     *
     * <p>A member whose disk is full exits. Usually {@link #recoverFromFullDisk} restarts it. If
     * the exit comes only after that call, this method restarts it.
     */
    private void onExit(Process ended) {
        String reason = "exit code " + ended.exitValue() + "\n" + endOfLog();
        synchronized (this) {
            if (!ended.equals(expectedProcess) || isTakeOverUnderWay) {
                return;
            }
            expectedProcess = null;
            boolean isOutOfSpace = hasHadFullDisk && hasLogged(DISK_IS_FULL);
            if (isOutOfSpace && isDiskFull) {
                return;
            }
            // The process had already handed over when its successor was killed, so neither is
            // left.
            boolean hasHandedOver =
                    mayHaveHandedOver && ended.exitValue() == 0 && hasLogged("hand-over: complete");
            // The round killed the process just after it had refused its successor. Or the
            // successor killed it, and the round then killed the successor.
            boolean wasKilledInTakeOver =
                    mayHaveHandedOver
                            && ended.exitValue() == EXIT_KILLED
                            && (hasLogged("take-over: refused")
                                    || hasLogged(TakeOverRun.KILLED_OLD));
            if (isOutOfSpace
                    || hasHandedOver
                    || wasKilledInTakeOver
                    || CANNOT_JOIN_YET.stream().anyMatch(this::hasLogged)) {
                try {
                    startAgain();
                    return;
                } catch (IOException e) {
                    reason = e + "\n" + reason;
                }
            }
        }
        onUnexpectedExit.accept(reason);
    }

    /** A member that has exited counts as running until {@link #onExit} has handled the exit. */
    @Override
    public synchronized boolean isRunning() {
        return expectedProcess != null;
    }

    /**
     * Also thaws the disk, because a process cannot exit while it waits for a frozen one. The
     * signal comes first, so that the process cannot store what it has queued.
     */
    @Override
    public void kill() {
        synchronized (this) {
            if (expectedProcess != null) {
                var _ = expectedProcess.toHandle().destroyForcibly();
            }
            expectExit();
        }
        if (disk instanceof FreezableDisk freezable) {
            try {
                freezable.thaw();
            } catch (IOException _) {
                // The disk has been closed, which thaws it too.
            }
        }
        super.kill();
    }

    @Override
    public boolean stop(Duration limit) {
        expectExit();
        return super.stop(limit);
    }

    private synchronized void expectExit() {
        expectedProcess = null;
    }

    /** Fills the member's disk, if it has a small one. The process may exit because of that. */
    public void fillDisk() {
        synchronized (this) {
            isDiskFull = true;
            hasHadFullDisk = true;
        }
        if (disk instanceof SmallDisk small) {
            small.fill();
        }
    }

    public void freeDiskSpace() throws IOException {
        if (disk instanceof SmallDisk small) {
            small.removeFiller();
        }
    }

    public boolean canFreezeDisk() {
        return disk instanceof FreezableDisk;
    }

    /** Makes all writes to the member's disk hang, if it {@link #canFreezeDisk can}. */
    public FreezableDisk.Freeze freezeDisk() throws IOException {
        return disk instanceof FreezableDisk freezable ? freezable.freeze() : () -> {};
    }

    /**
     * Notes that the disk has space again, and restarts the process if the full disk made it exit.
     */
    public synchronized void recoverFromFullDisk() throws IOException {
        isDiskFull = false;
        if (!isRunning()) {
            startAgain();
        }
    }

    /**
     * Waits until the member responds to a linearizable read. Returns false if it exits or takes
     * too long.
     */
    public boolean awaitServing(Duration timeout) throws InterruptedException {
        return mainStore.awaitServing(timeout);
    }

    boolean isLeader() {
        try {
            return isRunning() && client().maintenance().status().isLeader();
        } catch (EtcdException _) {
            return false;
        }
    }

    /**
     * Deletes the member's data, and gives its next process a new name that ends with {@code
     * generation}.
     */
    void wipeAndRename(int generation) throws IOException {
        Folders.delete(accessibleDataDir());
        rename(name + "-" + generation);
    }

    /** The data directory, as this process can open it. */
    private Path accessibleDataDir() {
        return disk == null ? dataDir() : disk.seenFromOutside(dataDir());
    }

    public Path keyspacesFolder() {
        return accessibleDataDir().resolve("keyspaces");
    }

    /**
     * Notes that the member will rejoin as a learner, so that {@link #isExpectedLearnerRefusal}
     * excuses its refusals.
     */
    public void expectLearner() {
        hasRejoinedAsLearner = true;
    }

    /** Whether this is a refusal that a fault has caused: as in etcd, a learner serves no watch. */
    public boolean isExpectedLearnerRefusal(EtcdException failure) {
        return hasRejoinedAsLearner
                && String.valueOf(failure.getMessage()).contains("rpc not supported for learner");
    }

    /**
     * Starts the member again so that it can be removed from the cluster. The exit that follows its
     * removal is not reported.
     */
    synchronized void startForRemoval() throws IOException {
        startAgain();
        expectExit();
    }

    /** Makes a JVM write the stacks of its threads to the log. */
    public void logThreads() throws IOException, InterruptedException {
        if (isRunning()) {
            var _ = new ProcessBuilder("kill", "-QUIT", "" + pid()).start().waitFor();
        }
    }

    public String endOfLog() {
        return endOfLog(LOG_LINES);
    }

    @Override
    public void close() {
        mainStore.close();
        kill();
        ResourceLimits limit = diskLimit;
        try {
            if (limit != null) {
                limit.close();
            }
        } catch (IOException _) {
            // The empty control group stays behind, which does no harm.
        }
    }

    @Override
    public String toString() {
        return name;
    }
}
