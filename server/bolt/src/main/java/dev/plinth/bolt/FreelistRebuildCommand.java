package dev.plinth.bolt;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.options.FreelistKind;
import dev.plinth.pagestore.options.Options;
import dev.plinth.pagestore.surgery.Surgery;
import java.nio.file.Path;

/**
 * {@code plinth bolt surgery freelist rebuild}: stores a list of free pages in a copy that has
 * none.
 */
final class FreelistRebuildCommand extends SurgeryCommand {
    FreelistRebuildCommand(BoltContext context) {
        super(context, new Command("rebuild <bbolt-file>", "Rebuild the freelist"));
    }

    @Override
    void execute() throws CommandFailure {
        requireOutput();
        Path source = source();
        operate(
                "",
                () -> {
                    if (new Surgery(disk(), source).hasFreelist()) {
                        throw new CommandFailure(
                                "the file already has freelist, please consider to abandon the"
                                        + " freelist to forcibly rebuild it");
                    }
                });
        copy("[freelist rebuild]");
        operate("[freelist rebuild] open db file failed: ", this::reopen);
        out().println("The freelist was successfully rebuilt.");
    }

    /**
     * Opening a database for writing finds its free pages by scanning the tree, and commits the
     * list.
     */
    private void reopen() {
        // The result must be the file that bbolt's command writes.
        Options options =
                Options.defaults()
                        .withFreelist(FreelistKind.ARRAY)
                        .withLockWait(context().lockWait());
        Database.open(disk(), target(), options).close();
    }
}
