package dev.plinth.server.boot.takeover;

import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.process.Lifecycle;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.config.Build;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.observability.Log;
import dev.plinth.server.sockets.ListeningSocket;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.WriteAheadLog.ClosedLog;
import dev.plinth.walio.WritePath;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.LockKind;
import dev.plinth.walio.io.OpenFlag;
import java.io.EOFException;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The old process's side of a take-over, in which a new process replaces it and gets its listening
 * sockets. There is one object for each start of the member. It listens for the new process, and
 * stops the member when the new process asks for that. The old process stays until the new member
 * has started, so that it can continue if that start fails.
 */
public final class HandOver {
    // How long the preparation waits for the saved key index, and for a snapshot.
    private static final Duration INDEX_SAVE_TIMEOUT = Duration.ofMinutes(1);
    private static final Duration SNAPSHOT_TIMEOUT = Duration.ofSeconds(2);

    /**
     * How long a connection may take to send its first message. Later connections wait meanwhile.
     */
    private static final Duration HELLO_TIMEOUT = Duration.ofSeconds(10);

    /** For tests: overrides the timeout for the new process's start, in milliseconds. */
    private static final String START_TIMEOUT_PROPERTY = "plinth.take-over.start-limit";

    private static final Duration WAIT_STEP = Duration.ofMillis(100);

    /** How long a failed process may take to end. */
    private static final Duration EXIT_TIMEOUT = Duration.ofSeconds(30);

    /**
     * How long the old process waits before it ends. Ending keeps a core busy for a while, and the
     * first calls of the new process need that core. Slow clients can also read their last
     * responses meanwhile.
     */
    private static final long LINGER_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    /**
     * The new process, once it has asked this member to stop.
     *
     * @param startTimeout how long the new process may take to start
     * @param member this process's member, which is stopping
     */
    private record Successor(
            TakeOverConnection connection,
            OtherProcess process,
            Duration startTimeout,
            OpenedMember member) {}

    private final SocketTable sockets;
    private final Lifecycle lifecycle;
    private final Clock clock;
    private final Log log;

    /**
     * Runs all work that may block, one connection after the other. Its thread ends when it is
     * idle.
     */
    private final ThreadPoolExecutor worker =
            new ThreadPoolExecutor(
                    /* corePoolSize= */ 0,
                    /* maximumPoolSize= */ 1,
                    /* keepAliveTime= */ 1,
                    TimeUnit.SECONDS,
                    new LinkedBlockingQueue<>(),
                    Thread.ofPlatform().daemon().name("hand-over").factory());

    // These two change only under this object's lock. The future completes when the member stops,
    // or when a new process has asked the member to stop.
    private final CompletableFuture<Void> stopping = new CompletableFuture<>();
    private final Set<TakeOverConnection> connections = new HashSet<>();

    private volatile @Nullable Supplier<ServingState> servingState;
    private volatile @Nullable ListeningSocket listener;
    private volatile @Nullable Successor successor;
    private volatile boolean isComplete;

    /** The sockets with which this process continues after a failed hand-over; otherwise null. */
    private volatile @Nullable InheritedState fallbackState;

    public HandOver(SocketTable sockets, Lifecycle lifecycle, Clock clock, Log log) {
        this.sockets = sockets;
        this.lifecycle = lifecycle;
        this.clock = clock;
        this.log = log;
    }

    /**
     * Begins to listen for a process that wants to take over. Call this last in the member's start.
     * Returns at once.
     */
    public void memberStarted(
            OpenedMember member, SocketLoops loops, Supplier<ServingState> state) {
        servingState = state;
        worker.execute(() -> listen(member, loops));
        member.parts().onClose("hand-over", this::stopListening);
    }

    private void listen(OpenedMember member, SocketLoops loops) {
        try {
            listener =
                    TakeOverListener.open(
                            member.context().dir().root(),
                            loops,
                            connection -> onAccepted(connection, member));
        } catch (IOException e) {
            // No warning, because most members are never taken over.
            log.info(
                    "cannot listen for a take-over; one would stop this member with SIGTERM",
                    "error",
                    e.getMessage());
        }
    }

