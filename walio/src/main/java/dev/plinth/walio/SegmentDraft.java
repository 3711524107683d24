package dev.plinth.walio;

import dev.plinth.walio.io.AllocateMode;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.PosixException;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;

/**
 * An unfinished segment. Zeros fill it from the start. If it is a recycled file and gets no zeros,
 * it loses its old records from the end.
 *
 * <p>Every step is small, because a file system that discards freed blocks stops the disk meanwhile
 * (see {@link SpareSegments}). For one thread at a time.
 */
final class SegmentDraft {
    /** Some file systems discard a zeroed range, although the file keeps its blocks. */
    static final int DROPPED_PIECE_BYTES = 512 << 10;

    /** Only segments of at least this part of the largest size are made from purged ones. */
    static final int RECYCLED_PARTS = 4;

    /** A device that zeroes a range itself only changes its tables. */
    private static final int DEVICE_PIECE_BYTES = 4 << 20;

    private static final MemorySegment ZEROS =
            Arena.global().allocate(FillPace.LARGE_PIECE_BYTES, 4096);

    private final Path path;
    private final SegmentFile file;
    private final long bytes;
    private final boolean isRecycled;
    private long zeroedTo;

    /** Old records may remain between {@link #zeroedTo} and this offset. */
    private long recordsEnd;

    /** How much longer than the segment a recycled file still is. */
    private long excessBytes;

    /** Reserves the segment's space in an open file. */
    SegmentDraft(Path path, SegmentFile file, long bytes, boolean isRecycled) throws IOException {
        this.path = path;
        this.file = file;
        this.bytes = bytes;
        this.isRecycled = isRecycled;
        if (isRecycled) {
            recordsEnd = bytes;
            excessBytes = Math.max(0, file.writer().size() - bytes);
        } else {
            // A leftover file of a crashed process may still contain a segment's head.
            file.writer().ftruncate(0);
        }
        reserve();
    }

    private void reserve() throws IOException {
        try {
            file.writer().fallocate(AllocateMode.EXTEND, 0, bytes);
        } catch (PosixException e) {
            if (e.errno() != Errno.EOPNOTSUPP) {
                throw e;
            }
            file.writer().ftruncate(bytes + excessBytes);
        }
    }

    /** The file as it is now. */
    SegmentAllocator.Prepared asPrepared() {
        return new SegmentAllocator.Prepared(path, file, bytes);
    }

    long bytes() {
        return bytes;
    }

    long zeroedTo() {
        return zeroedTo;
    }

    /** How much of the segment may still have old records. */
    long recordBytes() {
        return Math.max(0, recordsEnd - zeroedTo);
    }

    /**
     * Zeroes the next piece.
     *
     * @param didDeviceZero the last result for this log. Each new file tries the device again
     * @return whether the device has made the zeros itself
     */
    boolean zeroPiece(int pieceBytes, boolean didDeviceZero) throws IOException {
        DiskFile writer = file.writer();
        long length = Math.min(DEVICE_PIECE_BYTES, bytes - zeroedTo);
        boolean isByDevice =
                (didDeviceZero || (!isRecycled && zeroedTo == 0)) && zeroOnDevice(length);
        if (!isByDevice) {
            length = Math.min(pieceBytes, bytes - zeroedTo);
            writer.pwrite(ZEROS.asSlice(0, length), zeroedTo);
            if (!file.path().isDirect()) {
                // Otherwise, the last sync would send the whole segment to the device at once.
                writer.startWriteback(zeroedTo, length);
                writer.awaitWriteback(zeroedTo, length);
            }
        }
        zeroedTo += length;
        cutExcess(length);
        return isByDevice;
    }

    private boolean zeroOnDevice(long length) throws IOException {
        if (isRecycled) {
            // Old records must not survive if a file system skips blocks that count as written.
            file.writer().fallocate(AllocateMode.ZERO_RANGE, zeroedTo, length);
        }
        return file.writer().writeZeroes(zeroedTo, length);
    }

    /**
     * Turns the last piece of the old records, if any, into reserved space, which reads as zeros.
     */
    void dropPiece() throws IOException {
        long length = Math.min(DROPPED_PIECE_BYTES, recordBytes());
        if (length == 0) {
            return;
        }
        try {
            file.writer().fallocate(AllocateMode.ZERO_RANGE, recordsEnd - length, length);
            recordsEnd -= length;
        } catch (PosixException e) {
            if (e.errno() != Errno.EOPNOTSUPP) {
                throw e;
            }
            file.writer().ftruncate(zeroedTo);
            recordsEnd = 0;
            excessBytes = 0;
            reserve();
        }
        cutExcess(length);
    }

    /** Keeps pace with the other work, so that little or nothing is left at the end. */
    private void cutExcess(long doneBytes) throws IOException {
        if (excessBytes > 0) {
            excessBytes = Math.max(0, excessBytes - (RECYCLED_PARTS - 1) * doneBytes);
            file.writer().ftruncate(bytes + excessBytes);
        }
    }

    /** Makes the segment durable. No old records may be left. */
    SegmentAllocator.Prepared finish() throws IOException {
        cutExcess(excessBytes);
        file.writer().fsync();
        return asPrepared();
    }
}
