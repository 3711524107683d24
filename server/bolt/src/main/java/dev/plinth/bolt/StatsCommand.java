package dev.plinth.bolt;

import static java.util.Objects.requireNonNull;

import dev.plinth.cli.ArgumentCount;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.pagestore.BucketStats;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.options.Options;
import dev.plinth.text.RawText;
import java.util.Arrays;

/**
 * {@code plinth bolt stats}: prints how many pages, bytes and keys the top-level buckets have
 * together. An optional argument selects the buckets by a prefix of their names.
 */
final class StatsCommand extends BoltCommand {
    // bbolt's help text, although the errors that it lists are those of the command "check".
    private static final String DESCRIPTION =
            """
            usage: bolt stats PATH

            Stats performs an extensive search of the database to track every page
            reference. It starts at the current meta page and recursively iterates
            through every accessible bucket.

            The following errors can be reported:

                already freed
                    The page is referenced more than once in the freelist.

                unreachable unfreed
                    The page is not referenced by a bucket or in the freelist.

                reachable freed
                    The page is referenced by a bucket but is also in the freelist.

                out of bounds
                    A page is referenced that is above the high water mark.

                multiple references
                    A page is referenced by more than one other page.

                invalid type
                    The page type is not "meta", "leaf", "branch", or "freelist".

            No errors should occur in your database. However, if for some reason you
            experience corruption, please submit a ticket to the etcd-io/bbolt project page:

              https://github.com/etcd-io/bbolt/issues\
            """;

    StatsCommand(BoltContext context) {
        super(
                context,
                new Command("stats <bbolt-file>", "print stats of bbolt database")
                        .describe(DESCRIPTION)
                        .arguments(new ArgumentCount(1, 2)));
    }

    @Override
    void execute() throws CommandFailure {
        byte[] prefix = RawText.encode(arguments().size() > 1 ? argument(1) : "");
        // Like bbolt, also loads the list of free pages, although the statistics do not need it.
        Options options =
                Options.defaults()
                        .withReadOnly(true)
                        .withPreloadFreelist(true)
                        .withLockWait(context().lockWait());
        BucketStats sum = BucketStats.NONE;
        int buckets = 0;
        try (Database database = Database.open(disk(), source(), options);
                ReadTransaction transaction = database.beginRead()) {
            Cursor cursor = transaction.root().cursor();
            for (boolean found = cursor.first(); found; found = cursor.next()) {
                byte[] name = cursor.keyBytes();
                if (cursor.isBucket() && startsWith(name, prefix)) {
                    sum = sum.plus(requireNonNull(transaction.bucket(name)).stats());
                    buckets++;
                }
            }
        }
        print(buckets, sum);
    }

    private static boolean startsWith(byte[] name, byte[] prefix) {
        return name.length >= prefix.length
                && Arrays.equals(name, 0, prefix.length, prefix, 0, prefix.length);
    }

    private void print(int buckets, BucketStats stats) {
        out().println("Aggregate statistics for " + buckets + " buckets\n");
        out().println("Page count statistics");
        printStat("Number of logical branch pages", stats.branchPages());
        printStat("Number of physical branch overflow pages", stats.branchOverflowPages());
        printStat("Number of logical leaf pages", stats.leafPages());
        printStat("Number of physical leaf overflow pages", stats.leafOverflowPages());
        out().println("Tree statistics");
        printStat("Number of keys/value pairs", stats.keys());
        printStat("Number of levels in B+tree", stats.depth());
        out().println("Page size utilization");
        printStat("Bytes allocated for physical branch pages", stats.branchBytes());
        printStatWithPercent(
                "Bytes actually used for branch data",
                stats.branchUsedBytes(),
                stats.branchBytes());
        printStat("Bytes allocated for physical leaf pages", stats.leafBytes());
        printStatWithPercent(
                "Bytes actually used for leaf data", stats.leafUsedBytes(), stats.leafBytes());
        out().println("Bucket statistics");
        printStat("Total number of buckets", stats.buckets());
        // "on" is bbolt's spelling.
        printStatWithPercent(
                "Total number on inlined buckets", stats.inlineBuckets(), stats.buckets());
        printStatWithPercent(
                "Bytes used for inlined buckets", stats.inlineUsedBytes(), stats.leafUsedBytes());
    }

    private void printStat(String name, long value) {
        out().println("\t" + name + ": " + value);
    }

    private void printStatWithPercent(String name, long value, long whole) {
        // bbolt computes percentages in single precision and truncates them.
        int percent = whole == 0 ? 0 : (int) ((float) value * 100f / (float) whole);
        out().println("\t" + name + ": " + value + " (" + percent + "%)");
    }
}
