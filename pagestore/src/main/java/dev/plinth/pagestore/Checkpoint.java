package dev.plinth.pagestore;

/**
 * The result of {@link Database#checkpoint}: the committed state that is now on stable storage.
 *
 * @param txid the transaction whose commit created the state
 * @param metaTxid the transaction id that was written to the state's meta page. The file has two
 *     meta pages: an even id goes to the first, an odd one to the second. If txid would overwrite
 *     the meta page of the last durable state, txid + 1 is used instead
 * @param advanced false if the state was already durable before
 * @param syncNanos the time for syncing the state's pages, and then its meta page
 */
public record Checkpoint(long txid, long metaTxid, boolean advanced, long syncNanos) {}
