package dev.plinth.pagestore;

import dev.plinth.pagestore.tree.TreeCounters;

/**
 * The activity of one write transaction, or of all together.
 *
 * @param pages number of pages allocated
 * @param pageBytes size of these pages
 * @param cursors number of cursors created
 * @param nodes number of pages loaded for modification, each as a <em>node</em> in memory
 * @param rebalances number of nodes examined after deletions
 * @param rebalanceNanos time spent on those rebalances
 * @param splits number of additional pieces created by splitting nodes
 * @param spills number of nodes written
 * @param spillNanos time spent building the pages
 * @param writes number of write calls, including the meta page
 * @param writeNanos time spent extending the file, writing and syncing
 * @param syncNanos the part of {@code writeNanos} spent syncing the pages and the meta page
 */
public record TransactionStats(
        long pages,
        long pageBytes,
        long cursors,
        long nodes,
        long rebalances,
        long rebalanceNanos,
        long splits,
        long spills,
        long spillNanos,
        long writes,
        long writeNanos,
        long syncNanos) {
    static TransactionStats of(TreeCounters counters) {
        return new TransactionStats(
                counters.pageCount,
                counters.pageBytes,
                counters.cursors,
                counters.nodes,
                counters.rebalances,
                counters.rebalanceNanos,
                counters.splits,
                counters.spills,
                counters.spillNanos,
                counters.writes,
                counters.writeNanos,
                counters.syncNanos);
    }
}
