package dev.plinth.tools.util;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.cli.GoNumbers;
import dev.plinth.cli.GoText;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.backend.StorageVersion;
import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.tools.diagnostics.MainStoreNote;
import dev.plinth.tools.text.WorkProgress;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Optional;

/**
 * {@code plinth util migrate}: sets the storage version in a stopped member's database. That
 * version names the etcd release whose schema the database has.
 */
final class MigrateCommand {
    private static final String VERSION_LOG_FIELD = "storage-version";

    private final UtilContext context;

    MigrateCommand(UtilContext context) {
        this.context = context;
    }

    Command command() {
        return new Command(
                        "migrate",
                        "Migrates schema of etcd data dir files to make them compatible with"
                                + " different etcd version")
                .flags(
                        Flag.text("data-dir", "", "Path to the etcd data dir").required(),
                        Flag.text(
                                        "target-version",
                                        "",
                                        "Target etcd version to migrate contents of data dir."
                                                + " Minimal value 3.5. Format \"X.Y\" for example"
                                                + " 3.6.")
                                .required(),
                        Flag.bool(
                                "force",
                                "Ignore migration failure and forcefully override storage version."
                                        + " Not recommended."))
                .does(this::run);
    }

    private void run(ParsedFlags flags) throws ToolFailure {
        StorageVersion target = parseTarget(flags.text("target-version"));
        Path data = context.dataDir(flags.text("data-dir"));
        Path file = context.requireFile(DatabaseCommands.databaseFile(data).toString());
        // If the directory has keyspaces, tell the user that only the main store is migrated.
        MainStoreNote.printForDataDirectory(data, context.console(), "--data-dir");
        try (Backend backend = context.openBackend(file, flags)) {
            Optional<StorageVersion> currentVersion = StorageVersion.detect(backend);
            if (currentVersion.isPresent() && currentVersion.get().equals(target)) {
                context.log()
                        .info("storage version up-to-date", VERSION_LOG_FIELD, majorMinor(target));
                return;
            }
            try (WorkProgress progress = WorkProgress.ofItems(context.console(), "migrate")) {
                StorageVersion.migrate(
                        backend,
                        target,
                        EntryVersions.requiredByLog(
                                context.disk(), data.resolve("member").resolve("wal"), progress));
                context.log().info("updated storage version", "new-storage-version", target);
            } catch (StorageVersion.MigrationException e) {
                if (!flags.isOn("force")) {
                    throw ToolFailure.error(String.valueOf(e.getMessage()));
                }
                context.log()
                        .info("normal migrate failed, trying with force", "error", e.getMessage());
                force(backend, target);
            }
            backend.forceCommit();
        } catch (DatabaseException | StoreCorruptedException e) {
            throw ToolFailure.error(String.valueOf(e.getMessage()));
        } catch (IOException e) {
            throw ToolFailure.error("failed to read WAL: " + e.getMessage());
        }
    }

    private static StorageVersion parseTarget(String text) throws ToolFailure {
        String[] parts = text.split("\\.", -1);
        if (parts.length != 2) {
            throw ToolFailure.badArguments(
                    "wrong target version format, expected \"X.Y\", got " + GoText.quote(text));
        }
        StorageVersion target;
        try {
            target = new StorageVersion(number(parts[0]), number(parts[1]));
        } catch (CommandFailure e) {
            throw ToolFailure.badArguments("failed to parse target version: " + e.getMessage());
        }
        if (target.compareTo(StorageVersion.V3_5) < 0) {
            throw ToolFailure.badArguments(
                    "target version %s not supported. Minimal \"3.5\""
                            .formatted(GoText.quote(text)));
        }
        return target;
    }

    private static int number(String text) throws CommandFailure {
        return Math.clamp(GoNumbers.parseInt(text, 10), 0, Integer.MAX_VALUE);
    }

    private static String majorMinor(StorageVersion version) {
        return version.major() + "." + version.minor();
    }

    /** Sets or clears the storage version without checking the current one. */
    private void force(Backend backend, StorageVersion target) {
        backend.beginMaintenance();
        try {
            if (target.equals(StorageVersion.V3_5)) {
                // The schema of 3.5 has no such key.
                backend.delete(SchemaBucket.META, MetaKeys.storageVersion());
                context.log().warn("forcefully cleared storage version");
            } else {
                backend.put(
                        SchemaBucket.META,
                        MetaKeys.storageVersion(),
                        target.toString().getBytes(StandardCharsets.US_ASCII));
                context.log()
                        .warn(
                                "forcefully set storage version",
                                VERSION_LOG_FIELD,
                                majorMinor(target));
            }
        } finally {
            backend.endMaintenance();
        }
    }
}
