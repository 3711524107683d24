package dev.plinth.tools.util;

import dev.plinth.cli.ToolFailure;
import dev.plinth.server.files.AbsolutePath;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.InitialLogFiles;
import dev.plinth.text.FileErrors;
import dev.plinth.walio.LogState;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Creates the folders that a restore writes to. A marker file in the data directory keeps a member
 * from starting until a restore has succeeded. It is empty while the directory has nothing of a
 * restore. Otherwise it names the log's folder, and the next attempt may reuse or delete what it
 * finds.
 *
 * <p>Unless {@link #commit} was called, closing removes the main store. The marker stays, and so do
 * complete keyspaces, so that the next attempt need not read them again.
 */
final class RestoreFolders implements AutoCloseable {
    /** Every ext4 volume has this folder. */
    private static final String LOST_AND_FOUND = "lost+found";

    private static final String DEFAULT_LOG = "member/wal";
    private static final String KEYSPACES = "keyspaces";

    private final Disk disk;
    private final DataDir dir;

    /**
     * The folders that this restore has created, the innermost first. Other restores may use the
     * outer ones too.
     */
    private final List<Path> createdFolders = new ArrayList<>();

    /** The marker file, which is locked while a restore runs. */
    private @Nullable FileChannel marker;

    /**
     * Whether this restore has locked the marker and passed its checks, and so may delete the
     * files.
     */
    private boolean isOwner;

    private boolean isCommitted;

    RestoreFolders(Disk disk, DataDir dir) {
        this.disk = disk;
        this.dir = dir;
    }

    /** Creates the data directory and an empty marker durably, unless there is a marker. */
    static void mark(Disk disk, DataDir dir) throws IOException {
        RestoreFolders folders = new RestoreFolders(disk, dir);
        folders.createWithParents(dir.root().toAbsolutePath());
        try {
            Files.createFile(dir.unfinishedRestore());
        } catch (FileAlreadyExistsException _) {
            // An earlier attempt has left it, but may not have synced it.
        }
        disk.syncDirectory(dir.root());
        folders.syncParentsOfCreatedFolders();
    }

    /** Fails unless the data directory has nothing but a marker. */
    private void requireUnusedDataDir() throws ToolFailure {
        List<String> names = Files.exists(dir.root()) ? listNames(dir.root()) : List.of();
        String markerName = String.valueOf(dir.unfinishedRestore().getFileName());
        if (names == null || !List.of(LOST_AND_FOUND, markerName).containsAll(names)) {
            throw ToolFailure.error(
                    "data-dir \"" + dir.root() + "\" not empty or could not be read");
        }
    }

    private void requireUnusedWalDir() throws ToolFailure {
        List<String> names =
                Files.exists(dir.wal(), LinkOption.NOFOLLOW_LINKS)
                        ? listNames(dir.wal())
                        : List.of();
        // An empty folder may be what an earlier attempt has left.
        if (names == null || !List.of(LOST_AND_FOUND).containsAll(names)) {
            throw ToolFailure.error("wal-dir \"" + dir.wal() + "\" exists");
        }
    }

    /** A folder for temporary files, on the file system of the data directory. */
    Path scratch() {
        return dir.root().resolve("restore.tmp");
    }

    /**
     * Creates the folders for the database and the log. It first deletes what an earlier attempt
     * has written of the main store.
     *
     * @throws ToolFailure unless both folders are unused, or belong to an unfinished restore
     */
    void create() throws ToolFailure {
        try {
            if (!Files.exists(dir.unfinishedRestore())) {
                requireUnusedDataDir();
                mark(disk, dir);
            }
            lockMarker();
            deleteMainStore();
            createFolder(dir.member());
            createFolder(dir.snap());
            createWithParents(dir.wal().toAbsolutePath());
            createWithParents(scratch().toAbsolutePath());
            // A later attempt would not know that these folders are new.
            syncParentsOfCreatedFolders();
        } catch (IOException e) {
            throw ToolFailure.error(FileErrors.text(e));
        }
    }

    /**
     * Locks the marker, checks that this restore may use both folders, and records the log's path.
     * If another restore was faster, this throws and leaves that restore's files alone.
     */
    private void lockMarker() throws IOException, ToolFailure {
        FileChannel file =
                FileChannel.open(
                        dir.unfinishedRestore(), StandardOpenOption.READ, StandardOpenOption.WRITE);
        marker = file;
        // The restore that held the lock may have ended, and deleted the marker.
        if (!tryLock(file) || !Files.exists(dir.unfinishedRestore())) {
            throw ToolFailure.error("another restore is writing to " + dir.root());
        }
        // Record the log's default location as a relative path, because an operator may move the
        // data directory, or mount it elsewhere.
        Path log = AbsolutePath.of(dir.wal());
        String logPath =
                log.startsWith(AbsolutePath.of(dir.member())) ? DEFAULT_LOG : log.toString();
        String recordedLogPath =
                new String(Channels.newInputStream(file).readAllBytes(), StandardCharsets.UTF_8);
        if (recordedLogPath.isEmpty()) {
            requireUnusedDataDir();
            requireUnusedWalDir();
            Channels.newOutputStream(file).write(logPath.getBytes(StandardCharsets.UTF_8));
            file.force(true);
        } else if (recordedLogPath.equals(logPath)) {
            requireNoUsedLog(dir.wal());
            requireNoUsedLog(dir.root().resolve(DEFAULT_LOG));
        } else {
            throw ToolFailure.error(
                    "the unfinished restore in %s has its log in %s; give the same --wal-dir, or move both aside"
                            .formatted(dir.root(), SafeText.of(recordedLogPath)));
        }
        isOwner = true;
    }

    /**
     * Fails if a member may have run on the log in a folder. An operator has then put an old member
     * back, and the restore must not delete it.
     */
    private void requireNoUsedLog(Path folder) throws ToolFailure {
        List<String> names = Objects.requireNonNullElse(listNames(folder), List.of());
        long segments = names.stream().filter(name -> name.endsWith(".wal")).count();
        if (segments > 1 || (segments == 1 && !isInInitialTerm(folder))) {
            throw ToolFailure.error(
                    "%s has a log that may be an old member's; move %s and any --wal-dir aside, and repeat the command"
                            .formatted(folder, dir.root()));
        }
    }

    /** Whether a log has seen no election, like that of a restore that was killed at its end. */
    private boolean isInInitialTerm(Path folder) {
        try {
            return MemberLog.read(disk, folder).state().map(LogState::term).orElse(0L)
                    <= InitialLogFiles.TERM;
        } catch (IOException _) {
            return false;
        }
    }

    private static boolean tryLock(FileChannel file) throws IOException {
        try {
            return file.tryLock() != null;
        } catch (OverlappingFileLockException _) {
            return false;
        }
    }

    private void createWithParents(@Nullable Path folder) throws IOException {
        if (folder != null && !Files.isDirectory(folder)) {
            createWithParents(folder.getParent());
            try {
                createFolder(folder);
            } catch (IOException e) {
                // Another restore may have created it at the same time.
                if (!Files.isDirectory(folder)) {
                    throw e;
                }
            }
        }
    }

    private void createFolder(Path folder) throws IOException {
        Files.createDirectory(
                folder,
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        createdFolders.addFirst(folder);
    }

    private void syncParentsOfCreatedFolders() throws IOException {
        for (Path folder : createdFolders) {
            disk.syncDirectory(folder.toAbsolutePath().resolveSibling(""));
        }
    }

    /**
     * Ends a successful restore: syncs the new folders, and removes the marker, so that a member
     * can start on them.
     */
    void commit() throws IOException {
        deleteTree(scratch());
        disk.syncDirectory(dir.snap());
        syncParentsOfCreatedFolders();
        Files.delete(dir.unfinishedRestore());
        isCommitted = true;
        disk.syncDirectory(dir.root());
    }

    @Override
    public void close() throws ToolFailure {
        try (FileChannel _ = marker) {
            if (!isCommitted) {
                discard();
            }
        } catch (IOException e) {
            throw ToolFailure.error(FileErrors.text(e));
        }
    }

    private void discard() throws IOException {
        if (!isOwner) {
            return;
        }
        deleteMainStore();
        if (!Objects.requireNonNullElse(listNames(dir.root().resolve(KEYSPACES)), List.of())
                .isEmpty()) {
            return;
        }
        deleteTree(scratch());
        deleteTree(dir.root().resolve(KEYSPACES));
        deleteEmptyFolders();
        // The deletions must be durable before the marker says that nothing is left.
        disk.syncDirectory(dir.root());
        Objects.requireNonNull(marker).truncate(0).force(true);
    }

    private void deleteEmptyFolders() throws IOException {
        if (Files.isDirectory(dir.wal().resolve(KEYSPACES))) {
            createdFolders.addFirst(dir.wal().resolve(KEYSPACES));
        }
        for (Path folder : createdFolders) {
            try {
                Files.deleteIfExists(folder);
            } catch (DirectoryNotEmptyException _) {
                // Someone else uses it.
            }
        }
    }

    /** Deletes the files of the main store. The logs of keyspaces are in a folder of their own. */
    private void deleteMainStore() throws IOException {
        for (String name : Objects.requireNonNullElse(listNames(dir.wal()), List.<String>of())) {
            if (!Files.isDirectory(dir.wal().resolve(name))) {
                Files.delete(dir.wal().resolve(name));
            }
        }
        deleteTree(dir.member());
    }

    private static void deleteTree(Path path) throws IOException {
        if (Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)) {
            for (String name : Objects.requireNonNullElse(listNames(path), List.<String>of())) {
                deleteTree(path.resolve(name));
            }
        }
        Files.deleteIfExists(path);
    }

    /** Returns the names in a folder; null if it is not a folder that we can read. */
    private static @Nullable List<String> listNames(Path folder) {
        try (Stream<Path> content = Files.list(folder)) {
            return content.map(path -> String.valueOf(path.getFileName())).toList();
        } catch (IOException _) {
            return null;
        }
    }
}
