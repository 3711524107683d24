package dev.plinth.nativebench.measure;

import java.util.concurrent.atomic.AtomicLong;

/**
 * Chooses the file position of each write of the disk benchmark. Writes follow each other through
 * the file, and start again at the beginning of a zeroed file. The other files must be reset once
 * they are full. Thread-safe.
 */
final class WriteCursor {
    private final WritePath.Content content;
    private final long fileBytes;
    private final AtomicLong next = new AtomicLong();

    WriteCursor(WritePath.Content content, long fileBytes) {
        this.content = content;
        this.fileBytes = fileBytes;
    }

    /** Reserves the position of the next write. Returns -1 if the file has to be reset first. */
    long take(int sizeBytes) {
        while (true) {
            long position = next.get();
            boolean fits = position + sizeBytes <= fileBytes;
            if (!fits && !wraps()) {
                return -1;
            }
            long start = fits ? position : 0;
            if (next.compareAndSet(position, start + sizeBytes)) {
                return start;
            }
        }
    }

    /** Whether writes start again at the beginning of a full file, without a reset. */
    private boolean wraps() {
        return content == WritePath.Content.ZEROED_DIRECT
                || content == WritePath.Content.ZEROED_BUFFERED;
    }

    /** Whether the file has to be reset before the next write. */
    boolean isUsedUp(int sizeBytes) {
        return !wraps() && next.get() + sizeBytes > fileBytes;
    }

    /**
     * Starts again at the beginning. Also needed when the write size changes, because direct writes
     * must be aligned.
     */
    void restart() {
        next.set(0);
    }
}
