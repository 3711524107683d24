package dev.plinth.pagestore;

import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * The deprecated names of the page store's exceptions, kept for programs written for release 0.1.0.
 * The page store throws the types in the package {@code error}. A catch clause for either name must
 * work, so the old and new types alternate in the hierarchy. For example, the new {@code Corrupted}
 * extends the old {@code Corrupted} here, which extends the new {@code DatabaseException}, which
 * extends this class.
 *
 * @deprecated use {@link dev.plinth.pagestore.error.DatabaseException}
 */
@Deprecated(since = "0.2.0")
public abstract sealed class DatabaseException extends RuntimeException
        permits dev.plinth.pagestore.error.DatabaseException {
    private final String reason;

    protected DatabaseException(String message, String reason, @Nullable Throwable cause) {
        super(message, cause);
        this.reason = reason;
    }

    /** What is wrong, without the file and page. */
    public final String reason() {
        return reason;
    }

    /** The old name of {@code error.DatabaseException.Corrupted}. */
    public static non-sealed class Corrupted extends dev.plinth.pagestore.error.DatabaseException {
        private final String file;
        private final long page;

        public Corrupted(Path file, long page, String finding) {
            super(
                    file + ": page " + Long.toUnsignedString(page) + ": " + finding,
                    finding,
                    /* cause= */ null);
            this.file = file.toString();
            this.page = page;
        }

        /** The damaged file. */
        public String file() {
            return file;
        }

        /** The page where the damage was found. */
        public long page() {
            return page;
        }
    }

    /** The old name of {@code error.DatabaseException.Invalid}. */
    public static non-sealed class Invalid extends dev.plinth.pagestore.error.DatabaseException {
        public Invalid(Path file, String reason) {
            super(file + ": " + reason, reason, /* cause= */ null);
        }
    }

    /** The old name of {@code error.DatabaseException.VersionMismatch}. */
    public static non-sealed class VersionMismatch
            extends dev.plinth.pagestore.error.DatabaseException {
        public VersionMismatch(Path file) {
            super(file + ": version mismatch", "version mismatch", /* cause= */ null);
        }
    }

    /** The old name of {@code error.DatabaseException.ChecksumMismatch}. */
    public static non-sealed class ChecksumMismatch
            extends dev.plinth.pagestore.error.DatabaseException {
        public ChecksumMismatch(Path file) {
            super(file + ": checksum error", "checksum error", /* cause= */ null);
        }
    }

    /** The old name of {@code error.DatabaseException.Inconsistent}. */
    public static non-sealed class Inconsistent
            extends dev.plinth.pagestore.error.DatabaseException {
        public Inconsistent(Path file, String findings) {
            super(file + ": check fail: " + findings, "check fail: " + findings, /* cause= */ null);
        }
    }

    /** The old name of {@code error.DatabaseException.LockTimeout}. */
    public static non-sealed class LockTimeout
            extends dev.plinth.pagestore.error.DatabaseException {
        public LockTimeout(Path file) {
            super(file + ": timeout", "timeout", /* cause= */ null);
        }
    }

    /** The old name of {@code error.DatabaseException.Failed}. */
    public static non-sealed class Failed extends dev.plinth.pagestore.error.DatabaseException {
        public Failed(Path file, String action, IOException cause) {
            super(file + ": " + action + ": " + cause.getMessage(), action, cause);
        }

        public Failed(Path file, String action, Throwable earlier) {
            super(file + ": " + action, action, earlier);
        }
    }

    /** The old name of {@code error.DatabaseException.NotOpen}. */
    public static non-sealed class NotOpen extends dev.plinth.pagestore.error.DatabaseException {
        public NotOpen() {
            super("database not open");
        }
    }

    /** The old name of {@code error.DatabaseException.ReadOnly}. */
    public static non-sealed class ReadOnly extends dev.plinth.pagestore.error.DatabaseException {
        public ReadOnly() {
            super("database is in read-only mode");
        }
    }

    /** The old name of {@code error.DatabaseException.Full}. */
    public static non-sealed class Full extends dev.plinth.pagestore.error.DatabaseException {
        public Full() {
            super("database reached maximum size");
        }
    }

    /** The old name of {@code error.DatabaseException.TransactionClosed}. */
    public static non-sealed class TransactionClosed
            extends dev.plinth.pagestore.error.DatabaseException {
        public TransactionClosed() {
            super("tx closed");
        }
    }

    /** The old name of {@code error.DatabaseException.TransactionNotWritable}. */
    public static non-sealed class TransactionNotWritable
            extends dev.plinth.pagestore.error.DatabaseException {
        public TransactionNotWritable() {
            super("tx not writable");
        }
    }

    /** The old name of {@code error.DatabaseException.FreePagesNotLoaded}. */
    public static non-sealed class FreePagesNotLoaded
            extends dev.plinth.pagestore.error.DatabaseException {
        public FreePagesNotLoaded() {
            super("free pages are not pre-loaded");
        }
    }

    /** The old name of {@code error.DatabaseException.BucketNotFound}. */
    public static non-sealed class BucketNotFound
            extends dev.plinth.pagestore.error.DatabaseException {
        public BucketNotFound() {
            super("bucket not found");
        }
    }

    /** The old name of {@code error.DatabaseException.BucketExists}. */
    public static non-sealed class BucketExists
            extends dev.plinth.pagestore.error.DatabaseException {
        public BucketExists() {
            super("bucket already exists");
        }
    }

    /** The old name of {@code error.DatabaseException.BucketNameRequired}. */
    public static non-sealed class BucketNameRequired
            extends dev.plinth.pagestore.error.DatabaseException {
        public BucketNameRequired() {
            super("bucket name required");
        }
    }

    /** The old name of {@code error.DatabaseException.KeyRequired}. */
    public static non-sealed class KeyRequired
            extends dev.plinth.pagestore.error.DatabaseException {
        public KeyRequired() {
            super("key required");
        }
    }

    /** The old name of {@code error.DatabaseException.KeyTooLarge}. */
    public static non-sealed class KeyTooLarge
            extends dev.plinth.pagestore.error.DatabaseException {
        public KeyTooLarge() {
            super("key too large");
        }
    }

    /** The old name of {@code error.DatabaseException.ValueTooLarge}. */
    public static non-sealed class ValueTooLarge
            extends dev.plinth.pagestore.error.DatabaseException {
        public ValueTooLarge() {
            super("value too large");
        }
    }

    /** The old name of {@code error.DatabaseException.IncompatibleValue}. */
    public static non-sealed class IncompatibleValue
            extends dev.plinth.pagestore.error.DatabaseException {
        public IncompatibleValue() {
            super("incompatible value");
        }
    }

    /** The old name of {@code error.DatabaseException.SameBuckets}. */
    public static non-sealed class SameBuckets
            extends dev.plinth.pagestore.error.DatabaseException {
        public SameBuckets() {
            super("the source and target are the same bucket");
        }
    }

    /** The old name of {@code error.DatabaseException.DifferentDatabases}. */
    public static non-sealed class DifferentDatabases
            extends dev.plinth.pagestore.error.DatabaseException {
        public DifferentDatabases() {
            super("the source and target buckets are in different database files");
        }
    }
}
