package dev.plinth.jmh.walio;

import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * A thread that writes 16 scattered blocks of a file and syncs it every 5 ms, like a database. It
 * competes for the disk with the writes that {@link AppendComparison} measures.
 */
final class DatabaseImitator implements AutoCloseable {
    private static final int BLOCKS_PER_SYNC = 16;
    private static final long PAUSE_MILLIS = 5;

    private final CountDownLatch stop = new CountDownLatch(1);
    private final CompletableFuture<Void> writing;

    DatabaseImitator(Disk disk, Path path) {
        writing = CompletableFuture.runAsync(() -> run(disk, path), Thread.ofPlatform()::start);
    }

    private void run(Disk disk, Path path) {
        try (Arena arena = Arena.ofConfined();
                DiskFile file = WriteMethods.createPreallocated(disk, path)) {
            MemorySegment block = arena.allocate(WriteMethods.BLOCK_BYTES).fill((byte) 2);
            SplittableRandom random = new SplittableRandom(1);
            long blocksInFile = WriteMethods.FILE_BYTES / WriteMethods.BLOCK_BYTES;
            do {
                for (int i = 0; i < BLOCKS_PER_SYNC; i++) {
                    file.pwrite(block, random.nextLong(blocksInFile) * WriteMethods.BLOCK_BYTES);
                }
                file.fdatasync();
            } while (!stop.await(PAUSE_MILLIS, TimeUnit.MILLISECONDS));
        } catch (IOException | InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Stops the writes. Throws if they have failed, because the measurement is then wrong. */
    @Override
    public void close() {
        stop.countDown();
        writing.join();
    }
}
