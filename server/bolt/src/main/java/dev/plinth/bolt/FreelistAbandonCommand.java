package dev.plinth.bolt;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;

/**
 * {@code plinth bolt surgery freelist abandon}: copies a database file, and removes the stored list
 * of free pages from the copy. Whoever opens the copy next finds the free pages by scanning.
 */
final class FreelistAbandonCommand extends SurgeryCommand {
    FreelistAbandonCommand(BoltContext context) {
        super(
                context,
                new Command("abandon <bbolt-file>", "Abandon the freelist from both meta pages"));
    }

    @Override
    void execute() throws CommandFailure {
        requireOutput();
        copyToOutput(/* errorPrefix= */ "[freelist abandon]");
        // "abandom" is bbolt's spelling.
        runWithErrorPrefix("abandom-freelist command failed: ", surgeryOnOutput()::abandonFreelist);
        out().println("The freelist was abandoned in both meta pages.");
        out().println(
                        "It may cause some delay on next startup because bbolt needs to scan the"
                                + " whole db to reconstruct the free list.");
    }
}
