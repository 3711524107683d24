package dev.plinth.bolt;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.GoText;
import dev.plinth.pagestore.inspect.BucketStructure;
import dev.plinth.pagestore.inspect.InspectedFile;
import java.util.List;

/** {@code plinth bolt inspect}: prints the tree of buckets as JSON. */
final class InspectCommand extends BoltCommand {
    private static final String INDENT = "    ";

    InspectCommand(BoltContext context) {
        super(
                context,
                new Command("inspect <bbolt-file>", "inspect the structure of the database")
                        .arguments(ArgumentCount.exactly(1)));
    }

    @Override
    void execute() throws CommandFailure {
        warnOfDamage(_ -> true); // checks all pages
        try (InspectedFile file = openForInspection()) {
            BucketStructure structure = file.structure();
            print(structure, "");
            out().println();
        }
    }

    private void print(BucketStructure bucket, String indent) {
        String inner = indent + INDENT;
        out().print("{\n" + inner + "\"name\": " + GoText.json(bucket.name()));
        out().print(",\n" + inner + "\"keyN\": " + bucket.keyCount());
        List<BucketStructure> children = bucket.children();
        if (!children.isEmpty()) {
            out().print(",\n" + inner + "\"buckets\": [");
            for (int i = 0; i < children.size(); i++) {
                out().print((i == 0 ? "\n" : ",\n") + inner + INDENT);
                print(children.get(i), inner + INDENT);
            }
            out().print("\n" + inner + "]");
        }
        out().print("\n" + indent + "}");
    }
}
