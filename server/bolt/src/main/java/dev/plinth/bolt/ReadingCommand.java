package dev.plinth.bolt;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.options.Options;
import dev.plinth.text.RawText;
import java.util.List;

/**
 * The base class of {@code plinth bolt get} and {@code keys}, which open a database read-only and
 * read one bucket.
 */
abstract class ReadingCommand extends BoltCommand {
    ReadingCommand(BoltContext context, Command description) {
        super(context, description);
    }

    @FunctionalInterface
    interface BucketReader {
        void read(Bucket bucket) throws CommandFailure;
    }

    /** Reads a nested bucket. {@code names} is its path, beginning with the top-level bucket. */
    final void readBucket(List<String> names, BucketReader reader) throws CommandFailure {
        Options options = Options.defaults().withReadOnly(true).withLockWait(context().lockWait());
        try (Database database = Database.open(disk(), source(), options);
                ReadTransaction transaction = database.beginRead()) {
            Bucket bucket = transaction.root();
            for (String name : names) {
                bucket = bucket.bucket(RawText.encode(name));
                if (bucket == null) {
                    throw new CommandFailure("bucket not found");
                }
            }
            reader.read(bucket);
        }
    }
}
