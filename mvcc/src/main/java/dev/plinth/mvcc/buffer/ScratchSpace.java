package dev.plinth.mvcc.buffer;

import dev.plinth.mvcc.reclaim.Epochs;
import dev.plinth.walio.io.Disk;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Creates and closes the {@link ScratchFile}s of a write buffer. If a transaction is too large for
 * the heap, the buffer moves its <em>segments</em> (runs of changes) to such a file. Thread-safe.
 *
 * <p>A file is written until the next flush to the database begins, so at most one has an open
 * descriptor. A file is closed when that flush has dropped its segments from the buffer and their
 * last reader has gone.
 */
final class ScratchSpace {
    private static final long IN_USE = Long.MAX_VALUE;

    private final Disk disk;
    private final Path path;
    private final Epochs epochs;

    /**
     * Maps each file to the epoch ({@link Epochs}) from which new readers cannot reach it, or to
     * {@link #IN_USE} while the buffer has its segments.
     */
    private final Map<ScratchFile, Long> retiredEpochByFile = new HashMap<>();

    /** The file that gets the next segments; null if the next write must create one. */
    private @Nullable ScratchFile currentFile;

    ScratchSpace(Disk disk, Path path, Epochs epochs) {
        this.disk = disk;
        this.path = path;
        this.epochs = epochs;
    }

    /** Writes segments to the current file, and returns the one segment that replaces them. */
    synchronized SpilledSegment write(List<RevisionSegment> parts) {
        ScratchFile file = currentFile;
        if (file == null) {
            file = ScratchFile.create(disk, path);
            retiredEpochByFile.put(file, IN_USE);
            currentFile = file;
        }
        return SpilledSegment.of(parts, file);
    }

    /**
     * Stops writing to the current file. Later segments belong to another flush, and so to another
     * file.
     */
    synchronized void seal() {
        if (currentFile != null) {
            currentFile.endWriting();
            currentFile = null;
        }
    }

    /**
     * Allows a file to be closed once its present readers are gone. Call this after the buffer has
     * dropped the file's segments.
     */
    synchronized void retire(ScratchFile file) {
        retiredEpochByFile.replace(file, IN_USE, epochs.advance());
    }

    /**
     * Closes the files that no reader can reach any more. Returns whether a file is left that only
     * waits for its readers.
     */
    synchronized boolean closeUnused() {
        if (retiredEpochByFile.isEmpty()) {
            return false;
        }
        long oldestPinnedEpoch = epochs.minimumPinned();
        retiredEpochByFile
                .entrySet()
                .removeIf(file -> {
                    boolean isUnused = file.getValue() <= oldestPinnedEpoch;
                    if (isUnused) {
                        file.getKey().close();
                    }
                    return isUnused;
                });
        return retiredEpochByFile.values().stream().anyMatch(epoch -> epoch != IN_USE);
    }

    synchronized void close() {
        retiredEpochByFile.keySet().forEach(ScratchFile::close);
        retiredEpochByFile.clear();
        currentFile = null;
    }
}
