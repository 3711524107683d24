package dev.plinth.bolt;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.pagestore.error.DatabaseException.Corrupted;
import dev.plinth.pagestore.inspect.RawPages;
import dev.plinth.pagestore.inspect.RawRun;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;

/**
 * {@code plinth bolt page}: prints pages of a database file in readable form. It continues after a
 * page that cannot be printed.
 */
final class PageCommand extends BoltCommand {
    static final String SEPARATOR = "=".repeat(47);

    /** Limits the output if a damaged meta page claims far more pages than the file has. */
    private static final long PAGES_BEYOND_FILE_MAX = 1000;

    PageCommand(BoltContext context) {
        super(
                context,
                new Command(
                                "page <bbolt-file> [pageid...]",
                                "page prints one or more pages in human readable format.")
                        .arguments(ArgumentCount.atLeast(1))
                        .flags(
                                Flag.bool("all", "List all pages."),
                                Flag.text(
                                        "format-value",
                                        "auto",
                                        "Output format one of: "
                                                + ByteFormat.NAMES
                                                + ". Applies to values on the leaf page.")));
    }

    @Override
    void execute() throws CommandFailure {
        List<Long> ids = pageIds();
        if (ids.isEmpty() && !flags().isOn("all")) {
            throw new CommandFailure("page id required");
        }
        if (flags().isOn("all") && !ids.isEmpty()) {
            throw new CommandFailure("invalid args: either use '--all' or 'pageid...'");
        }
        Path source = source();
        warnOfDamage(page -> ids.isEmpty() || ids.contains(page));
        if (flags().isOn("all")) {
            printAll(source);
        } else {
            printListed(source, ids);
        }
    }

    private void printListed(Path source, List<Long> ids) {
        for (int i = 0; i < ids.size(); i++) {
            if (i > 0) {
                out().println(SEPARATOR);
            }
            // As in bbolt, the file is opened again for each page. If that fails, each page gets
            // its own error.
            try (RawPages pages = RawPages.open(disk(), source)) {
                print(pages, ids.get(i));
            } catch (Corrupted e) {
                printFailure(ids.get(i), "read Page size: " + e.reason());
            }
        }
    }

    private void printAll(Path source) {
        try (RawPages pages = RawPages.open(disk(), source)) {
            // The number of pages according to the meta page.
            long end = pages.highWaterMark();
            long limit = pages.pagesInFile() + PAGES_BEYOND_FILE_MAX;
            long page = 0;
            while (Long.compareUnsigned(page, end) < 0 && page < limit) {
                if (page > 0) {
                    out().println(SEPARATOR);
                }
                page += print(pages, page);
            }
            if (Long.compareUnsigned(page, end) < 0) {
                out().println(SEPARATOR);
                out().println(
                                String.format(
                                        Locale.ROOT,
                                        "Printing pages %d to %s failed: the file has %d pages.",
                                        page,
                                        Long.toUnsignedString(end - 1),
                                        pages.pagesInFile()));
            }
        } catch (Corrupted e) {
            out().print("cannot read number of pages: " + e.reason());
        }
    }

    /** Prints a page, and returns the number of pages that it spans. */
    private long print(RawPages pages, long page) {
        try (RawRun run = pages.read(page)) {
            new PagePrinter(out(), flags().text("format-value")).print(run);
            return run.overflow() + 1;
        } catch (Corrupted e) {
            printFailure(page, e.reason());
        } catch (CommandFailure e) {
            printFailure(page, String.valueOf(e.getMessage()));
        }
        return 1;
    }

    private void printFailure(long page, String reason) {
        out().println(
                        "Printing page "
                                + Long.toUnsignedString(page)
                                + " failed: "
                                + explainEof(reason)
                                + ". Continuing...");
    }
}
