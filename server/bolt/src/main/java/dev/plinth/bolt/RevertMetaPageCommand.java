package dev.plinth.bolt;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;

/**
 * {@code plinth bolt surgery revert-meta-page}: copies a database file, and undoes the last
 * transaction in the copy by overwriting the newer meta page with the older one.
 */
final class RevertMetaPageCommand extends SurgeryCommand {
    RevertMetaPageCommand(BoltContext context) {
        super(
                context,
                new Command(
                        "revert-meta-page <bbolt-file>",
                        "Revert the meta page to revert the changes performed by the latest"
                                + " transaction"));
    }

    @Override
    void execute() throws CommandFailure {
        requireOutput();
        copyToOutput(/* errorPrefix= */ "[revert-meta-page]");
        runWithErrorPrefix("revert-meta-page command failed: ", surgeryOnOutput()::revertMetaPage);
        out().println("The meta page is reverted.");
    }
}
