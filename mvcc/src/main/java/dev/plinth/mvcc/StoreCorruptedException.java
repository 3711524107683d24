package dev.plinth.mvcc;

/**
 * The name in release 0.1.0.
 *
 * @deprecated use {@link dev.plinth.mvcc.error.StoreCorruptedException}
 */
@Deprecated(since = "0.2.0")
public class StoreCorruptedException extends RuntimeException {
    public StoreCorruptedException(String message) {
        super(message);
    }
}
