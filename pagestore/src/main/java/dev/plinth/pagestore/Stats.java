package dev.plinth.pagestore;

/**
 * The size of a database and its activity since it was opened. Free pages are counted as of the end
 * of the last write transaction.
 *
 * @param pageSize page size in bytes
 * @param sizeBytes the size of all pages of the database, including free ones. The file may be
 *     longer
 * @param freePages pages that can be reused now
 * @param pendingPages pages that can be reused once readers or a checkpoint allow it
 * @param freelistBytes size of the list of free pages when stored
 * @param openReadTransactions number of open read transactions
 * @param oldestReader the transaction id of the oldest version that is still needed, either by a
 *     read transaction or as the last checkpoint. If neither exists, this is the id of the current
 *     version
 * @param startedReadTransactions number of read transactions since the start
 * @param writes totals of all write transactions
 */
public record Stats(
        int pageSize,
        long sizeBytes,
        long freePages,
        long pendingPages,
        long freelistBytes,
        int openReadTransactions,
        long oldestReader,
        long startedReadTransactions,
        TransactionStats writes) {
    /** Size without free pages, as etcd reports it. Pending pages count as used. */
    public long inUseBytes() {
        return sizeBytes - freePages * pageSize;
    }
}
