package dev.plinth.nativebench.measure;

import static java.lang.foreign.ValueLayout.JAVA_LONG;

import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.PosixException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;

/**
 * The write method {@code native-loop} of the disk benchmark. It makes direct, durable writes from
 * machine code ({@link NativeLoop}), a few dozen at a time, to show their latency without Java.
 */
final class NativeWriter implements AutoCloseable {
    private static final int BATCH_MAX = 64;

    /**
     * Size of the first batch. We choose the size of the others by the latency of the last writes,
     * so that a batch ends within its <em>slice</em>, the period for which {@link #run} writes.
     */
    private static final int BATCH_FIRST = 4;

    private static final int SYS_PWRITEV2 = 328;
    private static final int RWF_DSYNC = 2;

    private final @Nullable Resources resources;
    private long position;

    /** Mean latency of the last batch; 0 before the first one. */
    private long lastMeanNanos;

    /**
     * What a writer needs while it is enabled.
     *
     * @param iovec address and length of the bytes to write, as the system call expects them
     */
    private record Resources(
            Path path,
            NativeLoop loop,
            NativeFile file,
            Arena arena,
            MemorySegment iovec,
            MemorySegment bytes,
            long fileBytes) {}

    /**
     * Creates a writer for a file.
     *
     * @param path null to disable the writer
     */
    NativeWriter(@Nullable Path path, MemorySegment bytes, long fileBytes) {
        if (path == null) {
            resources = null;
            return;
        }
        Arena arena = Arena.ofShared();
        resources =
                new Resources(
                        path,
                        new NativeLoop(BATCH_MAX),
                        new NativeFile(path, NativeFile.O_RDWR | NativeFile.O_DIRECT),
                        arena,
                        arena.allocate(2 * Long.BYTES, Long.BYTES),
                        bytes,
                        fileBytes);
    }

    /**
     * Writes for about {@code sliceNanos}, adds each write's time to {@code latency}, and returns
     * the total elapsed time.
     */
    long run(int sizeBytes, long sliceNanos, Clock clock, Histogram latency) throws PosixException {
        if (resources == null) {
            throw new IllegalStateException("no native loop");
        }
        resources.iovec.set(JAVA_LONG, 0, resources.bytes.address());
        resources.iovec.set(JAVA_LONG, 8, sizeBytes);
        long start = clock.monotonicNanos();
        long elapsedNanos = 0;
        while (elapsedNanos < sliceNanos) {
            int count = nextBatchSize(sliceNanos - elapsedNanos, resources.fileBytes / sizeBytes);
            if (position + (long) count * sizeBytes > resources.fileBytes) {
                position = 0;
            }
            NativeLoop.Call call =
                    new NativeLoop.Call(
                            SYS_PWRITEV2,
                            resources.file.descriptor(),
                            resources.iovec.address(),
                            1, // the number of vectors
                            position,
                            /* stride= */ sizeBytes,
                            0, // the high half of the position, unused on 64 bits
                            RWF_DSYNC);
            long sum = 0;
            for (long writeNanos : resources.loop.measureEachCall(call, count, resources.path)) {
                latency.recordValue(TimedWriter.clampLatency(writeNanos));
                sum += writeNanos;
            }
            lastMeanNanos = sum / count;
            position += (long) count * sizeBytes;
            elapsedNanos = clock.monotonicNanos() - start;
        }
        return elapsedNanos;
    }

    private int nextBatchSize(long leftNanos, long writesInFile) {
        long fitting = lastMeanNanos == 0 ? BATCH_FIRST : leftNanos / lastMeanNanos;
        return (int) Math.clamp(fitting, 1, Math.min(BATCH_MAX, writesInFile));
    }

    @Override
    public void close() {
        if (resources != null) {
            resources.file.close();
            resources.loop.close();
            resources.arena.close();
        }
    }
}
