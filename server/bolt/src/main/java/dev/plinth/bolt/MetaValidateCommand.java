package dev.plinth.bolt;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.pagestore.error.DatabaseException.Corrupted;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.surgery.MetaPage;
import java.nio.file.Path;
import java.util.Locale;

/** {@code plinth bolt surgery meta validate}: checks both meta pages. */
final class MetaValidateCommand extends BoltCommand {
    MetaValidateCommand(BoltContext context) {
        super(
                context,
                new Command("validate <bbolt-file>", "Validate both meta pages")
                        .arguments(ArgumentCount.exactly(1)));
    }

    @Override
    void execute() throws CommandFailure {
        Path source = source();
        // The page size in the first meta page says where the second one begins.
        int pageSize = 0;
        for (int index = 0; index < 2; index++) {
            MetaPage page = read(source, index, pageSize);
            out().println(
                            page.validity() == Meta.Validity.OK
                                    ? "The meta page " + index + " is valid!"
                                    : String.format(
                                            Locale.ROOT,
                                            "WARNING: The meta page %d isn't valid: %s!",
                                            index,
                                            page.validity().text()));
            pageSize = page.fields().pageSize();
        }
    }

    private MetaPage read(Path source, int index, int pageSize) throws CommandFailure {
        try {
            return MetaPage.read(disk(), source, index, pageSize);
        } catch (Corrupted e) {
            throw new CommandFailure("read meta page " + index + " failed: " + e.reason());
        }
    }
}