    private synchronized void onAccepted(TakeOverConnection connection, OpenedMember member) {
        if (stopping.isDone()) {
            connection.close();
        } else {
            connections.add(connection);
            worker.execute(() -> serve(connection, member));
        }
    }

    private void stopListening() {
        synchronized (this) {
            stopping.complete(null);
            connections.forEach(TakeOverConnection::close);
        }
        worker.close();
        ListeningSocket open = listener;
        if (open != null) {
            open.close();
        }
    }

    private void serve(TakeOverConnection connection, OpenedMember member) {
        try {
            runProtocol(connection, member);
        } catch (EOFException _) {
            // The new process has ended, or has only connected for its checks before its warm-up.
        } catch (IOException e) {
            log.warn("hand-over: abandoned", "error", e.getMessage());
        } finally {
            synchronized (this) {
                if (connections.remove(connection)) {
                    connection.close();
                }
            }
        }
    }

    /**
     * Runs the old process's part of the protocol in {@link TakeOverConnection}, up to the message
     * {@code switch}, after which the member stops.
     */
    private void runProtocol(TakeOverConnection connection, OpenedMember member)
            throws IOException {
        connection.setTimeout(HELLO_TIMEOUT);
        TakeOverMessage hello = connection.receive();
        hello.requireVerb(TakeOverConnection.HELLO);
        Path dataDir = member.context().dir().root();
        if (isUnlocked(dataDir)) {
            connection.send(
                    TakeOverMessage.of(
                            TakeOverConnection.REFUSED,
                            "reason",
                            "no take-over has locked " + dataDir));
            return;
        }
        connection.setTimeout(Polling.FOR_EVER);
        if (!List.of(hello.text("versions").split(",", -1)).contains(TakeOverConnection.VERSION)) {
            String reason =
                    "Plinth "
                            + Build.OWN.version()
                            + " only knows version "
                            + TakeOverConnection.VERSION
                            + " of the take-over; restart it instead";
            connection.send(TakeOverMessage.of(TakeOverConnection.REFUSED, "reason", reason));
            return;
        }
        if (member.consensus().member().disk().isStalled()) {
            // The member may still serve, but could neither finish its stop nor start again.
            connection.send(
                    TakeOverMessage.of(
                            TakeOverConnection.REFUSED,
                            "reason",
                            "the member's disk stalls; try again when it has caught up"));
            return;
        }
        List<ListeningSocket> offered = offerSockets(connection, member);
        connection.receive().requireVerb(TakeOverConnection.PREPARE);
        log.info("hand-over: preparing", "new-pid", connection.peer().pid());
        shortenNextStart(member);
        List<ListeningSocket> wanted;
        try {
            connection.send(TakeOverMessage.of(TakeOverConnection.PREPARED));
            wanted = awaitSwitch(connection, offered);
        } catch (EOFException e) {
            // serve() ignores an EOFException, but the end of the connection at this stage belongs
            // in the log.
            throw new IOException(e.getMessage(), e);
        }
        if (tryMakeSuccessor(connection, member)) {
            log.info("hand-over: stopping", "new-pid", connection.peer().pid());
            sockets.keepForHandOver(wanted);
            // This stops the member. It starts again in this process only if the new process fails.
            lifecycle.requestRestart(/* isRepair= */ false);
        }
    }

    /**
     * Whether no process holds the lock of the data directory. The new process must take that lock
     * (see {@link TakeOver}) to prove that it has access to the directory. Its user ID alone proves
     * little, because root in any container on the host's network can connect.
     */
    private static boolean isUnlocked(Path dataDir) throws IOException {
        try (DiskFile directory = new LinuxDisk().open(dataDir, /* mode= */ 0, OpenFlag.READ)) {
            try {
                return directory.tryLock(LockKind.FLOCK_SHARED);
            } catch (IOException _) {
                // This file system has no locks for directories. The new process could not take one
                // either, so do not refuse it.
                return false;
            }
        }
    }

