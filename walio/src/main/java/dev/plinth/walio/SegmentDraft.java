package dev.plinth.walio;

import dev.plinth.walio.io.AllocateMode;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.HugePages;
import dev.plinth.walio.io.PosixException;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;

/**
 * The next log segment while {@link SegmentAllocator} prepares it: a new file that is filled with
 * zeros from its start, piece by piece. Only one thread at a time may use it.
 */
final class SegmentDraft {
    /**
     * The size of a piece that the device zeroes itself. It can be large, because the device only
     * changes its tables.
     */
    private static final int DEVICE_PIECE_BYTES = 4 << 20;

    /**
     * The source of the zeros. It is never written, so the kernel maps its shared huge page of
     * zeros here, which costs the process no memory.
     */
    private static final MemorySegment ZEROS =
            HugePages.allocate(Arena.global(), HugePages.BYTES).asReadOnly();

    private final Path path;
    private final SegmentFile file;
    private final long bytes;
    private long zeroedTo;

    /** Reserves the segment's space in an open, empty file. */
    SegmentDraft(Path path, SegmentFile file, long bytes) throws IOException {
        this.path = path;
        this.file = file;
        this.bytes = bytes;
        reserve();
    }

    private void reserve() throws IOException {
        try {
            file.writer().fallocate(AllocateMode.EXTEND, 0, bytes);
        } catch (PosixException e) {
            if (e.errno() != Errno.EOPNOTSUPP) {
                throw e;
            }
            file.writer().ftruncate(bytes);
        }
    }

    /** Returns the file as it is now, even if it is unfinished and not durable. */
    SegmentAllocator.PreparedSegment asPrepared() {
        return new SegmentAllocator.PreparedSegment(path, file, bytes);
    }

    long bytes() {
        return bytes;
    }

    long zeroedTo() {
        return zeroedTo;
    }

    /**
     * Zeroes the next piece. If possible, the device zeroes it without a transfer of data.
     * Otherwise, this writes {@code pieceBytes} of zeros.
     *
     * @param wasZeroedByDevice the result of the previous call. If false, the device is asked again
     *     only at the start of the next file
     * @return whether the device has made the zeros itself
     */
    boolean zeroPiece(int pieceBytes, boolean wasZeroedByDevice) throws IOException {
        DiskFile writer = file.writer();
        long length = Math.min(DEVICE_PIECE_BYTES, bytes - zeroedTo);
        boolean isZeroedByDevice =
                (wasZeroedByDevice || zeroedTo == 0) && writer.writeZeroes(zeroedTo, length);
        if (!isZeroedByDevice) {
            length = Math.min(pieceBytes, bytes - zeroedTo);
            writer.pwrite(ZEROS.asSlice(0, length), zeroedTo);
            if (!file.writePath().isDirect()) {
                // Write the piece back now. Otherwise, the last sync would send the whole segment
                // to the device at once.
                writer.startWriteback(zeroedTo, length);
                writer.awaitWriteback(zeroedTo, length);
            }
        }
        zeroedTo += length;
        return isZeroedByDevice;
    }

    /** Makes the segment durable. Any part that is not zeroed yet remains reserved space. */
    SegmentAllocator.PreparedSegment finish() throws IOException {
        file.writer().fsync();
        return asPrepared();
    }
}
