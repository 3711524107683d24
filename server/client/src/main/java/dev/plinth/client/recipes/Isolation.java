package dev.plinth.client.recipes;

/** How strictly an {@link Stm} transaction is isolated from concurrent ones. */
public enum Isolation {
    /**
     * All reads see one revision. The transaction is retried if a key that it read or wrote has
     * changed since. As with etcd's Go client, the deletion of a key that the transaction wrote but
     * did not read goes unnoticed.
     */
    SERIALIZABLE_SNAPSHOT,
    /**
     * All reads see one revision. The transaction is retried if a key that it read has changed
     * since.
     */
    SERIALIZABLE,
    /**
     * Each key is read only once. The transaction is retried if a key that it read has changed
     * since.
     */
    REPEATABLE_READS,
    /** Each key is read only once. The transaction is never retried, whatever has changed since. */
    READ_COMMITTED
}
