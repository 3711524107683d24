package dev.plinth.bolt;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import java.util.Locale;

/**
 * {@code plinth bolt surgery clear-page-elements}: copies a database file and removes some elements
 * from a page of the copy. All texts are those of bbolt's command.
 */
final class ClearPageElementsCommand extends SurgeryCommand {
    ClearPageElementsCommand(BoltContext context) {
        super(
                context,
                new Command(
                                "clear-page-elements <bbolt-file>",
                                "Clears elements from the given page, which can be a branch or leaf"
                                        + " page")
                        .flags(
                                Flag.unsigned("pageId", /* defaultValue= */ 0, "page id")
                                        .required(),
                                Flag.number(
                                                "from-index",
                                                /* defaultValue= */ 0,
                                                "start element index (included) to clear, starting"
                                                        + " from 0")
                                        .required(),
                                Flag.number(
                                                "to-index",
                                                /* defaultValue= */ 0,
                                                "end element index (excluded) to clear, starting"
                                                        + " from 0, -1 means to the end of page")
                                        .required()));
    }

    @Override
    void execute() throws CommandFailure {
        requireOutput();
        long page = ClearPageCommand.requireClearablePage(flags().number("pageId"));
        int from = clampToInt(flags().number("from-index"));
        int to = clampToInt(flags().number("to-index"));
        copyToOutput(/* errorPrefix= */ "[clear-page-element]");
        runWithErrorPrefix(
                "clear-page-element command failed: ",
                () -> {
                    if (surgeryOnOutput().clearElements(page, from, to)) {
                        warnOfLostPages();
                    }
                });
        out().printf(
                        Locale.ROOT,
                        "All elements in [%d, %d) in page %s were cleared%n",
                        from,
                        to,
                        Long.toUnsignedString(page));
    }

    /**
     * Converts an index to an int. Clamping is safe: a page has at most 65535 elements, so a larger
     * index is out of range anyway.
     */
    private static int clampToInt(long index) {
        return Math.clamp(index, Integer.MIN_VALUE, Integer.MAX_VALUE);
    }
}
