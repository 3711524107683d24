package dev.plinth.mvcc.backend;

import dev.plinth.mvcc.codec.Bytes;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.ByteView;
import dev.plinth.pagestore.ReadTransaction;
import java.io.IOException;
import java.nio.channels.WritableByteChannel;

/**
 * The content of the database file at one moment, to be sent to a client or another member. Later
 * writes do not change it. While the snapshot is open, the database cannot reuse the snapshot's
 * pages, so close it soon. Only one thread may use it.
 */
public final class BackendSnapshot implements AutoCloseable {
    private final ReadTransaction transaction;

    /** Creates a snapshot of what a transaction sees. Closing the snapshot ends the transaction. */
    public BackendSnapshot(ReadTransaction transaction) {
        this.transaction = transaction;
    }

    /** Index of the last log entry that the content includes; 0 if there is none. */
    public long consistentIndex() {
        return metaLong(MetaKeys.consistentIndex());
    }

    /**
     * Term of the entry at {@link #consistentIndex}; 0 if the file does not contain it, as before
     * etcd 3.5.
     */
    public long consistentTerm() {
        return metaLong(MetaKeys.term());
    }

    /** Reads a number from bucket {@code meta}; 0 if it is missing or does not have eight bytes. */
    private long metaLong(byte[] key) {
        Bucket meta = transaction.bucket(SchemaBucket.META.nameBytes());
        ByteView value = new ByteView();
        return meta != null && meta.get(key, value) && value.length() == Long.BYTES
                ? Bytes.getLong(value.toByteArray(), 0)
                : 0;
    }

    /** How many bytes {@link #writeTo} will write. */
    public long sizeBytes() {
        return transaction.sizeBytes();
    }

    /** Writes the content as a complete database file. */
    public void writeTo(WritableByteChannel channel) throws IOException {
        transaction.writeTo(channel);
    }

    /** Allows the file to reuse the pages. */
    @Override
    public void close() {
        transaction.close();
    }
}
