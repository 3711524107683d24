package dev.plinth.nativebench.measure;

import java.util.concurrent.atomic.AtomicLong;

/**
 * Chooses the file position of each write of the disk benchmark. The writes are sequential. In a
 * file that was filled with zeros beforehand, they wrap around at the end. The caller must reset
 * any other kind of file once it is full. Thread-safe.
 */
final class WriteCursor {
    private final WritePath.FileKind fileKind;
    private final long fileBytes;
    private final AtomicLong next = new AtomicLong();

    WriteCursor(WritePath.FileKind fileKind, long fileBytes) {
        this.fileKind = fileKind;
        this.fileBytes = fileBytes;
    }

    /** Reserves the position of the next write. Returns -1 if the file has to be reset first. */
    long reserve(int sizeBytes) {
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
        return fileKind == WritePath.FileKind.ZEROED_DIRECT
                || fileKind == WritePath.FileKind.ZEROED_BUFFERED;
    }

    /** Whether the file has to be reset before the next write. */
    boolean needsReset(int sizeBytes) {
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
