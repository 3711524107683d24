package dev.plinth.server.sim.files;

import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.ByteView;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Options;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.sim.Violation;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.io.sim.SimulatedDisk;
import dev.plinth.walio.peers.EtcdLog;
import dev.plinth.walio.peers.EtcdLog.Mark;
import dev.plinth.walio.peers.LogFolderCheck;
import dev.plinth.walio.snap.SnapshotDirectory;
import dev.plinth.walio.snap.SnapshotFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;

/**
 * Checks a member's data directory, after its process has ended, against what etcd assumes at its
 * start. It changes no file and draws no random numbers, so it does not affect the run.
 */
public final class DirectoryCheck {
    private final SimulatedDisk disk;
    private final Path wal;
    private final Path snap;

    private DirectoryCheck(SimulatedDisk disk, Path dataDir) {
        this.disk = disk;
        this.wal = dataDir.resolve("member/wal");
        this.snap = dataDir.resolve("member/snap");
    }

    /**
     * Throws a {@link Violation} if the process has left something unsafe.
     *
     * @param old the disk that the process has used
     * @param found the disk as the next process finds it
     * @param isDamaged whether the simulation has damaged the member's own files on purpose
     */
    public static void afterEnd(
            SimulatedDisk old, SimulatedDisk found, ServerConfig config, boolean isDamaged) {
        Path dataDir = config.identity().dataDir();
        try {
            LogFolderCheck.checkSharedFiles(old);
            if (!isDamaged) {
                new DirectoryCheck(found, dataDir).checkMember();
            }
            checkKeyspaces(found, dataDir.resolve("keyspaces"));
        } catch (IOException | DatabaseException | AssertionError e) {
            throw new Violation("files are safe for other programs", e);
        }
    }

    /** etcd does not open these logs, but an older release does, and it has the same rules. */
    private static void checkKeyspaces(SimulatedDisk disk, Path folder) throws IOException {
        for (String name : disk.exists(folder) ? disk.list(folder) : List.<String>of()) {
            DirectoryCheck replica = new DirectoryCheck(disk, folder.resolve(name));
            // No start reads the folders that are set aside, half made or half deleted.
            if (name.matches("[^.]+\\.[0-9a-f]+") && WriteAheadLog.exists(disk, replica.wal)) {
                EtcdLog log = replica.readLog();
                var _ = log.replayFrom(log.lastValidMark());
            }
        }
    }

    private EtcdLog readLog() throws IOException {
        LogFolderCheck.checkTemporaryFiles(disk, wal);
        return EtcdLog.read(disk, wal);
    }

    private void checkMember() throws IOException {
        if (!WriteAheadLog.exists(disk, wal)) {
            return;
        }
        EtcdLog log = readLog();
        long applied = consistentIndex(snap.resolve("db"));
        Mark of37 = log.lastValidMark();
        Mark of35 = newestSnapshotFile(log.validMarks());
        checkStart(log, of37, applied);
        if (!of35.equals(of37)) {
            checkStart(log, of35, applied);
        }
    }

    private void checkStart(EtcdLog log, Mark from, long applied) throws IOException {
        long lastIndex = log.replayFrom(from);
        long index = applied;
        if (from.index() > applied) {
            Path received = snap.resolve("%016x.snap.db".formatted(from.index()));
            index = consistentIndex(received);
            if (index < from.index()) {
                throw new AssertionError(
                        "etcd would start from %s, but db is at %d and %s at %d"
                                .formatted(from, applied, received, index));
            }
        }
        if (index > lastIndex) {
            throw new AssertionError(
                    "etcd would skip new entries: the database is at %d, but %s ends at %d"
                            .formatted(index, wal, lastIndex));
        }
    }

    /** Where etcd 3.6 and older begin. Every snapshot file must be whole. */
    private Mark newestSnapshotFile(List<Mark> marks) throws IOException {
        Mark newest = Mark.START;
        for (String name : disk.list(snap)) {
            if (name.endsWith(".snap")) {
                SnapshotFile file = SnapshotDirectory.read(disk, snap.resolve(name));
                if (file.data().length == 0) {
                    throw new AssertionError(
                            "etcd would find no V2 store in " + snap.resolve(name));
                }
                Mark mark = new Mark(file.term(), file.index());
                newest = marks.contains(mark) ? mark : newest;
            }
        }
        return newest;
    }

    /** The last entry that a database has applied; 0 if the file is missing. */
    private long consistentIndex(Path file) {
        if (!disk.exists(file)) {
            return 0;
        }
        Options options =
                Options.etcd().withReadOnly(true).withInitialMapBytes(0).withPopulate(false);
        try (Database database = Database.open(disk, file, options);
                ReadTransaction read = database.beginRead()) {
            Bucket meta = read.bucket(SchemaBucket.META.nameBytes());
            ByteView value = new ByteView();
            return meta != null && meta.get(MetaKeys.consistentIndex(), value)
                    ? ByteBuffer.wrap(value.toByteArray()).getLong()
                    : 0;
        }
    }
}
