package dev.plinth.mvcc.quota;

import org.jspecify.annotations.Nullable;

/**
 * Reads the keys that exist in one state of the store, with their sizes and values, so that prefix
 * quotas can count them.
 */
public interface LiveKeys {
    /** The size of a key that does not exist. */
    long ABSENT = -1;

    /** Size of a key and its value in bytes; {@link #ABSENT} if the key does not exist. */
    long sizeOf(byte[] key);

    /**
     * Visits the keys of an interval in order.
     *
     * @param end null: only {@code key}; empty: all keys from {@code key} on; otherwise exclusive
     */
    void visit(byte[] key, byte @Nullable [] end, Visitor visitor);

    /** The value of a key; null if the key does not exist. */
    byte @Nullable [] valueOf(byte[] key);

    /** Receives the keys of a visit. */
    interface Visitor {
        /**
         * Called for each key.
         *
         * @param sizeBytes size of the key and value
         */
        void visit(byte[] key, long sizeBytes);
    }
}
