package dev.plinth.bolt;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.cli.GoText;
import dev.plinth.pagestore.Bucket;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.HexFormat;

/** {@code plinth bolt get}: prints the value of one key in a bucket. */
final class GetCommand extends ReadingCommand {
    GetCommand(BoltContext context) {
        super(
                context,
                new Command(
                                "get PATH [BUCKET..] KEY",
                                "get the value of a key from a (sub)bucket in a bbolt database")
                        .arguments(ArgumentCount.atLeast(3))
                        .flags(
                                Flag.text(
                                        "format",
                                        "auto",
                                        "Output format one of: "
                                                + ByteFormat.NAMES
                                                + " (default: auto)"),
                                Flag.text(
                                        "parse-format",
                                        "ascii-encoded",
                                        "Input format one of: ascii-encoded|hex")));
    }

    @Override
    void execute() throws CommandFailure {
        if (argument(0).isEmpty()) {
            throw new CommandFailure("path required");
        }
        byte[] key = ByteFormat.parse(arguments().getLast(), flags().text("parse-format"));
        if (key.length == 0) {
            throw new CommandFailure("key is required: key required"); // bbolt's text
        }
        readBucket(arguments().subList(1, arguments().size() - 1), bucket -> print(bucket, key));
    }

    private void print(Bucket bucket, byte[] key) throws CommandFailure {
        MemorySegment value = bucket.get(key);
        if (value == null) {
            throw new CommandFailure(
                    "Error key not found for key: %s hex: \"%s\""
                            .formatted(GoText.quote(key), HexFormat.of().formatHex(key)));
        }
        ByteFormat.printLine(out(), value.toArray(ValueLayout.JAVA_BYTE), flags().text("format"));
    }
}
