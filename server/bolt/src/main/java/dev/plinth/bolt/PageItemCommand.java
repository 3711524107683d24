package dev.plinth.bolt;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.cli.GoNumbers;
import dev.plinth.pagestore.error.DatabaseException.Corrupted;
import dev.plinth.pagestore.format.PageHeader;
import dev.plinth.pagestore.inspect.RawPages;
import dev.plinth.pagestore.inspect.RawRun;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;

/** {@code plinth bolt page-item}: prints one element of a leaf page. */
final class PageItemCommand extends BoltCommand {
    PageItemCommand(BoltContext context) {
        super(
                context,
                new Command(
                                "page-item [options] <bbolt-file> pageid itemid",
                                "print a page item key and value in a bbolt database")
                        .arguments(ArgumentCount.exactly(3))
                        .flags(
                                Flag.bool("key-only", "Print only the key"),
                                Flag.bool("value-only", "Print only the value"),
                                Flag.text(
                                        "format",
                                        "auto",
                                        "Output format one of: " + ByteFormat.NAMES)));
    }

    @Override
    void execute() throws CommandFailure {
        long page = GoNumbers.parseDecimalUint(argument(1));
        // Truncated to 16 bits, like in bbolt.
        int item = (int) GoNumbers.parseDecimalUint(argument(2)) & 0xFFFF;
        if (flags().isOn("key-only") && flags().isOn("value-only")) {
            throw new CommandFailure(
                    "the --key-only or --value-only flag may be set, but not both");
        }
        Path source = source();
        warnOfDamage(each -> each == page);
        // A run is a page together with its overflow pages.
        try (RawPages pages = RawPages.open(disk(), source);
                RawRun run = pages.read(page)) {
            requireItem(run, item);
            if (!flags().isOn("value-only")) {
                ByteFormat.printLine(out(), run.key(item), flags().text("format"));
            }
            if (!flags().isOn("key-only")) {
                ByteFormat.printLine(out(), run.value(item), flags().text("format"));
            }
        } catch (Corrupted e) {
            throw new CommandFailure(e.reason(), List.of("  " + e.getMessage()));
        }
    }

    private static void requireItem(RawRun run, int item) throws CommandFailure {
        if (item >= run.count()) {
            throw new CommandFailure(
                    String.format(
                            Locale.ROOT,
                            "leafPageElement: expected item index less than %d, but got %d",
                            run.count(),
                            item));
        }
        if (run.flags() != PageHeader.LEAF) {
            throw new CommandFailure(
                    "leafPageElement: expected page type of 'leaf', but got '" + run.type() + "'");
        }
    }
}
