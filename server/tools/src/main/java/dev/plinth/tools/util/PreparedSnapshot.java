package dev.plinth.tools.util;

import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Options;
import dev.plinth.tools.cli.ParsedFlags;
import dev.plinth.tools.cli.ToolFailure;
import dev.plinth.tools.text.Console;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The snapshot file that a keyspace is made from: the file or the moment of the backup that {@code
 * --from} names. Unless it can be used as it is, it is built in a temporary folder.
 */
public final class PreparedSnapshot implements AutoCloseable {
    private static final Pattern URL = Pattern.compile("(?is)([a-z][a-z0-9]*://[^?]*?)/*(\\?.*)?");
    private static final Pattern OF_KEYSPACE = Pattern.compile("(?s)[^/]*//.*/keyspaces/[^/]+");
    private static final List<String> BACKUP_FLAGS =
            List.of("to-time", "to-revision", "history", "key-file");

    private final UtilContext context;
    private final Map<String, String> environment;
    private final ParsedFlags flags;
    private final String from;
    private @Nullable Path scratch;
    private long seenRevision;
    private long revision;

    /** Checks the flags, and that a file exists. It reads nothing yet. */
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
            throw ToolFailure.arguments(
                    "--from needs a snapshot file, or a backup as file:///DIRECTORY or s3://BUCKET/PREFIX");
        }
        Path file = context.requireFile(from);
        if (Files.isDirectory(file)) {
            throw ToolFailure.error(
                    "%s is a directory; --from needs a snapshot file, or file://%s if it holds a backup"
                            .formatted(from, file.toAbsolutePath().normalize()));
        }
        for (String flag : BACKUP_FLAGS) {
            if (flags.isGiven(flag)) {
                throw ToolFailure.arguments(
                        "--" + flag + " needs the URL of a backup in --from, not a snapshot file");
            }
        }
    }

    /** Where a keyspace's backup is. A URL that names a keyspace already stays as it is. */
    static String backupOf(String keyspace, String url) {
        var parts = URL.matcher(url);
        if (!parts.matches() || OF_KEYSPACE.matcher(parts.group(1)).matches()) {
            return url;
        }
        return parts.group(1)
                + "/keyspaces/"
                + keyspace
                + (parts.group(2) == null ? "" : parts.group(2));
    }

    /**
     * Returns the file. With a bump, it gets a revision that is so far beyond all that clients have
     * seen, and that counts as compacted. Their watches then fail, and they read everything again.
     *
     * @param liveRevision that of the keyspace that it replaces
     */
    public Path build(String keyspace, long liveRevision, long bump) throws ToolFailure {
        return build(keyspace, "", liveRevision, bump);
    }

    /**
     * The same for a keyspace that exists. From the backup under its name, it takes no history of
     * an earlier keyspace of that name, unless {@code --history} says so.
     *
     * @param id its cluster ID
     */
    public Path build(String keyspace, String id, long liveRevision, long bump) throws ToolFailure {
        boolean isBackup = URL.matcher(from).matches();
        boolean skipsCheck = flags.isOn("skip-hash-check");
        Path temporary =
                context.path(
                        environment.getOrDefault("TMPDIR", System.getProperty("java.io.tmpdir")));
        try {
            if (!isBackup && bump == 0 && !skipsCheck && SnapshotCopy.isPlain(context.path(from))) {
                return context.path(from);
            }
            scratch = Files.createTempDirectory(temporary, "plinth-snapshot");
            Path database = scratch.resolve("db");
            // For a signal, which skips close(). The JVM deletes in reverse order.
            scratch.toFile().deleteOnExit();
            database.toFile().deleteOnExit();
            seenRevision = liveRevision;
            if (isBackup) {
                String url = backupOf(keyspace, from);
                boolean isOwn =
                        url.replaceFirst("(?s)/*(\\?.*)?$", "").endsWith("/keyspaces/" + keyspace);
                replay(url, isOwn ? id : "", database);
            } else {
                copy(database, skipsCheck);
                CopiedChecksums.require(context.disk(), context.path(from), database);
            }
            if (bump > 0) {
                try (Database opened =
                        Database.open(
                                context.disk(), database, Options.etcd().withPopulate(false))) {
                    opened.update(change -> bump(change, bump));
                }
            }
            new BackupRestore(context).seal(database);
            return database;
        } catch (IOException | DatabaseException e) {
            throw ToolFailure.error(
                    "cannot prepare the snapshot in %s (TMPDIR chooses the folder): %s"
                            .formatted(temporary, e.getMessage()));
        }
    }

    private void copy(Path database, boolean skipsCheck) throws ToolFailure {
        try {
            SnapshotCopy.copy(context.path(from), database, skipsCheck, context.console());
        } catch (SnapshotCopy.MissingHashException _) {
            throw ToolFailure.error(
                    from
                            + " does not end with a checksum: it is incomplete, or no snapshot. For a"
                            + " database file from a data directory, add --skip-hash-check");
        }
    }

    private void replay(String url, String id, Path database) throws ToolFailure {
        context.console().error("reading the backup " + url.replaceFirst("(?s)\\?.*", ""));
        BackupSource.use(
                context,
                environment,
                flags,
                url,
                source -> {
                    if (flags.text("history").isEmpty()) {
                        source.choice().keepKeyspace(id);
                    }
                    var _ = new BackupRestore(context).build(source, database);
                    seenRevision = Math.max(seenRevision, source.choice().highestRevision());
                });
    }

    private void bump(WriteTransaction change, long bump) {
        Bucket keys = change.createBucketIfMissing(SchemaBucket.KEY.nameBytes());
        Bucket meta = change.createBucketIfMissing(SchemaBucket.META.nameBytes());
        Cursor cursor = keys.cursor();
        long latest = cursor.last() ? RevisionKey.mainOf(cursor.keyBytes()) : 1;
        // A compaction may have removed the last revisions.
        MemorySegment compacted = meta.get(MetaKeys.scheduledCompactRevision());
        if (compacted != null) {
            latest = Math.max(latest, RevisionKey.main(compacted, 0));
        }
        revision = Math.addExact(Math.max(latest, seenRevision), bump);
        byte[] key = RevisionKey.encode(revision, 0, false);
        keys.put(key, new byte[0]);
        meta.put(MetaKeys.scheduledCompactRevision(), key);
    }

    /** The revision after the bump; 0 without one. */
    public long revision() {
        return revision;
    }

    @Override
    public void close() {
        if (scratch == null) {
            return;
        }
        try (Stream<Path> files = Files.list(scratch)) {
            for (Path file : files.toList()) {
                Files.delete(file);
            }
            Files.delete(scratch);
        } catch (IOException e) {
            context.console().error("Warning: cannot remove " + scratch + ": " + e.getMessage());
        }
    }
}
