package dev.plinth.tools.util;

import dev.plinth.cli.Console;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.backend.OfflineDefragmentation;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.LockWait;
import dev.plinth.pagestore.options.Options;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.files.DataDirPath;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.text.FileErrors;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneId;
import java.util.List;
import java.util.Map;

/**
 * What the commands of {@code plinth util} need from the process, with helpers that open files and
 * print results.
 *
 * @param clock times the waits for file locks, and dates the log lines
 * @param directory the directory against which relative paths are resolved
 * @param log goes to the error stream. It is for the messages that etcdutl logs too
 */
record UtilContext(Disk disk, Clock clock, Path directory, Console console, Log log) {
    static final String COMPAT_VERSION = "compat-version";

    private static final String TABLE = "table";

    /** How long an unlimited wait for a lock lasts before the user is told of it. */
    private static final long LOCK_NOTICE_NANOS = 500_000_000;

    /** Creates a context with a log in the machine's time zone. */
    UtilContext(Disk disk, Clock clock, Path directory, Console console) {
        this(disk, clock, directory, console, log(clock, console));
    }

    private static Log log(Clock clock, Console console) {
        return new Log(
                new LogSink(
                        () -> Instant.ofEpochMilli(clock.wallMillis()),
                        ZoneId.systemDefault(),
                        new LogSink.Settings(
                                LogLevel.INFO,
                                LogSink.Format.TOOL,
                                List.of(console.errorStream()))),
                /* name= */ "");
    }

    Path path(String name) {
        return directory.resolve(name);
    }

    /** Resolves a data directory to the place where a member looks for it. */
    Path dataDir(String name) throws ToolFailure {
        try {
            return DataDirPath.locate(path(name));
        } catch (IOException e) {
            throw ToolFailure.error(FileErrors.text(e));
        }
    }

    /** Resolves a path. Fails with the message of {@code stat} if the file does not exist. */
    Path requireFile(String name) throws ToolFailure {
        Path path = path(name);
        if (!Files.exists(path)) {
            throw ToolFailure.error(
                    FileErrors.text("stat", Path.of(name), new NoSuchFileException(name)));
        }
        return path;
    }

    /**
     * Returns how long to wait for another process to release the database: {@code --timeout},
     * where 0 means forever.
     */
    LockWait lockWait(ParsedFlags flags) {
        long timeout = flags.nanos("timeout");
        return timeout == 0
                ? LockWait.forever(clock).withNotice(LOCK_NOTICE_NANOS, this::printLockNotice)
                : LockWait.upTo(timeout, clock);
    }

    private void printLockNotice() {
        console.error(
                "the database is locked by another process, perhaps a running member; waiting for it"
                        + " to exit");
    }

    /** Opens a database for reading. The file may have a checksum at the end. */
    Database openReadOnly(Path path, ParsedFlags flags) throws ToolFailure {
        try {
            return Database.open(
                    disk, path, Options.etcd().withReadOnly(true).withLockWait(lockWait(flags)));
        } catch (DatabaseException e) {
            throw ToolFailure.of(e);
        }
    }

    /** Opens a member's database with etcd's schema. */
    Backend openBackend(Path path, ParsedFlags flags) throws ToolFailure {
        try {
            Database database = Database.open(disk, path, databaseOptions(flags));
            return Backend.open(database, BackendOptions.DEFAULT);
        } catch (DatabaseException e) {
            throw ToolFailure.of(e);
        }
    }

    /**
     * Defragments a member's database. The new file gets the owner of the old one: if root runs the
     * command, the service must still be able to open its database, also after an interruption.
     */
    void defragment(Path path, ParsedFlags flags, OfflineDefragmentation.Progress progress)
            throws IOException {
        Map<String, Object> ownerBefore =
                Files.exists(path) ? Files.readAttributes(path, "unix:uid,gid") : Map.of();
        OfflineDefragmentation.rewrite(
                disk, path, databaseOptions(flags), progress, copy -> setOwner(copy, ownerBefore));
    }

    private void setOwner(Path file, Map<String, Object> ids) {
        try {
            for (Map.Entry<String, Object> id : ids.entrySet()) {
                if (!id.getValue().equals(Files.getAttribute(file, "unix:" + id.getKey()))) {
                    Files.setAttribute(file, "unix:" + id.getKey(), id.getValue());
                }
            }
        } catch (IOException e) {
            log.warn(
                    "cannot give the database its previous owner",
                    "path",
                    file.toString(),
                    "error",
                    e.getMessage());
        }
    }

    private Options databaseOptions(ParsedFlags flags) {
        return Backend.databaseOptions().withLockWait(lockWait(flags));
    }

    void print(ParsedFlags flags, CommandReport report) throws ToolFailure {
        String format = flags.text("write-out");
        console.print(
                switch (format) {
                    case "simple" -> report.simple();
                    case "json" -> report.json();
                    case "fields" -> report.fields();
                    case TABLE -> report.table();
                    case "protobuf" ->
                            throw new ToolFailure(
                                    ToolFailure.BAD_FEATURE,
                                    "protobuf not supported as output format");
                    default ->
                            throw new ToolFailure(
                                    ToolFailure.BAD_FEATURE, "unsupported output format");
                });
    }

    /** The etcd version whose formats to use, from {@code --compat-version}. */
    static CompatVersion compatVersion(ParsedFlags flags) throws ToolFailure {
        String text = flags.text(COMPAT_VERSION);
        for (CompatVersion each : CompatVersion.values()) {
            if (each.majorMinor().equals(text)) {
                return each;
            }
        }
        throw ToolFailure.badArguments("--compat-version must be 3.5, 3.6 or 3.7, not " + text);
    }
}
