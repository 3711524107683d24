package dev.plinth.bolt;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.GoText;
import dev.plinth.pagestore.inspect.BucketStructure;
import dev.plinth.pagestore.inspect.InspectedFile;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;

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
            print(structure);
            out().println();
        }
    }

    private void print(BucketStructure top) {
        // The remaining children of each open bucket. They nest too deep for the thread's stack.
        Deque<Iterator<BucketStructure>> open = new ArrayDeque<>();
        BucketStructure bucket = top;
        while (true) {
            int level = 2 * open.size();
            out().print("{" + line(level + 1) + "\"name\": " + GoText.json(bucket.name()));
            out().print("," + line(level + 1) + "\"keyN\": " + bucket.keyCount());
            if (bucket.children().isEmpty()) {
                out().print(line(level) + "}");
                while (!open.isEmpty() && !open.element().hasNext()) {
                    open.pop();
                    out().print(line(2 * open.size() + 1) + "]" + line(2 * open.size()) + "}");
                }
                if (open.isEmpty()) {
                    return;
                }
                out().print(",");
            } else {
                out().print("," + line(level + 1) + "\"buckets\": [");
                open.push(bucket.children().iterator());
            }
            out().print(line(2 * open.size()));
            bucket = open.element().next();
        }
    }

    /** The start of a new line. */
    private static String line(int level) {
        return "\n" + INDENT.repeat(level);
    }
}
