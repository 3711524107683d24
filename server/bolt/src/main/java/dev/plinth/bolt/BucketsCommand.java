package dev.plinth.bolt;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.pagestore.inspect.InspectedFile;

/** {@code plinth bolt buckets}: prints the names of the top-level buckets. */
final class BucketsCommand extends BoltCommand {
    BucketsCommand(BoltContext context) {
        super(
                context,
                new Command("buckets <bbolt-file>", "print a list of buckets in bbolt database")
                        .arguments(ArgumentCount.exactly(1)));
    }

    @Override
    void execute() throws CommandFailure {
        warnOfDamage(_ -> true); // checks all pages
        try (InspectedFile file = openWithFreePages()) {
            for (byte[] name : file.topLevelBuckets()) {
                out().writeBytes(name);
                out().write('\n');
            }
        }
    }
}
