package dev.plinth.tools.util;

import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.mvcc.HashResult;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.StoreOptions;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.error.MvccException;
import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.lease.LessorOptions;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.ByteSizes;
import dev.plinth.text.FileErrors;
import dev.plinth.text.GoDuration;
import dev.plinth.tools.diagnostics.MainStoreNote;
import dev.plinth.tools.text.WorkProgress;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/** The commands {@code defrag} and {@code hashkv}, for the database of a stopped member. */
record DatabaseCommands(UtilContext context) {
    /** Returns the path of the database file in a data directory. */
    static Path databaseFile(Path data) {
        return data.resolve("member").resolve("snap").resolve("db");
    }

    // ---------------------------------------------------------------- defrag

    Command defrag() {
        return new Command("defrag", "Defragments the storage of the etcd")
                .flags(
                        Flag.text(
                                        "data-dir",
                                        "",
                                        "Required. Defragments a data directory not in use by"
                                                + " etcd.")
                                .required())
                .does(this::runDefrag);
    }

    private void runDefrag(ParsedFlags flags) throws ToolFailure {
        String dataDir = flags.text("data-dir");
        Path file = databaseFile(context.dataDir(dataDir));
        String reason;
        if (!Files.exists(file)) {
            reason = FileErrors.text("stat", file, new NoSuchFileException(file.toString()));
        } else {
            try {
                defragmentAndLog(file, flags);
                // If the directory has keyspaces, print that they were left out.
                MainStoreNote.printForDataDirectory(
                        context.dataDir(dataDir), context.console(), "--data-dir");
                return;
            } catch (DatabaseException | IOException e) {
                reason = String.valueOf(e.getMessage());
            }
        }
        throw ToolFailure.error("Failed to defragment etcd data[" + dataDir + "] (" + reason + ")");
    }

    private void defragmentAndLog(Path file, ParsedFlags flags) throws IOException {
        long beginNanos = context.clock().monotonicNanos();
        long bytesBefore = Files.size(file);
        context.log()
                .info(
                        "defragmenting",
                        "path",
                        file.toString(),
                        "current-db-size-bytes",
                        bytesBefore,
                        "current-db-size",
                        ByteSizes.text(bytesBefore));
        try (WorkProgress progress = WorkProgress.ofBytes(context.console(), "defrag")) {
            context.defragment(file, flags, progress::update);
        }
        long bytesAfter = Files.size(file);
        context.log()
                .info(
                        "finished defragmenting directory",
                        "path",
                        file.toString(),
                        "current-db-size-bytes-diff",
                        bytesAfter - bytesBefore,
                        "current-db-size-bytes",
                        bytesAfter,
                        "current-db-size",
                        ByteSizes.text(bytesAfter),
                        "took",
                        GoDuration.format(context.clock().monotonicNanos() - beginNanos));
    }

    // ---------------------------------------------------------------- hashkv

    Command hashKv() {
        return new Command("hashkv <filename>", "Prints the KV history hash of a given file")
                .flags(Flag.number("rev", 0, "maximum revision to hash (default: latest revision)"))
                .does(this::runHashKv);
    }

    private void runHashKv(ParsedFlags flags) throws ToolFailure {
        Path file = context.requireFile(flags.onlyArgument("hashkv requires exactly one argument"));
        // Reject an empty file, because the store would open it as a new database.
        if (Files.isDirectory(file) || file.toFile().length() == 0) {
            throw ToolFailure.error(
                    file
                            + (Files.isDirectory(file)
                                    ? ": is a directory; a member's database is member/snap/db"
                                    : ": the file is empty"));
        }
        HashResult result;
        try {
            // Use a copy: opening the store would resume an unfinished compaction and change the
            // file. Do not require a snapshot's SHA-256, since a member's own file has none.
            Path folder = Files.createTempDirectory(temporaryFolder(file), "hashkv");
            Path copy = folder.resolve("db");
            // Also remove both if a signal ends the process, which skips the finally block. The JVM
            // deletes in reverse order, so the file goes before its folder.
            folder.toFile().deleteOnExit();
            copy.toFile().deleteOnExit();
            try {
                SnapshotCopy.copy(file, copy, /* skipsHashCheck= */ true, context.console());
                // Check the pages of the copy, if the original has page checksums beside it.
                DatabaseCopyVerifier.verifyPages(context.disk(), file, copy);
                result = hash(copy, flags);
            } catch (ToolFailure e) {
                // Name the user's file in the message, not the copy.
                throw new ToolFailure(e.code(), e.text().replace(copy.toString(), file.toString()));
            } finally {
                Files.deleteIfExists(copy);
                Files.delete(folder);
            }
        } catch (IOException e) {
            throw ToolFailure.of(e);
        }
        // Each value has three names: for a table, for --write-out=fields, and for JSON.
        context.print(
                flags,
                new CommandReport()
                        .addNumber("hash", "Hash", "hash", result.hash())
                        .addNumber(
                                "hash revision", "Hash revision", "hashRevision", result.revision())
                        .addNumber(
                                "compact revision",
                                "Compact revision",
                                "compactRevision",
                                result.compactRevision()));
    }

    /**
     * Chooses the folder for the temporary copy. The first choice is TMPDIR, which Java itself
     * ignores, because users set it to a disk with enough room. The second is Java's temporary
     * folder. If that is read-only, as in some containers, this returns the folder of the file.
     */
    private static Path temporaryFolder(Path file) {
        String chosen = System.getenv().getOrDefault("TMPDIR", "");
        if (!chosen.isEmpty()) {
            return Path.of(chosen);
        }
        Path usual = Path.of(System.getProperty("java.io.tmpdir"));
        return Files.isWritable(usual) ? usual : file.toAbsolutePath().resolveSibling("");
    }

    private HashResult hash(Path file, ParsedFlags flags) throws ToolFailure {
        try (Backend backend = context.openBackend(file, flags);
                KeyValueStore store =
                        KeyValueStore.open(
                                backend,
                                Lessor.recover(backend, LessorOptions.DEFAULT),
                                StoreOptions.DEFAULT)) {
            return store.hashKv(flags.number("rev"));
        } catch (MvccException e) {
            throw ToolFailure.error(text(e));
        } catch (DatabaseException | StoreCorruptedException e) {
            throw ToolFailure.of(e);
        }
    }

    private static String text(MvccException error) {
        return switch (error.reason()) {
            case COMPACTED -> withoutServerPrefix(EtcdError.COMPACTED);
            case FUTURE_REVISION -> withoutServerPrefix(EtcdError.FUTURE_REVISION);
            default -> String.valueOf(error.getMessage());
        };
    }

    /**
     * Returns an error's text without the word {@code etcdserver:}, which etcdutl leaves out
     * because no server is involved.
     */
    private static String withoutServerPrefix(EtcdError error) {
        return error.text().substring(error.text().indexOf(' ') + 1);
    }
}
