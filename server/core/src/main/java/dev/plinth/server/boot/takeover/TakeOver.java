package dev.plinth.server.boot.takeover;

import static java.util.Objects.requireNonNull;

import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.boot.process.Lifecycle;
import dev.plinth.server.boot.process.SystemdNotifier;
import dev.plinth.server.boot.takeover.InheritedState.ClosedFiles;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.LockKind;
import dev.plinth.walio.io.OpenFlag;
import java.io.EOFException;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The new process's side of {@code --take-over}, which replaces the running process of a member. It
 * does everything that can fail or take long while the old process still serves. Then it makes the
 * old process stop, and starts the member with the sockets and files that the old process leaves.
 *
 * <p>The locks of the database and of the log keep two processes from writing, as at any start. A
 * third lock, on the data directory, prevents two take-overs at the same time. The old process
 * hands over only while that lock is held.
 */
public final class TakeOver {
    /** For tests: the step after which this process waits until the old one has ended. */
    private static final String HOLD_PROPERTY = "plinth.take-over.hold";

    /**
     * How long the old process may take to prepare. Saving the key index of a large database takes
     * seconds.
     */
    private static final Duration PREPARE_LIMIT = Duration.ofMinutes(5);

    /** How long a process may take to end once it has closed the connection. */
    private static final Duration END_LIMIT = Duration.ofMinutes(1);

    /**
     * How long this process tries again, and how often, if the old one does not hand over although
     * it can. That happens while it restarts its member, for example for a repair.
     */
    private static final Duration RETRY_LIMIT = Duration.ofMinutes(1);

    private static final Duration RETRY_INTERVAL = Duration.ofMillis(200);

    /**
     * How long the old process may take to close its files. Nobody serves meanwhile, so it is then
     * killed, which is as safe as any crash.
     */
    private static final Duration STOP_LIMIT = Duration.ofSeconds(20);

    /** For tests: overrides {@link #STOP_LIMIT}, in milliseconds. */
    private static final String STOP_LIMIT_PROPERTY = "plinth.take-over.stop-limit";

    /** Finds what would make the new member fail, while the old process still serves. */
    @FunctionalInterface
    public interface Checks {
        /** Returns what the old process serves, or throws to refuse the take-over. */
        Served run(RunningProcess old) throws StartException;
    }

    /** Warms up the new process. If it throws, the take-over is refused. */
    @FunctionalInterface
    public interface WarmUpStep {
        void run(BooleanSupplier hasOldProcessEnded) throws IOException;
    }

    private final ServerConfig config;
    private final DataDir dir;
    private final String notifySocket;

    /**
     * The process ID of the systemd service's main process if this is a reload of that service;
     * otherwise null.
     */
    private final @Nullable String mainPid;

    private final Checks checks;
    private final TakeOverResult result;
    private final Clock clock;
    private final Log log;

    /** What the old process served at the last check; null if no process was ever found. */
    private @Nullable Served served;

    private @Nullable DiskFile directoryLock;

    /**
     * The last process that was seen to listen for a take-over. While it runs, it gets no SIGTERM,
     * and this process does not start beside it.
     */
    private @Nullable OtherProcess lastListener;

    /** The old process, from when it is told to stop until this member has started. */
    private @Nullable Predecessor replaced;

    /**
     * The old process, from when this member has started until the outcome is decided. The thread
     * that takes it out decides, so that a take-over never completes after a signal.
     */
    private final AtomicReference<@Nullable Predecessor> undecided = new AtomicReference<>();

    /** The old process while it waits to learn whether this one works; otherwise null. */
    private volatile @Nullable OtherProcess waiting;

    /** Null until the old process has closed its files. */
    private @Nullable ClosedFiles closedFiles;

    /** When the old process was told to stop, for the duration in the log. */
    private long switchNanos;

    public TakeOver(
            ServerConfig config,
            Checks checks,
            Map<String, String> environment,
            Clock clock,
            Log log) {
        this.checks = checks;
        this.result = new TakeOverResult(environment, log);
        this.config = config;
        this.dir =
                new DataDir(
                        new LinuxDisk(),
                        config.identity().dataDir(),
                        config.identity().walDir(),
                        Log.silent());
        this.notifySocket = environment.getOrDefault("NOTIFY_SOCKET", "");
        this.mainPid = notifySocket.isEmpty() ? null : environment.get("MAINPID");
        this.clock = clock;
        this.log = log;
    }

