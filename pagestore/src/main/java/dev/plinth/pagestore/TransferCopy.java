package dev.plinth.pagestore;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.Trailer;
import java.io.IOException;
import java.nio.channels.WritableByteChannel;

/**
 * A copy of a database's durable state for another machine, such as the snapshot that a leader
 * sends to a follower. The state is that of the last checkpoint, and its pages are not reused until
 * the copy is closed. The copy is one file that bbolt can open. After its last page, it carries the
 * state's checksums and the caller's {@linkplain Database#sideFile side file}, which {@link
 * Database#openWithChecksums} unpacks. Only one thread at a time may use it.
 */
public final class TransferCopy implements AutoCloseable {
    private final ReadTransaction transaction;
    private final Trailer trailer;

    TransferCopy(ReadTransaction transaction, Trailer trailer) {
        this.transaction = transaction;
        this.trailer = trailer;
    }

    /** A transaction that reads the copied state. Closing this copy ends it. */
    public ReadTransaction transaction() {
        return transaction;
    }

    /** The size of the whole file. */
    public long sizeBytes() {
        return transaction.sizeBytes() + trailer.sizeBytes();
    }

    /**
     * Writes the file from an offset to its end.
     *
     * @throws DatabaseException.Corrupted before it would write a page that does not match its
     *     checksum
     */
    public void writeTo(WritableByteChannel channel, long offset) throws IOException {
        transaction.requireOpen();
        new HotBackup(transaction.database().pageFile(), transaction.state(), trailer)
                .writeTo(channel, offset);
    }

    @Override
    public void close() {
        transaction.close();
        trailer.close();
    }
}
