package dev.plinth.bolt;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.pagestore.PageInfo;
import dev.plinth.pagestore.inspect.InspectedFile;
import java.util.Locale;

/** {@code plinth bolt pages}: prints a table of all pages. */
final class PagesCommand extends BoltCommand {
    private static final String DESCRIPTION =
            """
            Pages prints a table of pages with their type (meta, leaf, branch, freelist).
            Leaf and branch pages will show a key count in the "items" column while the
            freelist will show the number of free pages in the "items" column.

            The "overflow" column shows the number of blocks that the page spills over
            into. Normally there is no overflow but large keys and values can cause
            a single page to take up multiple blocks.\
            """;

    PagesCommand(BoltContext context) {
        super(
                context,
                new Command("pages <bbolt-file>", "print a list of pages in bbolt database")
                        .describe(DESCRIPTION)
                        .arguments(ArgumentCount.exactly(1)));
    }

    @Override
    void execute() throws CommandFailure {
        warnOfDamage(_ -> true); // checks all pages
        try (InspectedFile file = openWithFreePages()) {
            out().println("ID       TYPE       ITEMS  OVRFLW");
            out().println("======== ========== ====== ======");
            file.forEachPage(this::print);
        }
    }

    private void print(PageInfo row) {
        String count = row.isFree() ? "" : Integer.toString(row.count());
        String overflow = row.overflow() == 0 ? "" : Long.toString(row.overflow());
        out().printf(Locale.ROOT, "%-8d %-10s %-6s %-6s%n", row.id(), row.type(), count, overflow);
    }
}
