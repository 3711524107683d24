package dev.plinth.mvcc.buffer;

import dev.plinth.mvcc.reclaim.Epochs;
import dev.plinth.walio.io.Disk;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Creates and closes the {@link ScratchFile}s to which a write buffer moves transactions that are
 * too large for the heap. A file is written until a flush seals the buffer, so at most one has a
 * descriptor. It is closed when a flush has dropped its segments and their last reader has gone.
 * Any thread.
 */
final class ScratchSpace {
    private static final long IN_USE = Long.MAX_VALUE;

    private final Disk disk;
    private final Path path;
    private final Epochs epochs;

    /** For each file, the epoch from which readers cannot reach it. */
    private final Map<ScratchFile, Long> files = new HashMap<>();

    private @Nullable ScratchFile written;

    ScratchSpace(Disk disk, Path path, Epochs epochs) {
        this.disk = disk;
        this.path = path;
        this.epochs = epochs;
    }

    synchronized SpilledSegment write(List<RevisionSegment> parts) {
        ScratchFile file = written;
        if (file == null) {
            file = ScratchFile.create(disk, path);
            files.put(file, IN_USE);
            written = file;
        }
        return SpilledSegment.of(parts, file);
    }

    /**
     * Stops writing to the current file. Later segments belong to another flush, and so to another
     * file.
     */
    synchronized void seal() {
        if (written != null) {
            written.endWriting();
            written = null;
        }
    }

    /** Call this after the buffer has published a list without the file's segments. */
    synchronized void retire(ScratchFile file) {
        files.replace(file, IN_USE, epochs.advance());
    }

    /**
     * Closes the files that no reader can reach any more. Returns whether a file is left that only
     * waits for its readers.
     */
    synchronized boolean closeUnread() {
        if (files.isEmpty()) {
            return false;
        }
        long minimum = epochs.minimumPinned();
        files.entrySet()
                .removeIf(file -> {
                    boolean isUnread = file.getValue() <= minimum;
                    if (isUnread) {
                        file.getKey().close();
                    }
                    return isUnread;
                });
        return files.values().stream().anyMatch(epoch -> epoch != IN_USE);
    }

    synchronized void close() {
        files.keySet().forEach(ScratchFile::close);
        files.clear();
        written = null;
    }
}