    /**
     * Makes the process at this connection the successor. Returns false if the member is stopping
     * already.
     */
    private synchronized boolean tryMakeSuccessor(
            TakeOverConnection connection, OpenedMember member) {
        if (!stopping.complete(null)) {
            return false;
        }
        connections.remove(connection);
        successor =
                new Successor(
                        connection,
                        new OtherProcess(connection.peer().pid()),
                        startTimeout(member),
                        member);
        return true;
    }

    /**
     * How long the new process may take to start: a minute, and another for each GiB of the
     * database. A start may read, hash or defragment the whole database, and the disk may be slow.
     */
    private static Duration startTimeout(OpenedMember member) {
        Duration limit = Duration.ofMinutes(1 + (member.backend().get().sizeBytes() >> 30));
        return Duration.ofMillis(Long.getLong(START_TIMEOUT_PROPERTY, limit.toMillis()));
    }

    /**
     * Describes this member to the new process, and sends it the listening sockets. Returns them in
     * the order in which they were sent.
     */
    private List<ListeningSocket> offerSockets(TakeOverConnection connection, OpenedMember member)
            throws IOException {
        Map<ListeningSocket, SharedSocket> offered = sockets.all();
        for (SharedSocket socket : offered.values()) {
            connection.send(TakeOverMessage.socketOffer(socket));
        }
        List<Object> fields = new ArrayList<>();
        fields.addAll(
                List.of("version", TakeOverConnection.VERSION, "release", Build.OWN.version()));
        fields.addAll(List.of("wal", TakeOverConnection.directoryId(member.context().dir().wal())));
        fields.addAll(Served.of(Objects.requireNonNull(servingState).get()).fields());
        connection.send(TakeOverMessage.of(TakeOverConnection.MEMBER, fields.toArray()));
        connection.receive().requireVerb(TakeOverConnection.DESCRIPTORS);
        for (Map.Entry<ListeningSocket, SharedSocket> each : offered.entrySet()) {
            connection.sendDescriptor(each.getValue().descriptor());
            if (!each.getKey().channel().isOpen()) {
                // The socket was closed meanwhile, so the descriptor that was sent may have
                // belonged to another file already. The new process connects again.
                throw new IOException("the port of a keyspace has just closed");
            }
        }
        return List.copyOf(offered.keySet());
    }

    /**
     * Waits for the message {@code switch}. Returns the sockets that the new process has not
     * dropped.
     */
    private static List<ListeningSocket> awaitSwitch(
            TakeOverConnection connection, List<ListeningSocket> offered) throws IOException {
        List<ListeningSocket> wanted = new ArrayList<>(offered);
        TakeOverMessage next = connection.receive();
        for (; next.hasVerb(TakeOverConnection.DROP); next = connection.receive()) {
            long number = next.number("number");
            if (number < 0 || number >= offered.size()) {
                throw new IOException("there is no socket number " + number);
            }
            wanted.remove(offered.get((int) number));
        }
        next.requireVerb(TakeOverConnection.SWITCH);
        return wanted;
    }

    /**
     * Saves the key index and takes a snapshot while the member still serves. Otherwise the stop
     * and the next start would do that work while clients wait. The hand-over also works if this
     * does not finish.
     */
    private void shortenNextStart(OpenedMember member) {
        if (member.backend().get().damage() != null) {
            return;
        }
        // Saving the index ends with a checkpoint. That leaves little work for the snapshot's
        // checkpoint, for which writes have to wait.
        if (member.backend().get().indexSupport().isAvailable()) {
            var saved = member.store().compactor().saveIndexSoon().toCompletableFuture();
            var _ =
                    CompletableFuture.anyOf(saved, stopping)
                            .exceptionally(_ -> null)
                            .completeOnTimeout(
                                    null, INDEX_SAVE_TIMEOUT.toNanos(), TimeUnit.NANOSECONDS)
                            .join();
        }
        long index = member.backend().get().durableConsistentIndex();
        WriteAheadLog wal = member.wal();
        if (wal != null && member.backend().get().damage() == null) {
            // shrink() takes a snapshot. Wait until the log has the snapshot mark, because the next
            // start begins to read there.
            member.consensus().shrink(/* freesFiles= */ true);
            boolean _ =
                    Polling.until(
                            () -> wal.markIndex() >= index || stopping.isDone(),
                            SNAPSHOT_TIMEOUT,
                            clock);
        }
    }

