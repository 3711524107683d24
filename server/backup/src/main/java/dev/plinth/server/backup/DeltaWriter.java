package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Delta;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Uploads entries of the journal, which holds the member's latest changes in memory, to the backup.
 * Each uploaded object is called a delta. Not thread-safe.
 */
final class DeltaWriter {
    /**
     * A stored delta.
     *
     * @param end the journal's place after the delta's last entry
     */
    record Written(Delta delta, Journal.Place end) {}

    private final Archive archive;
    private final BackupContext context;
    private byte[] buffer = {};

    DeltaWriter(Archive archive, BackupContext context) {
        this.archive = archive;
        this.context = context;
    }

    /**
     * Stores as many of the entries after {@code from} as fit into one delta. There must be at
     * least one.
     *
     * @param bytes the size of these entries in the journal
     * @return null if the journal no longer has them
     */
    @Nullable Written write(String segment, Journal.Place from, long bytes) throws IOException {
        int objectBytesMax = context.schedule().objectBytes();
        // Only the main store keeps its buffer between calls. With many keyspaces, that would take
        // too much memory.
        boolean keepsBuffer = !context.pace().isForKeyspace();
        if (keepsBuffer && buffer.length < Math.min(bytes, objectBytesMax)) {
            buffer = new byte[(int) Math.min(2 * bytes, objectBytesMax)];
        }
        byte[] readBuffer = keepsBuffer ? buffer : new byte[(int) Math.min(bytes, objectBytesMax)];
        Journal.Batch batch = context.journal().read(from, bytes, readBuffer);
        if (batch == null) {
            return null;
        }
        Delta delta = new Delta(segment, from.moment(), batch.end().moment(), /* bytes= */ 0);
        context.metrics().writtenBytes.add(archive.write(delta.name(), batch.content()));
        return new Written(delta, batch.end());
    }
}
