package dev.plinth.server.boot.takeover;

import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.LockKind;
import dev.plinth.walio.io.OpenFlag;
import io.netty.channel.unix.PeerCredentials;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The old process in a take-over, in which a new process replaces the one that runs a member. The
 * new process uses this record to talk to the old one.
 *
 * @param program its name, for the log
 * @param connection the connection to it; null if it cannot hand over its sockets, for example
 *     because it is etcd
 * @param sockets the listening sockets that it has offered. Closing this record closes them
 * @param served what it says that it serves; null if its program does not say
 */
record Predecessor(
        OtherProcess process,
        String program,
        @Nullable TakeOverConnection connection,
        List<SharedSocket> sockets,
        @Nullable Served served)
        implements AutoCloseable {
    private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(30);

    /**
     * Finds the process that has the data open. Returns null if there is none.
     *
     * @throws StartException if there is such a process, but this process must not replace it
     */
    static @Nullable Predecessor find(DataDir dir, Clock clock) throws IOException, StartException {
        if (!dir.hasDatabase()) {
            return null;
        }
        Predecessor found = findListening(dir, clock);
        return found != null ? found : findByLock(dir);
    }

    /** Like {@link #find}, but finds only a Plinth process that listens for a take-over. */
    static @Nullable Predecessor findListening(DataDir dir, Clock clock)
            throws IOException, StartException {
        long begin = clock.monotonicNanos();
        do {
            try {
                return findBySocket(dir);
            } catch (EOFException _) {
                // Either a keyspace's port has closed while the old process offered it, or that
                // process is stopping and will soon no longer listen. The next attempt tells.
                Polling.pause();
            }
        } while (clock.monotonicNanos() - begin < RESPONSE_TIMEOUT.toNanos());
        throw new StartException(
                "the running member keeps closing the connection; see its log, or restart it instead");
    }

    /**
     * Finds a Plinth process by connecting to its take-over socket; null if none listens.
     *
     * @throws EOFException if the process closes the connection
     */
    private static @Nullable Predecessor findBySocket(DataDir dir)
            throws IOException, StartException {
        TakeOverConnection connection = TakeOverConnection.connect(dir.root());
        if (connection == null) {
            return null;
        }
        connection.setTimeout(RESPONSE_TIMEOUT);
        List<SharedSocket> sockets = new ArrayList<>();
        Predecessor found = null;
        try {
            PeerCredentials peer = connection.peer();
            // Any user can listen on the take-over socket's abstract address. So trust the listener
            // only if it runs as root, as the directory's owner or as this process's user.
            if (peer.uid() == 0
                    || TakeOverChecks.mayTakeOver(
                            peer.uid(),
                            TakeOverConnection.ownerOf(dir.root()),
                            OtherProcess.ownUser())) {
                requirePermittedUser(dir, peer.uid());
                TakeOverMessage member = greet(connection, dir, sockets);
                found =
                        new Predecessor(
                                new OtherProcess(peer.pid()),
                                "Plinth " + member.text("release"),
                                connection,
                                sockets,
                                Served.read(member));
            }
        } finally {
            if (found == null) {
                sockets.forEach(SharedSocket::close);
                connection.close();
            }
        }
        return found;
    }

    /**
     * Greets the old process, and adds the sockets that it offers to {@code sockets}. Returns its
     * description of the member.
     */
    private static TakeOverMessage greet(
            TakeOverConnection connection, DataDir dir, List<SharedSocket> sockets)
            throws IOException, StartException {
        connection.send(
                TakeOverMessage.of(
                        TakeOverConnection.HELLO, "versions", TakeOverConnection.VERSION));
        List<SharedSocket> offered = new ArrayList<>();
        TakeOverMessage next = connection.receive();
        for (; next.hasVerb(TakeOverConnection.SOCKET); next = connection.receive()) {
            offered.add(next.socket());
        }
        next.requireVerb(TakeOverConnection.MEMBER);
        if (!Files.exists(dir.wal())
                || !next.text("wal").equals(TakeOverConnection.directoryId(dir.wal()))) {
            throw new StartException(
                    "the running member does not have its log in "
                            + dir.wal()
                            + "; check --wal-dir");
        }
        // The descriptors arrive in the order of the offers.
        connection.receiveDescriptors(
                offered.size(),
                descriptor -> sockets.add(offered.get(sockets.size()).withDescriptor(descriptor)));
        return next;
    }

    /**
     * Finds any other process, such as etcd, by its lock of the database; null if there is none.
     */
    private static @Nullable Predecessor findByLock(DataDir dir)
            throws IOException, StartException {
        OtherProcess holder = lockHolder(dir);
        if (holder == null) {
            return null;
        }
        requirePermittedUser(dir, holder.user());
        return new Predecessor(
                holder,
                holder.name(),
                /* connection= */ null,
                new ArrayList<>(),
                /* served= */ null);
    }

    /**
     * Returns the member's process that has locked the database; null if nobody has.
     *
     * @throws StartException if the lock's holder is not visible, or does not use this member's log
     */
    static @Nullable OtherProcess lockHolder(DataDir dir) throws IOException, StartException {
        OtherProcess holder = OtherProcess.lockHolderOf(dir.database());
        if (holder == null) {
            try (DiskFile database =
                    new LinuxDisk().open(dir.database(), /* mode= */ 0, OpenFlag.READ)) {
                if (database.tryLock(LockKind.FLOCK_SHARED)) {
                    return null;
                }
            }
            throw new StartException(
                    dir.database()
                            + " is locked by a process that this one cannot see; run this command as the same user and in the same container, or stop that process");
        }
        if (holder.hasWalOpen(dir.wal()) && holder.user() != -1) {
            return holder;
        }
        throw new StartException(
                "process %s (%s) has locked %s, but has no log open in %s; check --wal-dir, or wait if it is starting, stopping or a tool"
                        .formatted(holder.pid(), holder.name(), dir.database(), dir.wal()));
    }

    private static void requirePermittedUser(DataDir dir, int runningUser)
            throws IOException, StartException {
        if (!TakeOverChecks.mayTakeOver(
                OtherProcess.ownUser(), TakeOverConnection.ownerOf(dir.root()), runningUser)) {
            throw new StartException(
                    "only the owner of %s may take over; run this command as the user %s"
                            .formatted(dir.root(), Files.getOwner(dir.root()).getName()));
        }
    }

    RunningProcess asRunning() {
        return new RunningProcess(process, ports(), served);
    }

    private Set<Integer> ports() {
        return connection == null
                ? process.listeningPorts()
                : sockets.stream()
                        .map(socket -> socket.address().port())
                        .collect(Collectors.toSet());
    }

    /** Returns the sockets, which the caller must now close. */
    List<SharedSocket> takeSockets() {
        List<SharedSocket> taken = List.copyOf(sockets);
        sockets.clear();
        return taken;
    }

    @Override
    public void close() {
        takeSockets().forEach(SharedSocket::close);
        if (connection != null) {
            connection.close();
        }
    }
}
