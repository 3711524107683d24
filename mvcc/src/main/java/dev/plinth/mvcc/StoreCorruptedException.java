package dev.plinth.mvcc;

/**
 * The deprecated name of the exception for a database with invalid content. The new exception
 * extends it, so that catch clauses written for release 0.1.0 still work.
 *
 * @deprecated use {@link dev.plinth.mvcc.error.StoreCorruptedException}
 */
@Deprecated(since = "0.2.0")
public class StoreCorruptedException extends RuntimeException {
    public StoreCorruptedException(String message) {
        super(message);
    }
}
