package dev.plinth.tools.keyspace;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.SnapshotResponse;
import dev.plinth.cli.Console;
import dev.plinth.keyspaces.admin.KeyspaceCalls;
import dev.plinth.keyspaces.admin.SnapshotDigest;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.text.WorkProgress;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/**
 * Writes a keyspace's snapshot to a stream while it arrives in the responses of {@link
 * KeyspaceCalls#SNAPSHOT}. The last response has the CRC-32C of all earlier ones, which this class
 * verifies.
 */
final class StreamedSnapshot
        implements EtcdClient.ResponseConsumer<SnapshotResponse, IOException>, AutoCloseable {
    private final OutputStream out;
    private final WorkProgress progress;
    private final CRC32C crc = new CRC32C();
    private byte[] buffer = {};

    /** The size of the snapshot; -1 until the first response has arrived. */
    private long totalBytes = -1;

    private long writtenBytes;
    private boolean isCrcCorrect;

    StreamedSnapshot(OutputStream out, Console console) {
        this.out = out;
        this.progress = WorkProgress.ofBytes(console, "snapshot");
    }

    @Override
    public void read(SnapshotResponse response) throws IOException {
        ByteString blob = response.getBlob();
        if (totalBytes < 0) {
            // The snapshot ends with a SHA-256, which getRemainingBytes() does not count. That
            // checksum goes to the output like the other bytes.
            totalBytes = blob.size() + response.getRemainingBytes() + SnapshotDigest.CHECKSUM_BYTES;
        }
        if (writtenBytes >= totalBytes) {
            // The snapshot is complete, so this response has the CRC.
            isCrcCorrect =
                    blob.size() == Integer.BYTES
                            && blob.asReadOnlyByteBuffer().getInt() == (int) crc.getValue();
            return;
        }
        if (buffer.length < blob.size()) {
            buffer = new byte[blob.size()];
        }
        blob.copyTo(ByteBuffer.wrap(buffer));
        crc.update(buffer, 0, blob.size());
        out.write(buffer, 0, blob.size());
        writtenBytes += blob.size();
        progress.update(writtenBytes, totalBytes);
    }

    /**
     * Returns the size of the snapshot, or throws if its CRC was missing or wrong. Call this after
     * the stream has ended.
     */
    long verifiedSizeBytes() throws IOException {
        if (!isCrcCorrect) {
            throw new IOException(
                    "the snapshot has arrived damaged: its CRC-32C is missing or differs");
        }
        return writtenBytes;
    }

    @Override
    public void close() {
        progress.close();
    }
}
