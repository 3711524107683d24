package dev.plinth.walio;

import dev.plinth.walio.io.DiskFile;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Frees the space of deleted log segments in small steps, by truncating them. Freeing a whole file
 * at once would delay commits: a file system that discards freed blocks stops all writes for a
 * millisecond per megabyte.
 *
 * <p>The files have no names any more, and only our descriptors keep their blocks. So a crash
 * leaves nothing behind. A file shrinks only while ours is {@linkplain DiskFile#isLastReference the
 * last reference}. If somebody has linked or opened it, or if the kernel cannot tell, we just close
 * it.
 *
 * <p>Any thread may use this class.
 */
final class PurgedSegments {
    /**
     * How many files may wait; further ones are freed at once. Under heavy load, one purge deletes
     * dozens of files.
     */
    static final int FILES_MAX = 64;

    /**
     * The limit in place of {@link #FILES_MAX} while fewer than {@code FILES_MAX} segments fit on
     * the disk.
     */
    static final int LOW_SPACE_FILES_MAX = 8;

    /** The usual number of bytes that one {@link #shrink} frees. */
    static final long STEP_BYTES = 256 << 10;

    /** How long the caller should wait between two calls of {@link #shrink}. */
    static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /**
     * Freeing all waiting files takes about this many steps at most. A larger backlog gets larger
     * steps, so that it is gone before the server's next purge.
     */
    static final int STEPS_MAX = 1000;

    /** A deleted file, and its remaining size. */
    private record DeletedFile(DiskFile file, long bytes) {}

    private final long stepBytesMin;
    private final Deque<DeletedFile> queue = new ArrayDeque<>();
    private long stepBytes;
    private int filesMax = FILES_MAX;
    private boolean isClosed;

    PurgedSegments(long segmentBytes) {
        stepBytesMin = Math.min(STEP_BYTES, segmentBytes / 4);
    }

    /**
     * Sets how many files may wait, and frees those beyond that limit.
     *
     * @param freeSegments how many segments still fit on the disk. If they are fewer than {@link
     *     #LOW_SPACE_FILES_MAX}, the space matters more than the delay of commits, and all files
     *     are freed at once
     */
    void beginPurge(long freeSegments) {
        synchronized (this) {
            if (freeSegments >= FILES_MAX) {
                filesMax = FILES_MAX;
            } else {
                filesMax = freeSegments >= LOW_SPACE_FILES_MAX ? LOW_SPACE_FILES_MAX : 0;
            }
        }
        for (DeletedFile item = pollExcess(); item != null; item = pollExcess()) {
            closeAndFree(item.file);
        }
    }

    /**
     * Takes over the descriptor of a deleted file.
     *
     * @param file the deleted file. If it has records, its deletion must already be durable.
     *     Otherwise, a power loss could bring back a segment that is too short
     */
    void add(DiskFile file) {
        boolean isKept = false;
        try {
            isKept = file.isLastReference() && offer(new DeletedFile(file, file.size()));
        } catch (IOException _) {
            // Some file systems cannot tell who uses a file. It is then closed below.
        } finally {
            if (!isKept) {
                closeAndFree(file);
            }
        }
    }

    private synchronized boolean offer(DeletedFile item) {
        if (!queueHasRoom()) {
            return false;
        }
        queue.addLast(item);
        long backlogBytes = queue.stream().mapToLong(DeletedFile::bytes).sum();
        stepBytes = Math.max(stepBytesMin, backlogBytes / STEPS_MAX);
        return true;
    }

    private synchronized boolean queueHasRoom() {
        return !isClosed && queue.size() < filesMax;
    }

    synchronized boolean isEmpty() {
        return queue.isEmpty();
    }

    /** Frees a piece of the oldest file. Returns false if no file is waiting. */
    boolean shrink() {
        DeletedFile item;
        long remainingBytes;
        synchronized (this) {
            item = queue.pollFirst();
            if (item == null) {
                return false;
            }
            remainingBytes = item.bytes - stepBytes;
        }
        boolean isKept = false;
        try {
            // A deleted file can still be opened through /proc, so each step asks again.
            if (remainingBytes > 0 && item.file.isLastReference()) {
                item.file.ftruncate(remainingBytes);
                isKept = putBack(new DeletedFile(item.file, remainingBytes));
            }
        } catch (IOException _) {
            // The file is closed below, which works even on a full disk. If the disk is broken, the
            // next commit reports it.
        } finally {
            if (!isKept) {
                closeAndFree(item.file);
            }
        }
        return true;
    }

    private synchronized boolean putBack(DeletedFile item) {
        return queueHasRoom() && queue.offerFirst(item);
    }

    /** Frees all files at once. Returns false if there were none. */
    boolean freeAll() {
        boolean hasFreed = false;
        for (DeletedFile item = poll(); item != null; item = poll()) {
            closeAndFree(item.file);
            hasFreed = true;
        }
        return hasFreed;
    }

    /** Frees all files at once, and also those that come later. */
    void close() {
        synchronized (this) {
            isClosed = true;
        }
        freeAll();
    }

    private synchronized @Nullable DeletedFile poll() {
        return queue.pollFirst();
    }

    private synchronized @Nullable DeletedFile pollExcess() {
        return queue.size() > filesMax ? queue.pollFirst() : null;
    }

    private static void closeAndFree(DiskFile file) {
        try {
            file.close();
        } catch (IOException _) {
            // The descriptor is gone all the same, and nobody needs the content.
        }
    }
}
