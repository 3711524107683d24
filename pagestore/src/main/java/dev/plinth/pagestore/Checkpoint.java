package dev.plinth.pagestore;

/**
 * The result of {@link Database#checkpoint}: the committed state that is now on stable storage.
 *
 * @param txid the transaction whose commit created the state
 * @param metaTxid the id in its meta page. An even id is written to the first meta page, an odd one
 *     to the second. If txid would overwrite the meta page of the last durable state, txid + 1 is
 *     used instead
 * @param advanced false if the state was already durable before
 * @param syncNanos duration of the two syncs
 */
public record Checkpoint(long txid, long metaTxid, boolean advanced, long syncNanos) {}
