package dev.plinth.bolt;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.options.FreelistKind;
import dev.plinth.pagestore.options.Options;
import dev.plinth.pagestore.surgery.Surgery;
import java.nio.file.Path;

/**
 * {@code plinth bolt surgery freelist rebuild}: copies a database file that has no list of free
 * pages, and stores such a list in the copy.
 */
final class FreelistRebuildCommand extends SurgeryCommand {
    FreelistRebuildCommand(BoltContext context) {
        super(context, new Command("rebuild <bbolt-file>", "Rebuild the freelist"));
    }

    @Override
    void execute() throws CommandFailure {
        requireOutput();
        Path source = source();
        runWithErrorPrefix(
                "",
                () -> {
                    if (new Surgery(disk(), source).hasFreelist()) {
                        throw new CommandFailure(
                                "the file already has freelist, please consider to abandon the"
                                        + " freelist to forcibly rebuild it");
                    }
                });
        copyToOutput(/* errorPrefix= */ "[freelist rebuild]");
        runWithErrorPrefix("[freelist rebuild] open db file failed: ", this::rebuildFreelistInCopy);
        out().println("The freelist was successfully rebuilt.");
    }

    /**
     * Opens the copy for writing and closes it again. Opening finds the free pages by scanning the
     * tree, and commits their list.
     */
    private void rebuildFreelistInCopy() {
        // ARRAY places pages as bbolt does, so the result is the file that bbolt's command writes.
        Options options =
                Options.defaults()
                        .withFreelist(FreelistKind.ARRAY)
                        .withLockWait(context().lockWait());
        Database.open(disk(), outputPath(), options).close();
    }
}
