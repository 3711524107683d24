package dev.plinth.pagestore;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.Trailer;
import java.io.IOException;
import java.nio.channels.WritableByteChannel;

/**
 * A pinned state as one file for another machine. bbolt can open it. It also contains the state's
 * checksums and the caller's records, which {@link Database#openWithChecksums} unpacks. One thread
 * at a time.
 */
public final class TransferCopy implements AutoCloseable {
    private final ReadTransaction transaction;
    private final Trailer trailer;

    TransferCopy(ReadTransaction transaction, Trailer trailer) {
        this.transaction = transaction;
        this.trailer = trailer;
    }

    /** Reads the state, until this copy is closed. */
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
     * @throws DatabaseException.Corrupted before it would write a page that does not have its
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
