package dev.plinth.tools.util;

import dev.plinth.cli.ToolFailure;
import dev.plinth.keyspaces.replica.StoppedReplicas;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.LockWait;
import dev.plinth.server.files.AbsolutePath;
import dev.plinth.tools.backup.LogReplay;
import dev.plinth.walio.Replay;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Reads the database and the write-ahead log of a stopped member, or of a stopped replica of a
 * keyspace. The tools use it to compare such stores, and to copy one with all its writes.
 *
 * @param directory its data directory
 * @param logFolder the folder with its log
 */
record StoppedStore(UtilContext context, Path directory, Path logFolder) {
    private static final Path DATABASE = Path.of("member/snap/db");
    private static final long LOCK_WAIT_NANOS = TimeUnit.SECONDS.toNanos(3);

    /**
     * Returns a reader for the store in a data directory, and finds its log. A keyspace's log is in
     * a folder below the member's {@code --wal-dir}.
     *
     * @param walDir the member's {@code --wal-dir}; null if it has none
     */
    static StoppedStore of(UtilContext context, Path directory, @Nullable Path walDir)
            throws IOException {
        Path log =
                walDir == null
                        ? directory.resolve("member/wal")
                        : isReplica(context, directory)
                                ? replicas(context, directory, walDir)
                                        .walDirOf(directory.toRealPath())
                                : walDir;
        return new StoppedStore(context, directory, log);
    }

    /** Whether a data directory is that of a keyspace. */
    static boolean isReplica(UtilContext context, Path directory) throws IOException {
        return isDataDirectory(directory)
                && replicas(context, directory, /* walDir= */ null)
                        .replicaIdIn(directory)
                        .isPresent();
    }

    private static StoppedReplicas replicas(
            UtilContext context, Path directory, @Nullable Path walDir) {
        return new StoppedReplicas(
                context.disk(), context.clock(), directory, walDir, context.log());
    }

    /**
     * If the file is {@code DIR/member/snap/db}, returns the data directory {@code DIR}. Returns
     * null for any other file.
     */
    static @Nullable Path directoryOf(Path file) {
        Path absolute = AbsolutePath.of(file);
        if (absolute.endsWith(DATABASE)) {
            // resolveSibling("") is the parent folder.
            Path snap = absolute.resolveSibling("");
            Path member = snap.resolveSibling("");
            return member.getParent();
        }
        Path directory = AbsolutePath.of(absolute.resolveSibling("../.."));
        try {
            // If the path goes through a symbolic link, it may not contain the names member/snap.
            // So compare the folders themselves.
            return absolute.endsWith("db")
                            && Files.isSameFile(
                                    directory.resolve("member/snap"), absolute.resolveSibling(""))
                    ? directory
                    : null;
        } catch (IOException _) {
            return null;
        }
    }

    static boolean isDataDirectory(Path folder) {
        return Files.isRegularFile(folder.resolve(DATABASE));
    }

    /**
     * Reads where the log ends, and checks the database.
     *
     * @throws IOException if the files are damaged, missing or in use
     */
    Survivor inspect() throws IOException {
        try (Database database = open()) {
            return SurvivorReader.read(
                    directory.toString(), /* walDir= */ null, database, logFolder, readLog());
        }
    }

    /**
     * Copies the database to {@code copy}, and applies the entries that only the log has.
     *
     * @throws IOException if the files are damaged, missing or in use
     */
    LogReplay.Result copyTo(Path copy) throws IOException, ToolFailure {
        try (Database database = open()) {
            Replay entries = readLog();
            // If the member had received its leader's snapshot but not yet installed it, that file
            // is newer than the database.
            Path received = SurvivorReader.receivedSnapshotPath(database, entries);
            Path newest = Files.exists(received) ? received : database.path();
            SnapshotCopy.copy(newest, copy, /* skipsHashCheck= */ true, context.console());
            // Check the pages of the copy, if the original has page checksums beside it.
            DatabaseCopyVerifier.verifyPages(context.disk(), newest, copy);
            return LogReplay.apply(context.disk(), context.clock(), context.log(), copy, entries);
        }
    }

    private Database open() throws IOException {
        try {
            return Database.open(
                    context.disk(),
                    directory.resolve(DATABASE),
                    StoppedReplicas.DATABASE_OPTIONS
                            .withReadOnly(true)
                            .withLockWait(LockWait.upTo(LOCK_WAIT_NANOS, context.clock())));
        } catch (DatabaseException.LockTimeout e) {
            throw new IOException(
                    "a running member has "
                            + directory
                            + " open; stop it first, or save a snapshot",
                    e);
        } catch (DatabaseException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    private Replay readLog() throws IOException {
        if (!Files.isDirectory(logFolder)) {
            throw new IOException(
                    "there is no log in "
                            + logFolder
                            + "; if the member has a --wal-dir, give that flag");
        }
        return MemberLog.read(context.disk(), logFolder);
    }
}
