package dev.plinth.nativebench.measure;

import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.DiskFile;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import org.HdrHistogram.Histogram;

/**
 * Writes to a file, and records the latency of each write. A {@link WritePath} says how to write
 * and sync. Reading the clock adds about 50 ns to each latency.
 */
final class TimedWriter {
    private final Clock clock;
    private final WritePath writePath;
    private final DiskFile file;
    private final WriteCursor cursor;

    TimedWriter(Clock clock, WritePath writePath, DiskFile file, WriteCursor cursor) {
        this.clock = clock;
        this.writePath = writePath;
        this.file = file;
        this.cursor = cursor;
    }

    /**
     * Writes {@code bytes} repeatedly, until the deadline or until the cursor has no position left.
     * If the file has room, it writes at least once. Returns the clock's time after the last write.
     */
    long writeUntil(MemorySegment bytes, long deadlineNanos, Histogram latency) throws IOException {
        int size = (int) bytes.byteSize();
        long end = clock.monotonicNanos();
        do {
            long position = cursor.reserve(size);
            if (position < 0) {
                return end;
            }
            long start = clock.monotonicNanos();
            write(bytes, position);
            end = clock.monotonicNanos();
            latency.recordValue(clampLatency(end - start));
        } while (end < deadlineNanos);
        return end;
    }

    /** Limits a latency to the range of the histograms. */
    static long clampLatency(long nanos) {
        return Math.max(1, Math.min(nanos, Cell.LATENCY_NANOS_MAX));
    }

    void write(MemorySegment bytes, long position) throws IOException {
        switch (writePath) {
            case DIRECT_DSYNC, BUFFERED_DSYNC ->
                    file.pwriteDsync(bytes, /* offsetInSource= */ 0, bytes.byteSize(), position);
            case DIRECT_FDATASYNC, BUFFERED_FDATASYNC, FALLOCATE, APPEND -> {
                file.pwrite(bytes, position);
                file.fdatasync();
            }
            case NO_SYNC -> file.pwrite(bytes, position);
            case NATIVE_LOOP ->
                    throw new IllegalStateException("the native loop does not write from Java");
        }
    }
}
