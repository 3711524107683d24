package dev.plinth.bolt;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.pagestore.check.CheckOptions;
import dev.plinth.pagestore.inspect.InspectedFile;

/** {@code plinth bolt check}: looks for damage in the structure of a database file. */
final class BoltCheckCommand extends BoltCommand {
    /** What bbolt prints after the findings, whatever they are. */
    private static final String BBOLT_FAILURE = "invalid value";

    private long findingCount;

    BoltCheckCommand(BoltContext context) {
        super(
                context,
                new Command("check <bbolt-file>", "verify integrity of bbolt database data")
                        .arguments(ArgumentCount.exactly(1))
                        .flags(
                                Flag.unsigned(
                                        "from-page",
                                        /* defaultValue= */ 0,
                                        "check db integrity starting from the given page ID")));
    }

    @Override
    void execute() throws CommandFailure {
        try (InspectedFile file = openWithFreePages()) {
            file.check(
                    new CheckOptions(flags().number("from-page"), /* printableKeys= */ true),
                    finding -> {
                        out().println(finding.text());
                        findingCount++;
                    });
        }
        if (findingCount > 0) {
            out().println(findingCount + " errors found");
            throw new CommandFailure(BBOLT_FAILURE);
        }
        out().println("OK");
    }
}
