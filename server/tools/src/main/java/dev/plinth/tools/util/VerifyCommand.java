package dev.plinth.tools.util;

import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.DamagedKeys;
import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.check.CheckOptions;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.tools.diagnostics.MainStoreNote;
import dev.plinth.walio.LogState;
import dev.plinth.walio.Replay;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.Locale;
import java.util.Set;

/**
 * {@code plinth util verify}: checks that a member's log and database are consistent with each
 * other. etcd runs the same check itself if {@code ETCD_VERIFY} is set.
 */
record VerifyCommand(UtilContext context) {
    Command command() {
        return new Command(
                        "verify",
                        "Checks that the log and the database of a stopped member are consistent, and the checksums of all pages")
                .flags(
                        Flag.text("data-dir", "", "Required. The member's data directory.")
                                .required(),
                        Flag.text(
                                "wal-dir",
                                "",
                                "Path to the WAL directory if it is outside the data directory"),
                        Flag.bool(
                                "exact-index",
                                "require that the database has applied exactly the committed"
                                        + " entries, as after a restore"))
                .does(this::run);
    }

    private void run(ParsedFlags flags) throws ToolFailure {
        Path data = context.dataDir(flags.text("data-dir"));
        Path logFolder =
                flags.text("wal-dir").isEmpty()
                        ? data.resolve("member").resolve("wal")
                        : context.path(flags.text("wal-dir"));
        Path database = DatabaseCommands.databaseFile(data);
        if (!Files.exists(database)) {
            // As in etcdutl, this is no error: a member that has never run has no database.
            return;
        }
        // If the directory has keyspaces, print that they are left out.
        MainStoreNote.printForDataDirectory(data, context.console(), "--data-dir");
        Replay log;
        try {
            log = MemberLog.read(context.disk(), logFolder);
        } catch (IOException e) {
            throw ToolFailure.error("failed to read WAL: " + e.getMessage());
        }
        LogState state = log.state().orElse(null);
        long commitIndex = state == null ? 0 : state.commit();
        long logTerm = state == null ? 0 : state.term();
        requireIntactPages(database, flags);
        try (Backend backend = context.openBackend(database, flags)) {
            long index = backend.consistentIndex();
            long term = backend.consistentTerm();
            if (flags.isOn("exact-index")) {
                require(
                        index == commitIndex,
                        "ConsistentIndex",
                        index,
                        "==",
                        "HardState.commit",
                        commitIndex);
                require(term == logTerm, "Term", term, "==", "HardState.term", logTerm);
            }
            require(
                    index <= commitIndex,
                    "ConsistentIndex",
                    index,
                    "<=",
                    "HardState.commit",
                    commitIndex);
            require(term <= logTerm, "Term", term, "<=", "HardState.term", logTerm);
            long snapshotIndex = log.snapshot().index();
            require(
                    index >= snapshotIndex,
                    "ConsistentIndex",
                    index,
                    ">=",
                    "snapshot.index",
                    snapshotIndex);
        } catch (DatabaseException | StoreCorruptedException e) {
            throw ToolFailure.of(e);
        }
    }

    private void requireIntactPages(Path file, ParsedFlags flags) throws ToolFailure {
        Set<String> damageReports = new LinkedHashSet<>();
        try (Database database = context.openReadOnly(file, flags);
                ReadTransaction read = database.beginRead()) {
            database.onDamage(page ->
                    damageReports.add(
                            page.error().getMessage()
                                    + "; affected keys: "
                                    + DamagedKeys.of(page)));
            // The check runs only to read all pages, so that the listener above hears of wrong
            // checksums. The check's findings are ignored: damage that no checksum shows is
            // reported when the file is opened for writing.
            read.check(CheckOptions.wholeFile(), _ -> {});
            if (!database.hasFoundChecksums()) {
                context.console()
                        .error(
                                "Warning: "
                                        + file
                                        + " has no checksums beside it that belong to it, so a changed value goes unnoticed; a member computes them when it starts");
            }
        }
        if (!damageReports.isEmpty()) {
            throw ToolFailure.error(String.join("\n", damageReports));
        }
    }

    /**
     * Throws unless {@code holds}. The other parameters only form the message, which compares a
     * value of the database with one of the log.
     */
    private static void require(
            boolean holds,
            String databaseField,
            long databaseValue,
            String relation,
            String logField,
            long logValue)
            throws ToolFailure {
        if (!holds) {
            throw ToolFailure.error(
                    String.format(
                            Locale.ROOT,
                            "backend.%s (%d) expected %s WAL.%s (%d)",
                            databaseField,
                            databaseValue,
                            relation,
                            logField,
                            logValue));
        }
    }
}
