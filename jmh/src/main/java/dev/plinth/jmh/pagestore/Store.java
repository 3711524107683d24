package dev.plinth.jmh.pagestore;

/**
 * The operations that the store comparison measures on each key-value store that runs in a JVM.
 * They work on the records at positions {@code [from, to)} of a {@link Records} sequence. Gets
 * return the sum of the values' {@linkplain Records#digest digests}, and fail if a key is missing.
 * Two threads may call {@link #getInOneTransaction} at once.
 */
interface Store extends AutoCloseable {
    /** Puts records in one transaction. */
    void put(Records records, long from, long to);

    /** Deletes records in one transaction. */
    void delete(Records records, long from, long to);

    /** Gets records in one transaction, in the fastest way. */
    long getInOneTransaction(Records records, long from, long to);

    /** Gets each record in its own transaction, in the fastest way. */
    long getEach(Records records, long from, long to);

    /** Gets a copy of each record in its own transaction, as the store's manual shows it. */
    long copyEach(Records records, long from, long to);

    /**
     * Reads all keys and values in order, and returns their {@linkplain Records#addToChecksum
     * checksum}.
     */
    long scan();

    /** Begins a read transaction, and returns the action that ends it. */
    Runnable beginReader();

    /** Finishes all writing, so that the next measurement has the machine to itself. */
    void finishWrites();

    @Override
    void close();
}