    /**
     * Tells the old process, which has the data open, to stop. Returns what the new member inherits
     * from it, as soon as the old process is stopping. Returns at once if there is no old process.
     *
     * @param warmUp runs if there is a process to replace, while that process still serves
     * @throws StartException if the take-over is refused, so that the old process keeps running
     */
    public InheritedState run(WarmUpStep warmUp) throws StartException {
        result.report(TakeOverResult.State.PENDING);
        try {
            lockDirectory();
            OtherProcess process;
            try (Predecessor old = Predecessor.find(dir, clock)) {
                requireMainProcess(old);
                if (old == null) {
                    return noPredecessor();
                }
                log.info(
                        "take-over: found the running member",
                        "pid",
                        old.process().pid(),
                        "program",
                        old.program());
                TakeOverChecks.checkMemory(
                        old.process().unreclaimableBytes(), MemberCore.systemMemoryBytes());
                served = checks.run(old.asRunning());
                process = old.process();
                rememberIfListening(old);
            }
            reachStep("checked", process);
            warmUp.run(process::isKnownToBeEnding);
            return replace(process);
        } catch (IOException e) {
            throw new StartException(String.valueOf(e.getMessage()), e);
        }
    }

    private void lockDirectory() throws IOException, StartException {
        if (!Files.exists(dir.root())) {
            return;
        }
        DiskFile directory = new LinuxDisk().open(dir.root(), /* mode= */ 0, OpenFlag.READ);
        directoryLock = directory;
        boolean isLocked;
        try {
            isLocked = directory.tryLock(LockKind.FLOCK_EXCLUSIVE);
        } catch (IOException _) {
            // NFS cannot lock a directory. Go on without the lock: the old process hands over only
            // once anyway.
            return;
        }
        if (!isLocked) {
            throw new StartException("another take-over of " + dir.root() + " is under way");
        }
    }

    private void unlockDirectory() {
        try (DiskFile _ = directoryLock) {
            directoryLock = null;
        } catch (IOException e) {
            log.warn("cannot unlock the data directory", "error", e.getMessage());
        }
    }

    /**
     * During a reload by systemd, throws unless the service's main process has the data open.
     * Otherwise a changed data directory would give the service a second, empty member.
     */
    private void requireMainProcess(@Nullable Predecessor old) throws StartException {
        if (mainPid != null
                && (old == null || !mainPid.equals(Long.toString(old.process().pid())))) {
            throw new StartException(
                    "the service's main process %s does not use %s; restart the service instead"
                            .formatted(mainPid, dir.root()));
        }
    }

    private InheritedState noPredecessor() {
        log.info("take-over: no process has the data open; starting as usual");
        result.report(TakeOverResult.State.COMPLETE);
        unlockDirectory();
        return InheritedState.none(log);
    }

    /** Whether the old process would serve again if this one ended now. Any thread. */
    public boolean canOldProcessReturn() {
        OtherProcess old = waiting;
        return old != null && !old.isKnownToBeEnding();
    }

    /** Whether {@link #run} has found a process that had the member. */
    public boolean hasFoundProcess() {
        return served != null;
    }

    /**
     * Finds and checks the old process again, because it may have ended or changed during the
     * warm-up.
     */
    private @Nullable Predecessor findAgain(OtherProcess known) throws IOException, StartException {
        try {
            Predecessor old = checked(Predecessor.find(dir, clock));
            if (old != null || !known.isEnding()) {
                return old;
            }
        } catch (IOException | StartException e) {
            if (!known.isEnding()) {
                throw e;
            }
        }
        // A process that is exiting still holds its locks and ports for a moment. Wait for its end,
        // or else the checks or the start would fail on them.
        boolean _ = known.awaitEnd(END_LIMIT, clock);
        return checked(Predecessor.find(dir, clock));
    }

    /** Runs the checks if there is an old process, and returns that process. */
    private @Nullable Predecessor checked(@Nullable Predecessor old) throws StartException {
        if (old != null) {
            try {
                served = checks.run(old.asRunning());
            } catch (StartException e) {
                old.close();
                throw e;
            }
        }
        return old;
    }

    private InheritedState replace(OtherProcess known) throws IOException, StartException {
        InheritedState inherited = tryToReplace(known);
        long begin = clock.monotonicNanos();
        while (inherited == null) {
            if (clock.monotonicNanos() - begin > RETRY_LIMIT.toNanos()) {
                throw new StartException("the running process does not hand over; see its log");
            }
            OtherProcess latest = requireNonNull(lastListener);
            boolean _ = Polling.until(latest::isEnding, RETRY_INTERVAL, clock);
            inherited = tryToReplace(latest);
        }
        return inherited;
    }

    /** Returns null if the old process could hand over, but is restarting or stopping just now. */
    private @Nullable InheritedState tryToReplace(OtherProcess known)
            throws IOException, StartException {
        if (lastListener != null && !lastListener.isEnding()) {
            Predecessor old = checked(Predecessor.findListening(dir, clock));
            return old == null ? null : stop(old);
        }
        Predecessor old = findAgain(known);
        return old == null ? noPredecessor() : stop(old);
    }

