package dev.plinth.bolt;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.pagestore.inspect.InspectedFile;

/** {@code plinth bolt info}: prints the page size. */
final class InfoCommand extends BoltCommand {
    InfoCommand(BoltContext context) {
        super(
                context,
                new Command(
                                "info <bbolt-file>",
                                "prints basic information about the bbolt database.")
                        .arguments(ArgumentCount.exactly(1)));
    }

    @Override
    void execute() throws CommandFailure {
        try (InspectedFile file = openForInspection()) {
            out().println("Page Size: " + file.pageSize());
        }
    }
}
