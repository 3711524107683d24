package dev.plinth.tools.util;

import dev.plinth.cli.ToolFailure;
import dev.plinth.server.files.AbsolutePath;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.text.FileErrors;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Creates the folders that a restore writes to, and removes them if the restore fails. A marker
 * file in the data directory keeps a member from starting until the restore has ended. It also lets
 * the next attempt continue after an interruption.
 *
 * <p>Unless {@link #commit} was called, closing removes everything that the restore has made. But
 * after {@link #keepMarkerOnFailure}, or if an earlier attempt has left the marker, closing removes
 * only the main store.
 */
final class RestoreFolders implements AutoCloseable {
    /** Every ext4 volume has this folder. */
    private static final String LOST_AND_FOUND = "lost+found";

    private final Disk disk;
    private final DataDir dir;
    private final boolean isResumed;

    /**
     * The folders that this restore has created, the innermost first. Other restores may use the
     * outer ones too.
     */
    private final List<Path> createdFolders = new ArrayList<>();

    /** The marker file. It contains the path of the log, and is locked while a restore runs. */
    private @Nullable FileChannel marker;

    /**
     * Whether this restore has locked the marker and passed its checks, and so may delete the
     * files.
     */
    private boolean isOwner;

    private boolean keepsMarker;
    private boolean isCommitted;

    /**
     * Checks the data directory and the log's folder. Fails unless both are unused, or belong to an
     * unfinished restore.
     */
    RestoreFolders(Disk disk, DataDir dir) throws ToolFailure {
        this.disk = disk;
        this.dir = dir;
        this.isResumed = Files.exists(dir.unfinishedRestore());
        if (!isResumed) {
            List<String> dataDirEntries =
                    Files.exists(dir.root()) ? listNames(dir.root()) : List.of();
            if (dataDirEntries == null || !List.of(LOST_AND_FOUND).containsAll(dataDirEntries)) {
                throw ToolFailure.error(
                        "data-dir \"" + dir.root() + "\" not empty or could not be read");
            }
            requireUnusedWalDir();
        }
    }

    private void requireUnusedWalDir() throws ToolFailure {
        if (Files.exists(dir.wal(), LinkOption.NOFOLLOW_LINKS)
                && !List.of(LOST_AND_FOUND).equals(listNames(dir.wal()))) {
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
     */
    void create() throws ToolFailure {
        try {
            createWithParents(dir.root().toAbsolutePath());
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
     * Creates or opens the marker file, and locks it. If another restore was faster, this throws
     * and leaves that restore's files alone. It also writes the log's path into a new marker, or
     * checks that a resumed restore uses the same path.
     */
    private void lockMarker() throws IOException, ToolFailure {
        Set<StandardOpenOption> options =
                EnumSet.of(StandardOpenOption.READ, StandardOpenOption.WRITE);
        if (!isResumed) {
            options.add(StandardOpenOption.CREATE_NEW);
        }
        FileChannel file = FileChannel.open(dir.unfinishedRestore(), options);
        marker = file;
        // The restore that held the lock may have ended, and deleted the marker.
        if (!tryLock(file) || !Files.exists(dir.unfinishedRestore())) {
            throw ToolFailure.error("another restore is writing to " + dir.root());
        }
        if (!isResumed && Files.exists(dir.member())) {
            Files.delete(dir.unfinishedRestore());
            throw ToolFailure.error("another restore has just written to " + dir.root());
        }
        // Record the log's default location as a relative path, because an operator may move the
        // data directory, or mount it elsewhere.
        Path log = AbsolutePath.of(dir.wal());
        String logPath =
                log.startsWith(AbsolutePath.of(dir.member())) ? "member/wal" : log.toString();
        String recordedLogPath =
                new String(Channels.newInputStream(file).readAllBytes(), StandardCharsets.UTF_8);
        if (recordedLogPath.isEmpty()) {
            if (isResumed) {
                requireUnusedWalDir();
            }
            Channels.newOutputStream(file).write(logPath.getBytes(StandardCharsets.UTF_8));
            file.force(true);
            disk.syncDirectory(dir.root());
        } else if (!recordedLogPath.equals(logPath)) {
            throw ToolFailure.error(
                    "the unfinished restore in %s has its log in %s; give the same --wal-dir, or move both aside"
                            .formatted(dir.root(), SafeText.of(recordedLogPath)));
        }
        requireNoLog(dir.wal());
        requireNoLog(dir.member().resolve("wal"));
        isOwner = true;
    }

    /**
     * A restore writes its log last, so an unfinished restore rarely has one. An operator has
     * probably put an old member back, and the restore must not delete it.
     */
    private void requireNoLog(Path folder) throws ToolFailure {
        List<String> names = Objects.requireNonNullElse(listNames(folder), List.of());
        if (names.stream().anyMatch(name -> name.endsWith(".wal"))) {
            throw ToolFailure.error(
                    "%s has a log that may be an old member's; move %s and any --wal-dir aside, and repeat the command"
                            .formatted(folder, dir.root()));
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
     * From now on, a failure leaves the marker, so that no member starts with an empty store. It
     * also leaves the complete keyspaces, so that the next attempt need not read them again.
     */
    void keepMarkerOnFailure() {
        keepsMarker = true;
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
        if (isOwner) {
            deleteMainStore();
            if (isResumed || keepsMarker) {
                return;
            }
            deleteTree(scratch());
            Files.delete(dir.unfinishedRestore());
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
