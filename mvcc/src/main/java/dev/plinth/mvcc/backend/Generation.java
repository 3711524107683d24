package dev.plinth.mvcc.backend;

import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.ReadTransaction;
import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;

/**
 * One state of the database file, such as that after a flush of the write buffer. It is a single
 * read transaction that all readers of that state share.
 */
public final class Generation {
    private final ReadTransaction transaction;
    private final Map<SchemaBucket, Bucket> buckets = new EnumMap<>(SchemaBucket.class);

    Generation(ReadTransaction transaction) {
        this.transaction = transaction;
        try {
            Bucket root = transaction.root();
            for (SchemaBucket bucket : SchemaBucket.values()) {
                Bucket found = root.bucket(bucket.nameBytes());
                if (found == null) {
                    throw new StoreCorruptedException(
                            "bucket " + bucket.bucketName() + " is missing");
                }
                buckets.put(bucket, found);
            }
        } catch (RuntimeException e) {
            // For example, a page is damaged. Close the transaction, or the database could never
            // close.
            transaction.close();
            throw e;
        }
    }

    /** A bucket of this generation. Any thread. */
    public Bucket bucket(SchemaBucket bucket) {
        return Objects.requireNonNull(buckets.get(bucket));
    }

    ReadTransaction transaction() {
        return transaction;
    }

    void close() {
        transaction.close();
    }
}
