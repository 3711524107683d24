package dev.plinth.tools.dump;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Cursor;
import dev.plinth.text.RawText;
import java.io.IOException;
import java.lang.foreign.ValueLayout;

/**
 * {@code plinth dump-db iterate-bucket}: prints the entries of a bucket, starting with the last
 * key.
 */
final class IterateBucketCommand extends DumpDbCommand {
    IterateBucketCommand(DumpContext context) {
        super(
                context,
                new Command(
                                "iterate-bucket [data dir or db file path] [bucket name]",
                                "iterate-bucket lists key-value pairs in reverse order.")
                        .flags(
                                Flag.unsigned(
                                        "limit",
                                        /* defaultValue= */ 0,
                                        "max number of key-value pairs to iterate (0 to iterate"
                                                + " all)"),
                                Flag.bool("decode", "true to decode Protocol Buffer encoded data")),
                /* argumentsMin= */ 2);
    }

    @Override
    void dump() throws CommandFailure, IOException {
        long limit = flags().number("limit");
        readDatabase(transaction -> {
            Bucket bucket = transaction.root().bucket(RawText.encode(argument(1)));
            if (bucket == null) {
                throw new CommandFailure("got nil bucket for " + argument(1));
            }
            print(bucket.cursor(), limit);
        });
    }

    private void print(Cursor cursor, long limit) throws CommandFailure {
        long printed = 0;
        for (boolean more = cursor.last(); more; more = cursor.previous()) {
            if (limit != 0 && printed++ == limit) {
                return;
            }
            byte[] key = cursor.keyBytes();
            byte[] value =
                    cursor.isBucket() ? new byte[0] : cursor.value().toArray(ValueLayout.JAVA_BYTE);
            try {
                context()
                        .out()
                        .println(
                                flags().isOn("decode")
                                        ? BucketDecoder.text(argument(1), key, value)
                                        : BucketDecoder.undecoded(key, value));
            } catch (InvalidProtocolBufferException e) {
                throw new CommandFailure(
                        BucketDecoder.undecoded(key, value) + ": " + e.getMessage());
            }
        }
    }
}
