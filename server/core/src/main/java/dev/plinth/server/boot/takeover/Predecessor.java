package dev.plinth.server.boot.takeover;

import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.state.storage.DataDir;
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
 * The old process in a take-over, as the new one sees it: the process that runs the member of a
 * data directory.
 *
 * @param program its name, for the log
 * @param link the connection to it; null if it cannot hand over its sockets, for example because it
 *     is etcd
 * @param sockets the listening sockets that it has offered. Closing this record closes them
 */
record Predecessor(
        OtherProcess process,
        String program,
        @Nullable TakeOverConnection link,
        List<SharedSocket> sockets)
        implements AutoCloseable {
    private static final Duration RESPONSE_LIMIT = Duration.ofSeconds(30);

    /**
     * Finds the process that has the data open. Returns null if there is none.
     *
     * @throws StartException if there is such a process, but this process must not replace it
     */
    static @Nullable Predecessor find(DataDir dir) throws IOException, StartException {
        if (!dir.hasDatabase()) {
            return null;
        }
        Predecessor found = bySocket(dir);
        return found != null ? found : byLock(dir);
    }

    /** Finds a Plinth process by connecting to its take-over socket; null if none responds. */
    private static @Nullable Predecessor bySocket(DataDir dir) throws IOException, StartException {
        TakeOverConnection link = TakeOverConnection.connect(dir.root());
        if (link == null) {
            return null;
        }
        link.limitWaits(RESPONSE_LIMIT);
        List<SharedSocket> sockets = new ArrayList<>();
        Predecessor found = null;
        try {
            PeerCredentials peer = link.peer();
            // Any user can listen on an abstract socket of that name, so trust the listener only if
            // it runs as root, as the directory's owner or as this process's user.
            if (peer.uid() == 0
                    || Preconditions.mayTakeOver(
                            peer.uid(),
                            TakeOverConnection.ownerOf(dir.root()),
                            OtherProcess.ownUser())) {
                requireOwner(dir, peer.uid());
                String release = greet(link, dir, sockets);
                found =
                        new Predecessor(
                                new OtherProcess(peer.pid()), "Plinth " + release, link, sockets);
            }
        } catch (EOFException _) {
            // The old process is stopping.
        } finally {
            if (found == null) {
                sockets.forEach(SharedSocket::close);
                link.close();
            }
        }
        return found;
    }

    /**
     * Greets the old process, and adds the sockets that it offers to {@code sockets}. Returns its
     * version of Plinth.
     */
    private static String greet(TakeOverConnection link, DataDir dir, List<SharedSocket> sockets)
            throws IOException, StartException {
        link.send(
                TakeOverMessage.of(
                        TakeOverConnection.HELLO, "versions", TakeOverConnection.VERSION));
        List<SharedSocket> offered = new ArrayList<>();
        TakeOverMessage next = link.receive();
        for (; next.is(TakeOverConnection.SOCKET); next = link.receive()) {
            offered.add(next.socket());
        }
        next.require(TakeOverConnection.MEMBER);
        if (!Files.exists(dir.wal())
                || !next.text("wal").equals(TakeOverConnection.identity(dir.wal()))) {
            throw new StartException(
                    "the running member does not have its log in "
                            + dir.wal()
                            + "; check --wal-dir");
        }
        // The descriptors arrive in the order of the offers.
        link.receiveDescriptors(
                offered.size(),
                descriptor -> sockets.add(offered.get(sockets.size()).with(descriptor)));
        return next.text("release");
    }

    /**
     * Finds any other process, such as etcd, by its lock of the database; null if there is none.
     */
    private static @Nullable Predecessor byLock(DataDir dir) throws IOException, StartException {
        OtherProcess holder = OtherProcess.holderOf(dir.database());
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
        boolean usesLog = holder.usesLog(dir.wal());
        int user = holder.user();
        if (usesLog && user != -1) {
            requireOwner(dir, user);
            return new Predecessor(holder, holder.name(), /* link= */ null, new ArrayList<>());
        }
        throw new StartException(
                "process %s (%s) has locked %s, but has no log open in %s; check --wal-dir, or wait if it is starting, stopping or a tool"
                        .formatted(holder.pid(), holder.name(), dir.database(), dir.wal()));
    }

    private static void requireOwner(DataDir dir, int runningUser)
            throws IOException, StartException {
        if (!Preconditions.mayTakeOver(
                OtherProcess.ownUser(), TakeOverConnection.ownerOf(dir.root()), runningUser)) {
            throw new StartException(
                    "only the owner of %s may take over; run this command as the user %s"
                            .formatted(dir.root(), Files.getOwner(dir.root()).getName()));
        }
    }

    /** The TCP ports on which the old process listens. */
    Set<Integer> ports() {
        return link == null
                ? process.ports()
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
        if (link != null) {
            link.close();
        }
    }
}