    private void rememberIfListening(Predecessor old) {
        if (old.connection() != null) {
            lastListener = old.process();
        }
    }

    /** Tells the old process to stop. Returns null if it has abandoned the hand-over. */
    private @Nullable InheritedState stop(Predecessor old) throws IOException, StartException {
        rememberIfListening(old);
        try {
            // Collect the warm-up's garbage now, so that no collection pauses the start.
            System.gc();
            reachStep("warm", old.process());
            TakeOverConnection connection = old.connection();
            InheritedState inherited =
                    connection == null ? terminate(old) : requestHandOver(old, connection);
            if (inherited == null) {
                old.close();
            } else {
                replaced = old;
                waiting = connection == null ? null : old.process();
            }
            return inherited;
        } catch (IOException | StartException e) {
            old.close();
            throw e;
        }
    }

    private InheritedState terminate(Predecessor old) throws StartException {
        long pid = old.process().pid();
        log.info(
                "take-over: the running process cannot hand over; stopping it with SIGTERM",
                "pid",
                pid);
        // Become the main process first, because systemd stops the whole service when its main
        // process ends.
        SystemdNotifier.setMainProcess(notifySocket, ProcessHandle.current().pid(), log);
        switchNanos = clock.monotonicNanos();
        if (!old.process().terminate()) {
            SystemdNotifier.setMainProcess(notifySocket, pid, log);
            throw new StartException("this process may not send SIGTERM to process " + pid);
        }
        if (!old.process().awaitEnd(stopLimit(), clock)) {
            killHung(old.process());
            boolean _ = old.process().awaitEnd(Polling.FOR_EVER, clock);
        }
        reachStep("released", old.process());
        return InheritedState.none(log);
    }

    private static Duration stopLimit() {
        return Duration.ofMillis(Long.getLong(STOP_LIMIT_PROPERTY, STOP_LIMIT.toMillis()));
    }

    private void killHung(OtherProcess old) {
        // systemd stops the whole service when its main process ends.
        SystemdNotifier.setMainProcess(notifySocket, ProcessHandle.current().pid(), log);
        log.warn(
                old.kill()
                        ? "take-over: the old process has not stopped in time, and was killed"
                        : "take-over: may not kill the old process; nobody serves until it stops or ends",
                "pid",
                old.pid(),
                "limit",
                GoDuration.format(stopLimit().toNanos()));
    }

    /**
     * Tells the old process to prepare and then to stop. Keeps those of its sockets that the new
     * member will use, and drops the others. Returns null if the old process closes the connection
     * before it has been told to stop, but goes on running.
     */
    private @Nullable InheritedState requestHandOver(Predecessor old, TakeOverConnection connection)
            throws IOException, StartException {
        List<SharedSocket> wanted = new ArrayList<>();
        List<TakeOverMessage> drops = new ArrayList<>();
        List<SharedSocket> offered = old.takeSockets();
        for (int number = 0; number < offered.size(); number++) {
            SharedSocket socket = offered.get(number);
            if (TakeOverChecks.willReuseSocket(socket, config.listeners())) {
                wanted.add(socket);
            } else {
                socket.close();
                drops.add(TakeOverMessage.of(TakeOverConnection.DROP, "number", number));
            }
        }

        try {
            connection.setTimeout(PREPARE_LIMIT);
            connection.send(TakeOverMessage.of(TakeOverConnection.PREPARE));
            connection.receive().requireVerb(TakeOverConnection.PREPARED);
            reachStep("prepared", old.process());
            // From here on the take-over cannot be abandoned.
            connection.setTimeout(stopLimit());
            for (TakeOverMessage drop : drops) {
                connection.send(drop);
            }
            switchNanos = clock.monotonicNanos();
            connection.send(TakeOverMessage.of(TakeOverConnection.SWITCH));
            reachStep("switching", old.process());
        } catch (EOFException _) {
            if (!old.process().isEnding()) {
                // The old process cannot bind its ports again while this one has the sockets.
                wanted.forEach(SharedSocket::close);
                log.warn("take-over: the running process has closed the connection; trying again");
                return null;
            }
            closedFiles = awaitEndAfterDisconnect(old);
        }
        if (!drops.isEmpty()) {
            // A dropped socket may occupy the port of a new one, so wait until the old member has
            // stopped.
            var _ = awaitRelease(old, connection);
        }
        // The member sets up its sockets and reads its certificates while the old one stops.
        return InheritedState.of(wanted, () -> awaitRelease(old, connection), log);
    }

