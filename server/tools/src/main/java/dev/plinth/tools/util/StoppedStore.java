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
 * @param log the folder with its log
 */
record StoppedStore(UtilContext context, Path directory, Path log) {
    private static final Path DATABASE = Path.of("member/snap/db");
    private static final long LOCK_NANOS = TimeUnit.SECONDS.toNanos(3);

    /**
     * Finds the log of a data directory.
     *
     * @param walDir the member's {@code --wal-dir}; null if it has none
     */
    static StoppedStore of(UtilContext context, Path directory, @Nullable Path walDir)
            throws IOException {
        Path log =
                walDir == null
                        ? directory.resolve("member/wal")
                        : isReplica(context, directory)
                                ? replicas(context, directory, walDir).logOf(directory.toRealPath())
                                : walDir;
        return new StoppedStore(context, directory, log);
    }

    /** Whether a data directory is that of a keyspace. */
    static boolean isReplica(UtilContext context, Path directory) throws IOException {
        return isDataDirectory(directory)
                && replicas(context, directory, null).replicaIn(directory).isPresent();
    }

    private static StoppedReplicas replicas(
            UtilContext context, Path directory, @Nullable Path walDir) {
        return new StoppedReplicas(
                context.disk(), context.clock(), directory, walDir, context.log());
    }

    /** The data directory whose database this file is; null for any other file. */
    static @Nullable Path directoryOf(Path file) {
        Path whole = AbsolutePath.of(file);
        if (whole.endsWith(DATABASE)) {
            Path snap = whole.resolveSibling("");
            Path member = snap.resolveSibling("");
            return member.getParent();
        }
        Path directory = AbsolutePath.of(whole.resolveSibling("../.."));
        try {
            // The path need not show the names of the folders, if it begins at a link inside them.
            return whole.endsWith("db")
                            && Files.isSameFile(
                                    directory.resolve("member/snap"), whole.resolveSibling(""))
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
    Survivor survey() throws IOException {
        try (Database database = open()) {
            return SurvivorReader.read(directory.toString(), null, database, log, readLog());
        }
    }

    /**
     * Copies the database, and adds what only the log has.
     *
     * @throws IOException if the files are damaged, missing or in use
     */
    LogReplay.Result copyTo(Path copy) throws IOException, ToolFailure {
        try (Database locked = open()) {
            Replay entries = readLog();
            Path received = SurvivorReader.received(locked, entries);
            Path newest = Files.exists(received) ? received : locked.path();
            SnapshotCopy.copy(newest, copy, /* skipsCheck= */ true, context.console());
            CopiedChecksums.require(context.disk(), newest, copy);
            return LogReplay.apply(context.disk(), context.clock(), context.log(), copy, entries);
        }
    }

    private Database open() throws IOException {
        try {
            return Database.open(
                    context.disk(),
                    directory.resolve(DATABASE),
                    StoppedReplicas.DATABASE
                            .withReadOnly(true)
                            .withLockWait(LockWait.upTo(LOCK_NANOS, context.clock())));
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
        if (!Files.isDirectory(log)) {
            throw new IOException(
                    "there is no log in "
                            + log
                            + "; if the member has a --wal-dir, give that flag");
        }
        return MemberLog.read(context.disk(), log);
    }
}
