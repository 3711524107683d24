package dev.plinth.server.backup.restore;

import dev.plinth.server.backup.archive.Archive;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;

/**
 * Returns the objects of a backup in order. It reads the next few in parallel, to hide the latency
 * of the backup's storage.
 */
final class ReadAhead {
    private static final int PARALLEL_READS_MAX = 4;

    private final Archive archive;
    private final Iterator<String> names;
    private final Deque<Future<byte[]>> pendingReads = new ArrayDeque<>();

    ReadAhead(Archive archive, List<String> names) {
        this.archive = archive;
        this.names = names.iterator();
    }

    /**
     * The content of the next object.
     *
     * @throws BadObjectException if it is missing or damaged; the next call continues after it
     */
    byte[] next() throws IOException {
        while (pendingReads.size() < PARALLEL_READS_MAX && names.hasNext()) {
            String name = names.next();
            FutureTask<byte[]> read = new FutureTask<>(() -> archive.read(name));
            Thread.startVirtualThread(read);
            pendingReads.add(read);
        }
        try {
            return pendingReads.remove().get();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof Error error) {
                // A lack of memory must not pass for a damaged backup.
                throw error;
            }
            throw e.getCause() instanceof IOException failure ? failure : new IOException(e);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        }
    }
}