    /** Waits until the old process has closed its files. Later calls return at once. */
    private ClosedFiles awaitRelease(Predecessor old, TakeOverConnection connection)
            throws StartException {
        if (closedFiles == null) {
            try {
                TakeOverMessage released = receiveOrKill(old, connection);
                released.requireVerb(TakeOverConnection.RELEASED);
                closedFiles = new ClosedFiles(released.writePath(), released.closedLog());
                reachStep("released", old.process());
            } catch (EOFException _) {
                closedFiles = awaitEndAfterDisconnect(old);
            } catch (IOException e) {
                throw new StartException(String.valueOf(e.getMessage()), e);
            }
        }
        return closedFiles;
    }

    private TakeOverMessage receiveOrKill(Predecessor old, TakeOverConnection connection)
            throws IOException {
        try {
            return connection.receive();
        } catch (SocketTimeoutException _) {
            killHung(old.process());
            connection.setTimeout(Polling.FOR_EVER);
            return connection.receive();
        }
    }

    private ClosedFiles awaitEndAfterDisconnect(Predecessor old) throws StartException {
        log.warn("take-over: lost the connection to the old process; waiting for its end");
        if (!old.process().awaitEnd(END_LIMIT, clock)) {
            throw new StartException(
                    "the running process has abandoned the hand-over; see its log");
        }
        switchNanos = clock.monotonicNanos();
        reachStep("released", old.process());
        return ClosedFiles.UNKNOWN;
    }

    /**
     * Call this when the member has started; it does not block. It lets the old process end once
     * this member serves what that one did. Otherwise it ends this process, so that the old one
     * returns.
     */
    public void memberStarted(Supplier<ServingState> state, Lifecycle lifecycle) {
        Predecessor old = replaced;
        replaced = null;
        lifecycle.setOnSignal(this::abandon);
        if (old != null) {
            undecided.set(old);
            Thread.ofPlatform()
                    .daemon()
                    .name("take-over")
                    .start(() -> finish(old, state, lifecycle));
        }
    }

    private void finish(Predecessor old, Supplier<ServingState> state, Lifecycle lifecycle) {
        Completion completion =
                new Completion(
                        requireNonNull(served),
                        config.raft().requestTimeoutNanos(),
                        switchNanos,
                        clock.monotonicNanos());
        // If the member stops by itself, the old process notices the end of this one.
        while (!lifecycle.stopped().isDone() && undecided.get() != null) {
            switch (completion.judge(state.get(), clock.monotonicNanos())) {
                case Completion.Verdict.Wait _ -> Polling.pause();
                case Completion.Verdict.Complete _ -> {
                    complete(old);
                    return;
                }
                case Completion.Verdict.Failed(String reason) -> {
                    fail(old, reason, lifecycle);
                    return;
                }
            }
        }
    }

    /**
     * Keeps the take-over from completing. Returns whether the old process goes on. This one must
     * then end at once, as in {@link #fail}.
     */
    private boolean abandon() {
        Predecessor old = undecided.getAndSet(null);
        if (old == null || !canGoOn(old)) {
            return false;
        }
        log.warn("take-over: abandoned after a signal; the old process goes on");
        return true;
    }

    private static boolean canGoOn(Predecessor old) {
        return old.connection() != null && !old.process().isKnownToBeEnding();
    }

    private void fail(Predecessor old, String reason, Lifecycle lifecycle) {
        if (undecided.getAndSet(null) == null) {
            return;
        }
        if (canGoOn(old)) {
            log.fatal("take-over: failed; the old process goes on", "error", reason);
            // An orderly stop would take longer, and remove the files of Unix sockets.
            lifecycle.halt();
        }
        log.error("take-over: failed, and the old process has ended; going on", "error", reason);
        waiting = null;
        old.close();
        unlockDirectory();
        result.report(TakeOverResult.State.FAILED);
    }

    private void complete(Predecessor old) {
        long tookNanos = clock.monotonicNanos() - switchNanos;
        reachStep("started", old.process());
        if (undecided.getAndSet(null) == null) {
            return;
        }
        TakeOverConnection connection = old.connection();
        try (old) {
            if (connection != null) {
                SystemdNotifier.setMainProcess(notifySocket, ProcessHandle.current().pid(), log);
                connection.send(TakeOverMessage.of(TakeOverConnection.STARTED));
            }
        } catch (IOException _) {
            // The old process has ended already.
        }
        waiting = null;
        unlockDirectory();
        log.info(
                "take-over: complete",
                "old-pid",
                old.process().pid(),
                "took",
                GoDuration.format(tookNanos));
        result.report(TakeOverResult.State.COMPLETE);
    }

    /** Logs a step of the take-over, and pauses there if a test asks for that. */
    private void reachStep(String step, OtherProcess old) {
        log.info("take-over: " + step);
        if (step.equals(System.getProperty(HOLD_PROPERTY))) {
            boolean _ = old.awaitEnd(Polling.FOR_EVER, clock);
        }
    }
}
