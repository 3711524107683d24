package dev.plinth.client;

/**
 * The result of an {@link Op}. A transaction returns one per operation, in the same order and of
 * the matching type.
 */
public sealed interface OpResult permits RangeResult, PutResult, DeleteResult, TxnResult {
    /**
     * The header of the response. For an operation inside a transaction, only its revision is set.
     */
    Header header();
}
