package dev.plinth.tools.util;

import dev.plinth.cli.Console;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.files.AbsolutePath;
import dev.plinth.tools.backup.LogReplay;
import dev.plinth.tools.backup.RevisionBump;
import dev.plinth.tools.backup.SnapshotArchive;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Prepares the snapshot file that {@code ctl keyspace create} and {@code restore} upload. Their
 * flag {@code --from} names a snapshot file, a stopped member's data directory, or a continuous
 * backup. Unless that is a snapshot that can be used as it is, this class builds one in a temporary
 * folder, which {@link #close} removes.
 */
public final class PreparedSnapshot implements AutoCloseable {
    /**
     * Matches a URL. Group 1 is the URL up to its path, without final slashes, and group 2 its
     * parameters.
     */
    private static final Pattern URL = Pattern.compile("(?is)([a-z][a-z0-9]*://[^?]*?)/*(\\?.*)?");

    private static final Pattern KEYSPACE_URL = Pattern.compile("(?s)[^/]*//.*/keyspaces/[^/]+");
    private static final List<String> BACKUP_FLAGS =
            List.of("to-time", "to-revision", "history", "key-file");

    private final UtilContext context;
    private final Map<String, String> environment;
    private final ParsedFlags flags;
    private final String from;
    private @Nullable Path scratchFolder;

    /**
     * The highest revision that clients may have seen: that of the live keyspace, or a higher one
     * in the backup.
     */
    private long seenRevision;

    private long bumpedRevision;
    private boolean allowsTimeAfterEnd = true;

    /**
     * Checks the flags, and that the path in {@code --from} exists unless it is a URL. It reads
     * nothing yet.
     */
    public PreparedSnapshot(
            ParsedFlags flags, Console console, Map<String, String> environment, Path directory)
            throws ToolFailure {
        this.context = new UtilContext(new LinuxDisk(), new SystemClock(), directory, console);
        this.environment = environment;
        this.flags = flags;
        this.from = flags.text("from");
        if (URL.matcher(from).matches()) {
            return;
        }
        if (from.isEmpty()) {
            throw ToolFailure.badArguments(
                    "--from needs a snapshot file, or a backup as file:///DIRECTORY or s3://BUCKET/PREFIX");
        }
        Path file = context.requireFile(from);
        if (Files.isDirectory(file) && !StoppedStore.isDataDirectory(file)) {
            throw ToolFailure.error(
                    "%s is a directory without member/snap/db; --from needs a snapshot file, a data directory, or file://%s if it holds a backup"
                            .formatted(from, AbsolutePath.of(file)));
        }
        for (String flag : BACKUP_FLAGS) {
            if (flags.isGiven(flag)) {
                throw ToolFailure.badArguments(
                        "--" + flag + " needs the URL of a backup in --from, not a snapshot file");
            }
        }
    }

    /** Whether the source is the newest state of a backup. */
    public boolean usesNewestBackupState() {
        return URL.matcher(from).matches()
                && Stream.of("to-time", "to-revision", "history").noneMatch(flags::isGiven);
    }

    /**
     * Makes {@link #build} refuse a time after the end of the backup. Call this if the keyspace's
     * backup is failing: its end then does not mean that the keyspace was idle.
     */
    public void refuseTimeAfterEndOfBackup() {
        allowsTimeAfterEnd = false;
    }

    /** Whether a URL names the backup of a keyspace. */
    static boolean isKeyspaceUrl(String url) {
        var parts = URL.matcher(url);
        return parts.matches() && KEYSPACE_URL.matcher(parts.group(1)).matches();
    }

    /**
     * Returns the URL of a keyspace's backup, given that of the main store's. A URL that names a
     * keyspace already stays as it is.
     */
    static String keyspaceBackupUrl(String keyspace, String url) {
        var parts = URL.matcher(url);
        if (!parts.matches() || isKeyspaceUrl(url)) {
            return url;
        }
        return parts.group(1)
                + "/keyspaces/"
                + keyspace
                + (parts.group(2) == null ? "" : parts.group(2));
    }

    /**
     * Returns the snapshot file, after building it if necessary. If {@code bump} is above 0, the
     * snapshot's revision is set that far above the highest one that clients have seen, and is
     * marked as compacted. The clients' watches then fail, and they read everything again.
     *
     * @param liveRevision the revision of the keyspace that the snapshot replaces; 0 if there is
     *     none
     */
    public Path build(String keyspace, long liveRevision, long bump) throws ToolFailure {
        return build(keyspace, /* id= */ "", liveRevision, bump);
    }

    /**
     * Works like {@link #build(String, long, long)}, for a keyspace that exists. The backup may
     * also have histories of an earlier keyspace with the same name. These are ignored unless
     * {@code --history} chooses one.
     *
     * @param id the keyspace's cluster ID
     */
    public Path build(String keyspace, String id, long liveRevision, long bump) throws ToolFailure {
        boolean isBackup = URL.matcher(from).matches();
        boolean skipsCheck = flags.isOn("skip-hash-check");
        Path temporary =
                context.path(
                        environment.getOrDefault("TMPDIR", System.getProperty("java.io.tmpdir")));
        try {
            if (!isBackup
                    && bump == 0
                    && !skipsCheck
                    && SnapshotCopy.isUncompressedSnapshot(context.path(from))) {
                return context.path(from);
            }
            scratchFolder = Files.createTempDirectory(temporary, "plinth-snapshot");
            Path database = scratchFolder.resolve("db");
            // Also remove both if a signal ends the process, which skips close(). The JVM deletes
            // in reverse order, so the file goes before its folder.
            scratchFolder.toFile().deleteOnExit();
            database.toFile().deleteOnExit();
            seenRevision = liveRevision;
            if (isBackup) {
                String url = keyspaceBackupUrl(keyspace, from);
                // The URL may name another keyspace's backup, to which this keyspace's ID does not
                // apply.
                boolean isOwnBackup =
                        url.replaceFirst("(?s)/*(\\?.*)?$", "").endsWith("/keyspaces/" + keyspace);
                replayBackup(url, isOwnBackup ? id : "", database);
            } else {
                copyFromPath(keyspace, database, skipsCheck);
            }
            if (bump > 0) {
                bumpedRevision = RevisionBump.apply(context.disk(), database, seenRevision, bump);
            }
            // Append the checksum, which makes the database a snapshot file.
            new BackupRestore(context).appendChecksum(database);
            return database;
        } catch (IOException | DatabaseException e) {
            throw ToolFailure.error(
                    "cannot prepare the snapshot in %s (TMPDIR chooses the folder): %s"
                            .formatted(temporary, e.getMessage()));
        }
    }

    private void copyFromPath(String keyspace, Path database, boolean skipsCheck)
            throws IOException, ToolFailure {
        Path source = context.path(from);
        if (Files.isDirectory(source)) {
            try {
                copyWithLog(source, database);
            } catch (IOException e) {
                throw ToolFailure.error(
                        "cannot use %s: %s. Its member/snap/db alone can be used with --skip-hash-check, but may lack the writes of the last seconds"
                                .formatted(from, e.getMessage()));
            }
            return;
        }
        try (SnapshotArchive archive = SnapshotArchive.open(source)) {
            if (archive != null) {
                SnapshotArchive.KeyspaceSnapshot saved = archive.keyspace(keyspace);
                if (saved == null) {
                    throw ToolFailure.error(
                            "%s has no keyspace %s; to use another one's snapshot, unpack it with unzip"
                                    .formatted(from, keyspace));
                }
                SnapshotCopy.copy(
                        archive,
                        saved.entry(),
                        database,
                        /* skipsHashCheck= */ false,
                        context.console());
                return;
            }
        }
        // With --skip-hash-check, the file may be a member's database, whose log has newer writes.
        if (!skipsCheck || !tryCopyWithLog(source, database)) {
            copySnapshot(source, database, skipsCheck);
        }
    }

    /**
     * If the file is the database in a data directory, copies it and applies that directory's log.
     * Returns whether that has worked. If not, it warns that the last writes may be missing, unless
     * the file is an ordinary snapshot.
     */
    private boolean tryCopyWithLog(Path file, Path database) throws IOException, ToolFailure {
        Path directory = StoppedStore.directoryOf(file);
        String reason = "give --from its data directory instead";
        if (directory != null) {
            try {
                copyWithLog(directory, database);
                return true;
            } catch (IOException e) {
                Files.deleteIfExists(database);
                reason = String.valueOf(e.getMessage());
            }
        }
        if (!SnapshotCopy.isUncompressedSnapshot(file)) {
            context.console()
                    .error(
                            "Warning: without its log, a member's database may lack the writes of the last seconds: "
                                    + reason);
        }
        return false;
    }

    private void copyWithLog(Path directory, Path database) throws IOException, ToolFailure {
        Path walDir = flags.isGiven("wal-dir") ? context.requireFile(flags.text("wal-dir")) : null;
        LogReplay.Result result = StoppedStore.of(context, directory, walDir).copyTo(database);
        context.console()
                .error(
                        String.format(
                                Locale.ROOT,
                                "using %s at revision %d, with %d entries that only its log has. Another member's"
                                        + " files may be newer; plinth util recover compares such folders",
                                directory,
                                result.revision(),
                                result.entries()));
    }

    private void copySnapshot(Path file, Path database, boolean skipsCheck)
            throws IOException, ToolFailure {
        try {
            SnapshotCopy.copy(file, database, skipsCheck, context.console());
        } catch (SnapshotCopy.MissingHashException _) {
            throw ToolFailure.error(
                    from
                            + " does not end with a checksum: it is incomplete, or no snapshot. For a"
                            + " member's database, give its data directory, or add --skip-hash-check");
        }
        // Check the pages of the copy, if the original has page checksums beside it.
        DatabaseCopyVerifier.verifyPages(context.disk(), file, database);
    }

    /**
     * Builds the database from a backup, and raises {@code seenRevision} to the backup's highest
     * revision.
     */
    private void replayBackup(String url, String id, Path database) throws ToolFailure {
        context.console().error("reading the backup " + url.replaceFirst("(?s)\\?.*", ""));
        BackupSource.openAndRun(
                context,
                environment,
                flags,
                url,
                source -> {
                    if (flags.text("history").isEmpty()) {
                        source.histories().restrictToKeyspace(id);
                    }
                    if (!allowsTimeAfterEnd) {
                        source.refuseTimeAfterEnd();
                    }
                    var _ = new BackupRestore(context).buildDatabase(source, database);
                    seenRevision = Math.max(seenRevision, source.histories().highestRevision());
                });
    }

    /** Returns the revision to which {@link #build} has raised the snapshot; 0 without a bump. */
    public long bumpedRevision() {
        return bumpedRevision;
    }

    @Override
    public void close() {
        if (scratchFolder == null) {
            return;
        }
        try (Stream<Path> files = Files.list(scratchFolder)) {
            for (Path file : files.toList()) {
                Files.delete(file);
            }
            Files.delete(scratchFolder);
        } catch (IOException e) {
            context.console()
                    .error("Warning: cannot remove " + scratchFolder + ": " + e.getMessage());
        }
    }
}
