package dev.plinth.tools.dump;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.mvcc.backend.BackendHash;
import java.io.IOException;

/**
 * {@code plinth dump-db hash}: prints a hash of all buckets of the database. It leaves out the
 * entries that may differ between members.
 */
final class HashCommand extends DumpDbCommand {
    HashCommand(DumpContext context) {
        super(
                context,
                new Command(
                        "hash [data dir or db file path]", "hash computes the hash of db file."),
                /* argumentsMin= */ 1);
    }

    @Override
    void dump() throws CommandFailure, IOException {
        readDatabase(transaction -> {
            context().out().println("db path: " + file());
            context().out().println("Hash: " + BackendHash.of(transaction));
        });
    }
}
