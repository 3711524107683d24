package dev.plinth.keyspaces.replica;

import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;

/**
 * A disk that writes whole snapshots slowly enough not to delay other keyspaces. A sync of their
 * logs has to wait for all data that was sent to the device before. So each file is synced after
 * every piece, and its writer then pauses for as long as that piece has taken. One thread at a time
 * may write to a file.
 */
public final class ThrottledDisk extends ForwardingDisk {
    static final int PIECE_BYTES = 512 << 10;

    /**
     * A pause ends at the latest this long after its piece began. So pauses never make writing
     * slower than 32 MiB/s, the rate at which members get a snapshot.
     */
    static final long PIECE_NANOS_MAX = TimeUnit.SECONDS.toNanos(1) / 64;

    private final Clock clock;
    private final LongConsumer pause;

    /**
     * Wraps a disk.
     *
     * @param pause waits for the given number of nanoseconds, or until an interrupt
     */
    public ThrottledDisk(Disk disk, Clock clock, LongConsumer pause) {
        super(disk);
        this.clock = clock;
        this.pause = pause;
    }

    @Override
    public DiskFile open(Path path, int mode, OpenFlag... flags) throws IOException {
        return new ThrottledFile(super.open(path, mode, flags));
    }

    private final class ThrottledFile extends ForwardingFile {
        private long unsyncedBytes;
        private long pieceStartNanos = clock.monotonicNanos();

        ThrottledFile(DiskFile file) {
            super(file);
        }

        @Override
        public void pwrite(MemorySegment source, long position) throws IOException {
            for (long done = 0; done < source.byteSize(); ) {
                long length = Math.min(PIECE_BYTES - unsyncedBytes, source.byteSize() - done);
                super.pwrite(source.asSlice(done, length), position + done);
                done += length;
                unsyncedBytes += length;
                if (unsyncedBytes == PIECE_BYTES) {
                    syncAndPause();
                }
            }
        }

        @Override
        public void pwritev(List<MemorySegment> sources, long position) throws IOException {
            long next = position;
            for (MemorySegment source : sources) {
                pwrite(source, next);
                next += source.byteSize();
            }
        }

        private void syncAndPause() throws IOException {
            fdatasync();
            unsyncedBytes = 0;
            long tookNanos = clock.monotonicNanos() - pieceStartNanos;
            if (tookNanos < PIECE_NANOS_MAX) {
                pause.accept(Math.min(tookNanos, PIECE_NANOS_MAX - tookNanos));
            }
            if (Thread.currentThread().isInterrupted()) {
                throw new InterruptedIOException("the member stops");
            }
            pieceStartNanos = clock.monotonicNanos();
        }
    }
}
