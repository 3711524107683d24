package dev.plinth.tools.dump;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.pagestore.Cursor;
import java.io.IOException;

/** {@code plinth dump-db list-bucket}: prints the names of the buckets. */
final class ListBucketCommand extends DumpDbCommand {
    ListBucketCommand(DumpContext context) {
        super(
                context,
                new Command("list-bucket [data dir or db file path]", "bucket lists all buckets."),
                /* argumentsMin= */ 1);
    }

    @Override
    void dump() throws CommandFailure, IOException {
        readDatabase(transaction -> {
            Cursor names = transaction.root().cursor();
            for (boolean more = names.first(); more; more = names.next()) {
                context().out().writeBytes(names.keyBytes());
                context().out().println();
            }
        });
    }
}
