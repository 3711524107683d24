package dev.plinth.pagestore;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.Pages;
import org.jspecify.annotations.Nullable;

/**
 * The common part of read and write transactions. Each works on one <em>state</em>, which is the
 * version of the database that one commit creates.
 */
public abstract sealed class Transaction implements AutoCloseable
        permits ReadTransaction, WriteTransaction {
    final Database database;

    /**
     * Not volatile, because each read tests it. A thread that still sees true after another one has
     * ended the transaction may read pages that were reused, but never crashes, because the file
     * stays mapped.
     */
    boolean open = true;

    Transaction(Database database) {
        this.database = database;
    }

    /** The id of the state being read or, in a write transaction, being created. */
    public abstract long id();

    /** Size of the state in bytes: all its pages, including free ones. The file may be longer. */
    public abstract long sizeBytes();

    /** Whether the transaction can still be used. */
    public abstract boolean isOpen();

    /** The bucket that contains all top-level buckets. */
    public abstract Bucket root();

    /** The top-level bucket with this name, or null. */
    public @Nullable Bucket bucket(byte[] name) {
        return root().bucket(name);
    }

    /** The database that the transaction belongs to. */
    public Database database() {
        return database;
    }

    /** Ends the transaction. An uncommitted write transaction has no effect. */
    @Override
    public abstract void close();

    /** Returns the source of this transaction's file slices, which become invalid when it ends. */
    abstract TransactionMemory memory();

    /** The committed pages that the transaction reads. */
    abstract Pages pages();

    final void requireOpen() {
        if (!open) {
            throw new DatabaseException.TransactionClosed();
        }
    }
}
