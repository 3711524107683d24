package dev.plinth.bolt;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.pagestore.Compaction;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.FreelistKind;
import dev.plinth.pagestore.options.Options;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;

/** {@code plinth bolt compact}: copies a whole database into a new file. */
final class CompactCommand extends BoltCommand {
    private static final String DESCRIPTION =
            """
            compact opens a database at source path and walks it recursively, copying keys
            as they are found from all buckets, to a newly created database \
            at the destination path.
            The original database is left untouched.\
            """;

    CompactCommand(BoltContext context) {
        super(
                context,
                new Command(
                                "compact [options] -o <dst-bbolt-file> <src-bbolt-file>",
                                "creates a compacted copy of the database from source path to the"
                                        + " destination path, preserving the original.")
                        .describe(DESCRIPTION)
                        .arguments(ArgumentCount.atLeast(1))
                        .flags(
                                Flag.text("output", /* defaultValue= */ "", /* usage= */ "")
                                        .withShorthand("o")
                                        .required(),
                                Flag.number(
                                        "tx-max-size", /* defaultValue= */ 65536, /* usage= */ ""),
                                Flag.bool("no-sync", /* usage= */ "")));
    }

    @Override
    void execute() throws CommandFailure {
        if (flags().text("output").isEmpty()) {
            throw new CommandFailure("output file required");
        }
        Path from = source();
        Path to = path(flags().text("output"));
        requireDifferentFromSource(to); // Otherwise, this would wait for its own lock.
        // ARRAY places pages as bbolt does, so the result is the file that bbolt's command writes.
        Options options =
                Options.defaults()
                        .withFreelist(FreelistKind.ARRAY)
                        .withLockWait(context().lockWait());
        Options targetOptions =
                flags().isOn("no-sync") ? options.withDurability(Durability.NEVER) : options;
        try (Database source = Database.open(disk(), from, options.withReadOnly(true));
                Database target = openTarget(source, to, targetOptions)) {
            Compaction.copy(source, target, flags().number("tx-max-size"));
            report(disk().status(from).sizeBytes(), disk().status(to).sizeBytes());
        } catch (IOException e) {
            throw new CommandFailure(String.valueOf(e.getMessage()));
        } catch (DatabaseException.Invalid e) {
            throw new CommandFailure(e.reason(), List.of("  " + e.getMessage()));
        }
    }

    /**
     * Verifies the source's page checksums, and then opens the target. A copy that stopped at a
     * damaged page would look complete, so it must not begin.
     */
    private Database openTarget(Database source, Path to, Options options) {
        source.requireChecksums();
        return Database.open(disk(), to, options);
    }

    private void report(long before, long after) throws CommandFailure {
        if (after == 0) {
            throw new CommandFailure("zero db size");
        }
        out().printf(
                        Locale.ROOT,
                        "%d -> %d bytes (gain=%.2fx)%n",
                        before,
                        after,
                        (double) before / after);
    }
}
