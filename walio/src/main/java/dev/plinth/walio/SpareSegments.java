package dev.plinth.walio;

import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.io.PosixException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * The files of purged segments. A file system that discards freed blocks stops all writes for a
 * millisecond per megabyte. So these files become new segments, and those that the log does not
 * need shrink in small steps.
 *
 * <p>Under a steady load, the log needs as many files until the next purge as the last one gave it.
 * It keeps these and one more. On a nearly full disk it keeps only one, because the database may
 * need the space. An operator may delete any of them. Any thread.
 */
final class SpareSegments {
    static final int KEPT_MAX = 4;

    /**
     * Beyond this, files are deleted at once. One purge of a flooded log brings dozens, and the log
     * takes most of them again before they have shrunk.
     */
    static final int FILES_MAX = 64;

    /** The limit while the disk has no room for {@link #FILES_MAX} further segments. */
    static final int FEW_FILES_MAX = 2 * KEPT_MAX;

    static final long STEP_BYTES = 256 << 10;

    private final Disk disk;

    /** The first ones are reused, and the last one shrinks. */
    private final Deque<Path> files = new ArrayDeque<>();

    private int kept = 1;
    private int filesMax = FILES_MAX;
    private boolean isClosed;
    private boolean isWanted = true;

    SpareSegments(Disk disk) {
        this.disk = disk;
    }

    /** A name that no reader takes for a segment, and that a start deletes. */
    static Path nameFor(Path segment) {
        return segment.resolveSibling("recycled-" + segment.getFileName() + ".tmp");
    }

    /**
     * Gives up all but one of the files that the log has not needed since the last purge.
     *
     * @param freeSegments how many segments still fit on the disk. If they are few, the space
     *     matters more than a pause, and files are deleted at once
     */
    void beginPurge(long freeSegments) throws IOException {
        synchronized (this) {
            kept = 1;
            if (freeSegments >= FILES_MAX) {
                filesMax = FILES_MAX;
            } else {
                filesMax = freeSegments >= FEW_FILES_MAX ? FEW_FILES_MAX : 1;
            }
        }
        deleteExcess();
    }

    /** Sets whether the log can use any file. Small segments are cheaper to make anew. */
    synchronized void setWanted(boolean wanted) {
        isWanted = wanted;
    }

    synchronized boolean hasRoom() {
        return !isClosed && files.size() < filesMax;
    }

    /**
     * Takes over a file, unless there are too many.
     *
     * @param file must durably have its {@linkplain #nameFor new name}. Otherwise, a crash could
     *     bring back a segment that is partly overwritten or too short
     */
    synchronized boolean offer(Path file) {
        if (!hasRoom()) {
            return false;
        }
        files.addFirst(file);
        kept = Math.min(kept + 1, KEPT_MAX);
        return true;
    }

    /** Gives this name to a file of any length. Returns false if there is none. */
    boolean takeAs(Path name) throws IOException {
        for (Path file = poll(); file != null; file = poll()) {
            try {
                disk.rename(file, name);
                return true;
            } catch (PosixException e) {
                requireMissing(e);
            }
        }
        return false;
    }

    private synchronized @Nullable Path poll() {
        return files.pollFirst();
    }

    synchronized boolean hasSurplus() {
        return files.size() > (isWanted ? kept : 0);
    }

    /** Frees a piece of a file that is not needed. Returns false if there is none. */
    boolean shrink() throws IOException {
        Path file;
        synchronized (this) {
            if (!hasSurplus()) {
                return false;
            }
            file = files.removeLast(); // so that it cannot become a segment meanwhile
        }
        if (!(shorten(file) && putBack(file))) {
            delete(file);
        }
        return true;
    }

    private boolean shorten(Path path) throws IOException {
        try (DiskFile file = disk.open(path, 0, OpenFlag.WRITE)) {
            long rest = file.size() - STEP_BYTES;
            if (rest > 0) {
                file.ftruncate(rest);
            }
            return rest > 0;
        } catch (PosixException _) {
            return false; // Deleting needs no descriptor and no space, and reports a broken disk.
        }
    }

    private synchronized boolean putBack(Path file) {
        return hasRoom() && files.offerLast(file);
    }

    /** Deletes all files, and accepts no more. */
    void close() throws IOException {
        synchronized (this) {
            isClosed = true;
        }
        deleteExcess();
    }

    private void deleteExcess() throws IOException {
        for (Path file = pollExcess(); file != null; file = pollExcess()) {
            delete(file);
        }
    }

    private synchronized @Nullable Path pollExcess() {
        return isClosed || files.size() > filesMax ? files.pollLast() : null;
    }

    private void delete(Path file) throws IOException {
        try {
            disk.unlink(file);
        } catch (PosixException e) {
            requireMissing(e);
        }
    }

    private static void requireMissing(PosixException failure) throws PosixException {
        if (failure.errno() != Errno.ENOENT) {
            throw failure;
        }
    }
}
