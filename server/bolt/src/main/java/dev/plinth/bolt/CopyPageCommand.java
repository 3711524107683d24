package dev.plinth.bolt;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.pagestore.surgery.Surgery;

/**
 * {@code plinth bolt surgery copy-page}: copies a database file, and overwrites one page of the
 * copy with another page.
 */
final class CopyPageCommand extends SurgeryCommand {
    CopyPageCommand(BoltContext context) {
        super(
                context,
                new Command(
                                "copy-page <bbolt-file>",
                                "Copy page from the source page Id to the destination page Id")
                        .flags(
                                Flag.unsigned("from-page", /* defaultValue= */ 0, "source page Id")
                                        .required(),
                                Flag.unsigned(
                                                "to-page",
                                                /* defaultValue= */ 0,
                                                "destination page Id")
                                        .required()));
    }

    @Override
    void execute() throws CommandFailure {
        requireOutput();
        long from = flags().number("from-page");
        long to = flags().number("to-page");
        if (from == to) {
            throw new CommandFailure(
                    "'--from-page' and '--to-page' have the same value: "
                            + Long.toUnsignedString(from));
        }
        copyToOutput(/* errorPrefix= */ "[copy-page]");
        runWithErrorPrefix(
                "copy-page command failed: ", () -> surgeryOnOutput().copyPage(from, to));
        boolean[] hasFreelist = new boolean[1];
        runWithErrorPrefix("", () -> hasFreelist[0] = new Surgery(disk(), source()).hasFreelist());
        if (hasFreelist[0]) {
            out().println("WARNING: the free list might have changed.");
            adviseAbandoningFreelist();
        }
        out().println(
                        "The page %s was successfully copied to page %s"
                                .formatted(Long.toUnsignedString(from), Long.toUnsignedString(to)));
    }
}
