package dev.plinth.tools.util;

import dev.plinth.cli.ToolFailure;
import dev.plinth.keyspaces.replica.StoppedReplicas;
import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.LockWait;
import dev.plinth.server.files.AbsolutePath;
import dev.plinth.tools.backup.LogReplay;
import dev.plinth.tools.backup.RevisionBump;
import dev.plinth.walio.Replay;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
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

    /**
     * Returns the warning for a restore from a member's database instead of a saved snapshot. Like
     * etcdutl, the restore reads only that file, and misses the writes that are only in the log.
     *
     * @param file the file that the operator has named
     * @param copy its unpacked copy
     */
    static String ignoredLogWarning(UtilContext context, Path file, Path copy) throws ToolFailure {
        long revision;
        long appliedIndex;
        try (Database database =
                Database.open(
                        context.disk(),
                        copy,
                        StoppedReplicas.DATABASE_OPTIONS.withReadOnly(true))) {
            revision = Math.max(database.view(RevisionBump::latestRevision), 1);
            appliedIndex = database.view(StoppedStore::appliedIndex);
        } catch (DatabaseException e) {
            throw ToolFailure.of(e);
        }
        Path directory = directoryOf(file);
        return "Warning: this takes a member's database without its log. It ends at revision "
                + revision
                + ". Unless the member had stopped cleanly, it lacks the writes of the last seconds"
                + (directory == null ? "" : describeLog(context, directory, appliedIndex))
                + ". If the log is intact, plinth util recover "
                + (directory == null ? "DATA-DIR" : directory)
                + " shows how to keep them";
    }

    private static long appliedIndex(ReadTransaction read) {
        Bucket meta = read.root().bucket(SchemaBucket.META.nameBytes());
        MemorySegment value = meta == null ? null : meta.get(MetaKeys.consistentIndex());
        return value == null || value.byteSize() != Long.BYTES
                ? 0
                : ByteBuffer.wrap(value.toArray(ValueLayout.JAVA_BYTE)).getLong();
    }

    private static String describeLog(UtilContext context, Path directory, long appliedIndex) {
        try {
            long lastIndex = of(context, directory, /* walDir= */ null).readLog().lastIndex();
            return ": the log has " + Math.max(lastIndex - appliedIndex, 0) + " later entries";
        } catch (IOException _) {
            // The log is elsewhere or damaged, so the amount is unknown.
            return "";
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
