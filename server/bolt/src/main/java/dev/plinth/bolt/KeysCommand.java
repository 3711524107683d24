package dev.plinth.bolt;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Cursor;

/** {@code plinth bolt keys}: prints the keys of a bucket, including the names of nested buckets. */
final class KeysCommand extends ReadingCommand {
    KeysCommand(BoltContext context) {
        super(
                context,
                new Command(
                                "keys <bbolt-file> <buckets>",
                                "print a list of keys in the given (sub)bucket in bbolt database")
                        .arguments(ArgumentCount.atLeast(2))
                        .flags(
                                Flag.text(
                                                "format",
                                                "auto",
                                                "Output format one of: " + ByteFormat.NAMES)
                                        .withShorthand("f")));
    }

    @Override
    void execute() throws CommandFailure {
        readBucket(arguments().subList(1, arguments().size()), this::print);
    }

    private void print(Bucket bucket) throws CommandFailure {
        Cursor cursor = bucket.cursor();
        for (boolean found = cursor.first(); found; found = cursor.next()) {
            ByteFormat.printLine(out(), cursor.keyBytes(), flags().text("format"));
        }
    }
}
