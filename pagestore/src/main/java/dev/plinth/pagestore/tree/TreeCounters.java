package dev.plinth.pagestore.tree;

/**
 * Counts what a transaction does to its trees. The transaction owns the counters, and its commit
 * adds the durations. A <em>node</em> is a page that is loaded for changing. The commit
 * <em>rebalances</em> nodes that have become too small, and then <em>spills</em> all nodes: it
 * writes them to new pages. {@code TransactionStats} reports and explains the fields that have no
 * comment here.
 */
public final class TreeCounters {
    public long pageCount;
    public long pageBytes;
    public long cursors;
    public long nodes;
    public long rebalances;
    public long rebalanceNanos;
    public long splits;
    public long spills;
    public long spillNanos;
    public long writes;
    public long writeNanos;
    public long syncNanos;

    /** How often a put or delete has searched from the root. */
    public long descents;

    /**
     * How many memory copies the commit has made to fill pages. A run of adjacent unchanged
     * elements needs only one.
     */
    public long copies;

    /**
     * The work that could grow faster than the number of operations: the elements that changes have
     * moved within nodes, the nodes that cursors have entered, and the buckets visited in walks.
     */
    public long steps;

    public void add(TreeCounters other) {
        pageCount += other.pageCount;
        pageBytes += other.pageBytes;
        cursors += other.cursors;
        nodes += other.nodes;
        rebalances += other.rebalances;
        rebalanceNanos += other.rebalanceNanos;
        splits += other.splits;
        spills += other.spills;
        spillNanos += other.spillNanos;
        writes += other.writes;
        writeNanos += other.writeNanos;
        syncNanos += other.syncNanos;
        descents += other.descents;
        copies += other.copies;
        steps += other.steps;
    }
}
