package dev.plinth.server.state.storage;

import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.FileStatus;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.io.PosixException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Names, creates and checks the directories of a member, and deletes what interrupted work has left
 * in them.
 *
 * <pre>
 *  DATA-DIR/            0700
 *   member/            0700
 *     snap/            0700   db, TERM-INDEX.snap
 *     wal/             0700   or --wal-dir
 *   proxy              0600   see {@link MarkFile#blockingOlderPrograms}
 * </pre>
 */
public final class DataDir {
    /** etcd's v2 proxy kept a directory of this name. */
    public static final String PROXY = "proxy";

    private static final String UNFINISHED_RESTORE = "restore.unfinished";

    private final Disk disk;
    private final Path root;
    private final Path wal;
    private final Log log;

    /**
     * @param walDir directory of the log if it is separate, otherwise null
     */
    public DataDir(Disk disk, Path root, @Nullable Path walDir, Log log) {
        this.disk = disk;
        this.root = root;
        this.wal = walDir == null ? root.resolve("member").resolve("wal") : walDir;
        this.log = log;
    }

    public Path root() {
        return root;
    }

    public Path member() {
        return root.resolve("member");
    }

    /**
     * The directory in which a pod of a StatefulSet keeps the files of its previous member, after
     * the cluster has removed that member.
     */
    public Path formerMember() {
        return root.resolve("member.former");
    }

    /**
     * A file that exists from the start of a restore until one has succeeded. It is empty if the
     * directory has nothing that a restore has written.
     */
    public Path unfinishedRestore() {
        return root.resolve(UNFINISHED_RESTORE);
    }

    public Path wal() {
        return wal;
    }

    public Path snap() {
        return member().resolve("snap");
    }

    public Path database() {
        return snap().resolve("db");
    }

    /**
     * Whether a member has used the directory before. Logs a warning about unknown files in it.
     *
     * @throws StartException if its content is too old for current releases, or half restored
     */
    public boolean wasUsedBefore() throws StartException {
        List<String> names;
        boolean hasProxy;
        try {
            names = disk.exists(root) ? disk.list(root) : List.of();
            // A regular file of this name is Plinth's own mark, and not the directory of a v2
            // proxy.
            hasProxy =
                    names.contains(PROXY)
                            && disk.status(root.resolve(PROXY)).kind() != FileStatus.Kind.REGULAR;
        } catch (IOException e) {
            throw new StartException("cannot access data directory: " + e.getMessage(), e);
        }
        if (names.contains(UNFINISHED_RESTORE) && !hasMemberBesideEmptyMarker()) {
            throw new StartException(
                    "the restore into "
                            + root
                            + " has not finished; wait for it, or repeat its command. To do without"
                            + " the restore, move this directory and any --wal-dir aside; the"
                            + " member then starts empty, unless you put its old ones back");
        }
        boolean hasMember = names.contains("member");
        if (hasProxy) {
            throw new StartException(
                    hasMember
                            ? "invalid datadir; both member and proxy directories exist"
                            : "v2 http proxy has already been deprecated in 3.6");
        }
        List<String> unknown = new ArrayList<>(names);
        // "fixtures" contains self-signed certificates. After a crash, there may be a ".touch".
        unknown.removeAll(
                List.of(
                        "member",
                        "member.former",
                        "keyspaces",
                        PROXY,
                        "fixtures",
                        ".touch",
                        "lost+found"));
        for (String name : unknown) {
            log.warn(
                    "found invalid file under data directory",
                    "filename",
                    name,
                    "data-dir",
                    root.toString(),
                    "remedy",
                    "this file is not used; move it elsewhere");
        }
        return hasMember;
    }

    /** Whether a restore has left nothing, and an operator has then put a member's files here. */
    private boolean hasMemberBesideEmptyMarker() throws StartException {
        try {
            return hasDatabase() && hasWal() && disk.status(unfinishedRestore()).sizeBytes() == 0;
        } catch (IOException e) {
            throw new StartException("cannot access data directory: " + e.getMessage(), e);
        }
    }

    /** Whether there is a log. Any file whose name ends with {@code .wal} counts. */
    public boolean hasWal() throws StartException {
        try {
            return disk.exists(wal) && disk.list(wal).stream().anyMatch(n -> n.endsWith(".wal"));
        } catch (IOException e) {
            throw new StartException("cannot access WAL directory: " + e.getMessage(), e);
        }
    }

    public boolean hasDatabase() throws StartException {
        try {
            return disk.exists(database());
        } catch (IOException e) {
            throw new StartException("cannot access member directory: " + e.getMessage(), e);
        }
    }

    /**
     * Creates missing directories and checks that they are writable. Changes no existing files,
     * because another process may be using them.
     */
    public void prepare() throws StartException {
        createAndCheckWritable(root, "cannot access data directory: ");
        createAndCheckWritable(member(), "cannot access member directory: ");
        createAndCheckWritable(snap(), "cannot write to snapshot directory: ");
        try {
            if (!disk.exists(wal)) {
                createDirectories(wal);
            }
            checkWritableAndSync(wal);
        } catch (IOException e) {
            throw new StartException("cannot write to WAL directory: " + e.getMessage(), e);
        }
    }

    private void createAndCheckWritable(Path folder, String errorPrefix) throws StartException {
        try {
            if (disk.exists(folder)) {
                warnUnlessOwnerOnly(folder);
            } else {
                createDirectories(folder);
            }
            checkWritableAndSync(folder);
        } catch (IOException e) {
            throw new StartException(errorPrefix + e.getMessage(), e);
        }
    }

    private void createDirectories(Path folder) throws IOException {
        Path parent = folder.toAbsolutePath().getParent();
        if (parent != null && !disk.exists(parent)) {
            createDirectories(parent);
        }
        try {
            disk.createDirectory(folder, Disk.OWNER_DIRECTORY);
        } catch (PosixException e) {
            // Someone else may have created it in the meantime.
            if (e.errno() != Errno.EEXIST) {
                throw e;
            }
        }
        if (parent != null) {
            disk.syncDirectory(parent);
        }
    }

    private void warnUnlessOwnerOnly(Path folder) throws IOException {
        int mode = disk.status(folder).mode();
        if (mode != Disk.OWNER_DIRECTORY) {
            log.warn(
                    "check file permission",
                    "error",
                    ("directory \"%s\" exist, but the permission is \"%s\". The recommended"
                                    + " permission is \"-rwx------\" to prevent possible unprivileged"
                                    + " access to the data")
                            .formatted(folder, modeText(mode)));
        }
    }

    private static String modeText(int mode) {
        StringBuilder text = new StringBuilder("d");
        for (int bit = 8; bit >= 0; bit--) {
            text.append((mode & (1 << bit)) != 0 ? "xwr".charAt(bit % 3) : '-');
        }
        return text.toString();
    }

    /**
     * Creates and deletes a file, and syncs the directory. This checks that the directory is
     * writable, and makes the names in it durable.
     *
     * <p>A sync alone would not be enough if the previous process has ended because its own sync of
     * the directory failed. The kernel then considers the directory clean, and does not sync it
     * until something in it changes.
     */
    private void checkWritableAndSync(Path folder) throws IOException {
        Path probe = folder.resolve(".touch");
        disk.open(probe, Disk.OWNER_FILE, OpenFlag.WRITE, OpenFlag.CREATE).close();
        disk.unlink(probe);
        disk.syncDirectory(folder);
    }

    /**
     * Deletes the remains of interrupted downloads, snapshots and defragmentations, and renames
     * broken snapshot files. Only the process with the database's lock may call this, because a
     * running member uses these files.
     */
    public void removeLeftovers() throws StartException {
        try {
            for (String name : disk.list(snap())) {
                if (name.startsWith("tmp") || name.startsWith("db.tmp")) {
                    log.info("found orphaned temporary file; deleting", "path", name);
                    disk.unlink(snap().resolve(name));
                }
            }
            SnapFiles.setBrokenAside(disk, snap(), log);
        } catch (IOException e) {
            throw new StartException("cannot clear " + snap() + ": " + e.getMessage(), e);
        }
    }
}
