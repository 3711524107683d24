package dev.plinth.pagestore.error;

import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * A rejected or failed operation. {@link #reason} is bbolt's text where bbolt has one. If the cause
 * is in the file, the message also names the file and the page.
 *
 * <p>{@link Corrupted}, {@link Invalid}, {@link VersionMismatch} and {@link ChecksumMismatch} mean
 * that the file has invalid content. {@link Failed} means that a write or sync failed; the database
 * then accepts no more writes, because nobody knows what is on the disk. Open it again to find out.
 * All other exceptions mean that the call is not possible in the current state, and that nothing
 * has changed.
 *
 * <p>Each type here extends the deprecated type of the same name in {@code dev.plinth.pagestore},
 * so that old catch clauses still work. The deprecated nested types extend this class in turn,
 * which is why it permits them.
 */
@SuppressWarnings({"deprecation", "missing-explicit-ctor"})
public abstract sealed class DatabaseException extends dev.plinth.pagestore.DatabaseException
        permits dev.plinth.pagestore.DatabaseException.Corrupted,
                dev.plinth.pagestore.DatabaseException.Invalid,
                dev.plinth.pagestore.DatabaseException.VersionMismatch,
                dev.plinth.pagestore.DatabaseException.ChecksumMismatch,
                dev.plinth.pagestore.DatabaseException.Inconsistent,
                dev.plinth.pagestore.DatabaseException.LockTimeout,
                dev.plinth.pagestore.DatabaseException.Failed,
                dev.plinth.pagestore.DatabaseException.NotOpen,
                dev.plinth.pagestore.DatabaseException.ReadOnly,
                dev.plinth.pagestore.DatabaseException.Full,
                dev.plinth.pagestore.DatabaseException.TransactionClosed,
                dev.plinth.pagestore.DatabaseException.TransactionNotWritable,
                dev.plinth.pagestore.DatabaseException.FreePagesNotLoaded,
                dev.plinth.pagestore.DatabaseException.BucketNotFound,
                dev.plinth.pagestore.DatabaseException.BucketExists,
                dev.plinth.pagestore.DatabaseException.BucketNameRequired,
                dev.plinth.pagestore.DatabaseException.KeyRequired,
                dev.plinth.pagestore.DatabaseException.KeyTooLarge,
                dev.plinth.pagestore.DatabaseException.ValueTooLarge,
                dev.plinth.pagestore.DatabaseException.IncompatibleValue,
                dev.plinth.pagestore.DatabaseException.SameBuckets,
                dev.plinth.pagestore.DatabaseException.DifferentDatabases {
    protected DatabaseException(String message, String reason, @Nullable Throwable cause) {
        super(message, reason, cause);
    }

    protected DatabaseException(String reason) {
        super(reason, reason, /* cause= */ null);
    }

    /** A page does not contain what it should. */
    public static final class Corrupted extends dev.plinth.pagestore.DatabaseException.Corrupted {
        /**
         * Creates an exception about a page.
         *
         * @param finding what was expected and what was found
         */
        public Corrupted(Path file, long page, String finding) {
            super(file, page, finding);
        }
    }

    /** The file is not in bbolt's format, or it is too short. */
    public static final class Invalid extends dev.plinth.pagestore.DatabaseException.Invalid {
        public Invalid(Path file, String reason) {
            super(file, reason);
        }
    }

    /** The file has a version that is not 2. */
    public static final class VersionMismatch
            extends dev.plinth.pagestore.DatabaseException.VersionMismatch {
        public VersionMismatch(Path file) {
            super(file);
        }
    }

    /** Neither meta page has a correct checksum. */
    public static final class ChecksumMismatch
            extends dev.plinth.pagestore.DatabaseException.ChecksumMismatch {
        public ChecksumMismatch(Path file) {
            super(file);
        }
    }

    /**
     * The consistency check before a commit has found damage. {@code Options.strict} enables that
     * check.
     */
    public static final class Inconsistent
            extends dev.plinth.pagestore.DatabaseException.Inconsistent {
        public Inconsistent(Path file, String findings) {
            super(file, findings);
        }
    }

    /** Another process held the file lock until the timeout. */
    public static final class LockTimeout
            extends dev.plinth.pagestore.DatabaseException.LockTimeout {
        public LockTimeout(Path file) {
            super(file);
        }
    }

    /**
     * A system call failed. A full disk only rolls the transaction back. After any other failed
     * write or sync, the database accepts no more writes, and {@code acceptsWrites} says so.
     */
    public static final class Failed extends dev.plinth.pagestore.DatabaseException.Failed {
        /** Creates an exception for a system call that has just failed. */
        public Failed(Path file, String action, IOException cause) {
            super(file, action, cause);
        }

        /** Creates an exception for a call that is rejected because of an earlier failure. */
        public Failed(Path file, String action, Throwable earlier) {
            super(file, action, earlier);
        }
    }

    /** The database is closed. */
    public static final class NotOpen extends dev.plinth.pagestore.DatabaseException.NotOpen {}

    /** The database is open for reading only. */
    public static final class ReadOnly extends dev.plinth.pagestore.DatabaseException.ReadOnly {}

    /** Growth would exceed {@code Options.maxSizeBytes}. */
    public static final class Full extends dev.plinth.pagestore.DatabaseException.Full {}

    /** The transaction has ended. */
    public static final class TransactionClosed
            extends dev.plinth.pagestore.DatabaseException.TransactionClosed {}

    /** The transaction is a read transaction. */
    public static final class TransactionNotWritable
            extends dev.plinth.pagestore.DatabaseException.TransactionNotWritable {}

    /**
     * The caller asked for the list of free pages, but the database was opened without loading it.
     */
    public static final class FreePagesNotLoaded
            extends dev.plinth.pagestore.DatabaseException.FreePagesNotLoaded {}

    /** There is no bucket with this name, or a handle's bucket was deleted. */
    public static final class BucketNotFound
            extends dev.plinth.pagestore.DatabaseException.BucketNotFound {}

    /** A bucket with this name exists already. */
    public static final class BucketExists
            extends dev.plinth.pagestore.DatabaseException.BucketExists {}

    /** A bucket name needs at least one byte. */
    public static final class BucketNameRequired
            extends dev.plinth.pagestore.DatabaseException.BucketNameRequired {}

    /** A key needs at least one byte. */
    public static final class KeyRequired
            extends dev.plinth.pagestore.DatabaseException.KeyRequired {}

    /** The key or bucket name is longer than {@code Bucket.KEY_BYTES_MAX} bytes. */
    public static final class KeyTooLarge
            extends dev.plinth.pagestore.DatabaseException.KeyTooLarge {}

    /** The value is longer than {@code Bucket.VALUE_BYTES_MAX} bytes. */
    public static final class ValueTooLarge
            extends dev.plinth.pagestore.DatabaseException.ValueTooLarge {}

    /** The key belongs to a bucket, but a value was expected, or the other way round. */
    public static final class IncompatibleValue
            extends dev.plinth.pagestore.DatabaseException.IncompatibleValue {}

    /** A bucket cannot be moved to where it already is, or into itself. */
    public static final class SameBuckets
            extends dev.plinth.pagestore.DatabaseException.SameBuckets {}

    /** A bucket cannot be moved to another database or transaction. */
    public static final class DifferentDatabases
            extends dev.plinth.pagestore.DatabaseException.DifferentDatabases {}
}
