package dev.plinth.bolt;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;

/**
 * {@code plinth bolt surgery clear-page}: copies a database file, and removes all elements from one
 * page of the copy.
 */
final class ClearPageCommand extends SurgeryCommand {
    ClearPageCommand(BoltContext context) {
        super(
                context,
                new Command(
                                "clear-page <bbolt-file>",
                                "Clears all elements from the given page, which can be a branch or"
                                        + " leaf page")
                        .flags(
                                Flag.unsigned("pageId", /* defaultValue= */ 0, "page Id")
                                        .required()));
    }

    @Override
    void execute() throws CommandFailure {
        requireOutput();
        long page = requireClearablePage(flags().number("pageId"));
        copyToOutput(/* errorPrefix= */ "[clear-page]");
        runWithErrorPrefix(
                "clear-page command failed: ",
                () -> {
                    if (surgeryOnOutput().clearPage(page)) {
                        warnOfLostPages();
                    }
                });
        out().println("The page (" + Long.toUnsignedString(page) + ") was cleared");
    }

    /** Returns the page id. Throws for the meta pages 0 and 1, which cannot be cleared. */
    static long requireClearablePage(long page) throws CommandFailure {
        if (page == 0 || page == 1) {
            throw new CommandFailure("the pageId must be at least 2, but got " + page);
        }
        return page;
    }
}