    /**
     * Call this when the member has stopped and its files are closed. If that was for a hand-over,
     * this waits until the new process has started or failed.
     */
    public void filesClosed() {
        Successor next = successor;
        if (next == null) {
            return;
        }
        List<SharedSocket> kept = sockets.takeKept();

        try (TakeOverConnection connection = next.connection()) {
            WriteAheadLog wal = next.member().wal();
            ClosedLog closed = wal == null ? null : wal.closedLog().orElse(null);
            connection.send(
                    TakeOverMessage.filesReleased(measuredWritePath(next.member()), closed));
            awaitStart(next);
        } catch (IOException e) {
            log.warn(
                    "hand-over: the new process has failed; this one continues",
                    "new-pid",
                    next.process().pid(),
                    "error",
                    e.getMessage());
            boolean _ = next.process().awaitEnd(EXIT_TIMEOUT, clock);
            fallbackState = InheritedState.of(kept, () -> InheritedState.ClosedFiles.UNKNOWN, log);
            return;
        }
        isComplete = true;
        kept.forEach(SharedSocket::close);
        log.info("hand-over: complete", "new-pid", next.process().pid());
        LockSupport.parkNanos(LINGER_NANOS);
    }

    /**
     * Waits until the new process has started, and throws if it fails. Nobody serves meanwhile, so
     * this kills a process that takes too long. That is as safe as any crash: the next member waits
     * for the lock of the database before it uses a file.
     */
    private void awaitStart(Successor next) throws IOException {
        // The wait is counted in short steps, so that a pause of this process does not use up the
        // limit. After such a pause, the new process may have been serving for a long time,
        // although its message has not been read yet.
        next.connection().setTimeout(WAIT_STEP);
        for (Duration left = next.startTimeout(); left.isPositive(); left = left.minus(WAIT_STEP)) {
            try {
                next.connection().receive().requireVerb(TakeOverConnection.STARTED);
                return;
            } catch (SocketTimeoutException _) {
                // Only this step has timed out. The loop checks the whole limit.
            }
        }
        String late =
                "it has not started within " + GoDuration.format(next.startTimeout().toNanos());
        if (next.process().kill()) {
            throw new IOException(late + ", and was killed");
        }
        log.warn(
                "hand-over: may not kill the new process; nobody serves until it starts or ends",
                "new-pid",
                next.process().pid(),
                "error",
                late);
        next.connection().setTimeout(Polling.FOR_EVER);
        next.connection().receive().requireVerb(TakeOverConnection.STARTED);
    }

    /**
     * Returns the log's write method if this member has chosen it by measuring, so that the new
     * process need not measure again. Returns null if a flag has set it, because the new process
     * may not have that flag.
     */
    private static @Nullable WritePath measuredWritePath(OpenedMember member) {
        ServerConfig.Storage flags = member.context().config().storage();
        WriteAheadLog wal = member.wal();
        boolean isMeasured = flags.walWritePath().equals("auto") && !flags.isUnsafeNoSync();
        return wal != null && isMeasured ? wal.writePath().path() : null;
    }

    /** Whether another process has the member now, so that this one must end. */
    public boolean isComplete() {
        return isComplete;
    }

    /**
     * The sockets with which the member restarts in this process. There are none unless a hand-over
     * has failed.
     */
    public InheritedState forNextStart() {
        InheritedState left = fallbackState;
        return left == null ? InheritedState.none(log) : left;
    }
}
