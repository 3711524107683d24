package dev.plinth.mvcc.error;

/**
 * The database contains something that etcd never writes. The member must stop. The message names
 * the bucket and the key, and says what was expected and what was found.
 */
@SuppressWarnings("deprecation") // extends its old name, so that catch clauses for that still work
public final class StoreCorruptedException extends dev.plinth.mvcc.StoreCorruptedException {
    public StoreCorruptedException(String message) {
        super(message);
    }
}
