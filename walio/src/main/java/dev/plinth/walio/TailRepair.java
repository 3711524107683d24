package dev.plinth.walio;

import dev.plinth.walio.frame.Crc32cChain;
import dev.plinth.walio.frame.Frame;
import dev.plinth.walio.frame.MalformedMessageException;
import dev.plinth.walio.frame.ProtoFields;
import dev.plinth.walio.io.AllocateMode;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.io.PosixException;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Repairs the end of the write-ahead log after a crash, so that new records can follow the last
 * good one. It copies the remains of an unfinished batch to a backup file, overwrites them with
 * zeros, and restores the file's full size.
 *
 * <p>A disk writes a sector completely or not at all. So an unfinished batch can leave zeros in
 * place of a length word only if the whole rest of that sector is zero. If other bytes follow, and
 * records after them, the log was damaged in the middle. We refuse such a log; etcd silently drops
 * the records.
 *
 * <p>A torn record, which a crash has left incomplete, has only its own data behind its length
 * word. If the range that it claims contains other records, the length word was damaged, and we
 * refuse the log too.
 *
 * <p>Only one thread may use a repair, and the caller must hold the file's lock.
 */
final class TailRepair {
    private static final System.Logger LOG = System.getLogger("dev.plinth.walio");
    private static final ValueLayout.OfLong WORD =
            ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
    private static final int PIECE_BYTES = 1 << 20;

    private final Disk disk;
    private final DiskFile file;
    private final long end;
    private final long size;

    /**
     * Creates a repair of one file.
     *
     * @param end offset right after its last good record
     */
    TailRepair(Disk disk, DiskFile file, long end) throws IOException {
        this.disk = disk;
        this.file = file;
        this.end = end;
        this.size = file.size();
    }

    /**
     * Returns the offset right after the last non-zero byte of the file, but at least {@link #end}.
     * {@code piece} serves as the read buffer.
     */
    private long endOfGarbage(MemorySegment piece) throws IOException {
        long garbageEnd = end;
        for (long at = end; at < size; at += PIECE_BYTES) {
            long read = file.pread(piece.asSlice(0, Math.min(PIECE_BYTES, size - at)), at);
            if (!RecordScanner.isZero(piece, 0, read)) {
                long i = read;
                while (piece.get(ValueLayout.JAVA_BYTE, i - 1) == 0) {
                    i--;
                }
                garbageEnd = at + i;
            }
        }
        return garbageEnd;
    }

    /** Rejects a log in which records continue after its apparent end. Changes nothing. */
    void requireNoRecordsBehindEnd() throws IOException {
        long border = Math.min(size, (end / Frame.SECTOR_BYTES + 1) * Frame.SECTOR_BYTES);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment sector = arena.allocate(Frame.SECTOR_BYTES);
            long read = file.pread(sector.asSlice(0, border - end), end);
            if (RecordScanner.isZero(sector, 0, read)) {
                return;
            }
            long garbageEnd = endOfGarbage(arena.allocate(PIECE_BYTES));
            long found = findChainedRecords(arena, garbageEnd);
            if (found >= 0) {
                throw WalException.at(
                        WalException.Kind.DATA_BEHIND_END,
                        file.path(),
                        end,
                        "the length word is zero, but a record follows at " + found);
            }
        }
    }

    /**
     * Rejects a log whose last record looks torn, but spans other records. Changes nothing.
     *
     * @throws WalException with kind DATA_BEHIND_END
     */
    void requireNoRecordsInsideTornRecord() throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment word = arena.allocate(Frame.WORD_BYTES);
            if (file.pread(word, end) < Frame.WORD_BYTES) {
                return;
            }
            long recordBytes = Frame.recordBytes(word.get(WORD, 0));
            long rest = size - end - Frame.WORD_BYTES;
            long claimedEnd =
                    recordBytes > rest
                            ? size
                            : end + Frame.WORD_BYTES + recordBytes + Frame.padding(recordBytes);
            long found = findSuccessor(arena, claimedEnd);
            if (found >= 0) {
                throw WalException.at(
                        WalException.Kind.DATA_BEHIND_END,
                        file.path(),
                        end,
                        "the length word is damaged, because a record follows at " + found);
            }
        }
    }

    /**
     * Finds two adjacent records where the second one's crc continues the first one's; a single one
     * could be a coincidence. Returns the offset of the first, or -1 if there are none.
     */
    private long findChainedRecords(Arena arena, long garbageEnd) throws IOException {
        // One word more, because garbageEnd excludes the zeros that pad the last record.
        MemorySegment rest = arena.allocate(garbageEnd - end + Frame.WORD_BYTES);
        long length = file.pread(rest, end);
        Crc32cChain chain = new Crc32cChain();
        ProtoFields fields = new ProtoFields();
        for (long at = Frame.WORD_BYTES; at + Frame.WORD_BYTES < length; at += Frame.WORD_BYTES) {
            Candidate first = candidate(rest, at, length, fields);
            if (first == null) {
                continue;
            }
            Candidate second = candidate(rest, first.next, length, fields);
            if (second != null) {
                chain.seed(first.crc);
                int crc =
                        chain.update(
                                rest.asByteBuffer(), (int) second.dataOffset, second.dataLength);
                if (crc == second.crc) {
                    return end + at;
                }
            }
        }
        return -1;
    }

    /**
     * Finds a record before offset {@code to} whose crc continues that of the seemingly torn
     * record. The crc distinguishes a real successor from log records that a client has stored
     * inside a value. Returns its offset, or -1 if there is none.
     */
    private long findSuccessor(Arena arena, long to) throws IOException {
        MemorySegment rest = arena.allocate(to - end);
        long length = file.pread(rest, end);
        ProtoFields fields = new ProtoFields();
        fields.reset(rest, Frame.WORD_BYTES, length - Frame.WORD_BYTES);
        int crc;
        try {
            // The crc comes before the data, whose length is not reliable.
            while (fields.next() && fields.number() < 2) {
                // Skips field 1, the record's type. Field 2 is the crc.
            }
            crc = (int) fields.varint();
        } catch (MalformedMessageException e) {
            return -1;
        }
        Crc32cChain chain = new Crc32cChain();
        for (long at = 2L * Frame.WORD_BYTES; at < length; at += Frame.WORD_BYTES) {
            Candidate next = candidate(rest, at, length, fields);
            if (next != null) {
                chain.seed(crc);
                if (chain.update(rest.asByteBuffer(), (int) next.dataOffset, next.dataLength)
                        == next.crc) {
                    return end + at;
                }
            }
        }
        return -1;
    }

    /**
     * Bytes that have the form of a record.
     *
     * @param next the offset at which the following record would begin
     */
    private record Candidate(int crc, long dataOffset, int dataLength, long next) {}

    /**
     * Parses the bytes at an offset as a record, without checking its crc. Returns null if they do
     * not form a record.
     */
    private static @Nullable Candidate candidate(
            MemorySegment bytes, long at, long length, ProtoFields fields) {
        if (at + Frame.WORD_BYTES > length) {
            return null;
        }
        long word = bytes.get(WORD, at);
        long recordBytes = Frame.recordBytes(word);
        if (word == 0
                || recordBytes > length - at - Frame.WORD_BYTES
                || Frame.padBytes(word) != Frame.padding(recordBytes)) {
            return null;
        }
        long type = 0;
        int crc = 0;
        long dataOffset = -1;
        long dataLength = 0;
        fields.reset(bytes, at + Frame.WORD_BYTES, recordBytes);
        try {
            while (fields.next()) {
                // A walpb.Record has the fields type 1, crc 2 and data 3.
                switch (fields.number()) {
                    case 1 -> type = fields.varint();
                    case 2 -> crc = (int) fields.varint();
                    case 3 -> {
                        dataOffset = fields.bytesOffset();
                        dataLength = fields.bytesLength();
                    }
                    default -> {}
                }
            }
        } catch (MalformedMessageException e) {
            return null;
        }
        boolean isRecord =
                type >= Frame.TYPE_METADATA && type <= Frame.TYPE_SNAPSHOT && dataOffset >= 0;
        long next = at + Frame.WORD_BYTES + recordBytes + Frame.padding(recordBytes);
        return isRecord ? new Candidate(crc, dataOffset, (int) dataLength, next) : null;
    }

    /**
     * If anything follows the end, copies the file to {@code NAME.broken}, if there is space, and
     * overwrites the remains with zeros. Then restores the file's full size. Durable on return.
     *
     * @param isTorn whether reading ended at an incomplete record
     * @param fullSize size of a segment in bytes
     */
    void clearSpaceBehindEnd(boolean isTorn, long fullSize) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment piece =
                    arena.allocate(Math.min(PIECE_BYTES, size), /* byteAlignment= */ 4096);
            long garbageEnd = endOfGarbage(piece);
            if (isTorn) {
                LOG.log(System.Logger.Level.INFO, "repairing: path={0}", file.path());
            }
            if (garbageEnd > end) {
                LOG.log(
                        System.Logger.Level.WARNING,
                        "cleared the remains of an unfinished write after the end of the log:"
                                + " path={0}, offset={1}, length={2}",
                        file.path(),
                        Long.toString(end),
                        Long.toString(garbageEnd - end));
                keepCopy(piece);
                overwriteWithZeros(piece, garbageEnd);
            }
            long wholeSize = Math.max(fullSize, garbageEnd);
            if (size < wholeSize) {
                extend(wholeSize);
            }
            if (isTorn || garbageEnd > end || size < wholeSize) {
                file.fdatasync();
            }
            if (isTorn) {
                LOG.log(
                        System.Logger.Level.INFO,
                        "repaired: path={0}, error=unexpected EOF",
                        file.path());
            }
        }
    }

    /**
     * Copies the file to {@code NAME.broken}. The copy only helps to analyse the damage, so a full
     * disk must not prevent the start.
     */
    private void keepCopy(MemorySegment piece) throws IOException {
        Path target = file.path().resolveSibling(file.path().getFileName() + ".broken");
        try {
            // Somebody may have linked or opened the copy of an earlier repair.
            removeIfPresent(target);
            copyTo(target, piece, size);
        } catch (PosixException e) {
            if (e.errno() != Errno.ENOSPC && e.errno() != Errno.EDQUOT) {
                throw e;
            }
            removeIfPresent(target);
            LOG.log(
                    System.Logger.Level.WARNING,
                    "no space to keep a copy of the damaged segment; continuing without it:"
                            + " path={0}, error={1}",
                    target,
                    e.getMessage());
        }
    }

    private void removeIfPresent(Path path) throws IOException {
        if (disk.exists(path)) {
            disk.unlink(path);
        }
    }

    private void copyTo(Path target, MemorySegment piece, long length) throws IOException {
        try (DiskFile copy =
                disk.open(
                        target,
                        Disk.OWNER_FILE,
                        OpenFlag.WRITE,
                        OpenFlag.CREATE,
                        OpenFlag.TRUNCATE)) {
            for (long at = 0; at < length; at += PIECE_BYTES) {
                long read = file.pread(piece.asSlice(0, Math.min(PIECE_BYTES, length - at)), at);
                if (!RecordScanner.isZero(piece, 0, read)) {
                    copy.pwrite(piece.asSlice(0, read), at);
                }
            }
            copy.ftruncate(length);
            copy.fsync();
        }
    }

    private void overwriteWithZeros(MemorySegment piece, long to) throws IOException {
        piece.fill((byte) 0);
        for (long at = end; at < to; at += PIECE_BYTES) {
            file.pwrite(piece.asSlice(0, Math.min(PIECE_BYTES, to - at)), at);
        }
    }

    private void extend(long wholeSize) throws IOException {
        try {
            file.fallocate(AllocateMode.EXTEND, 0, wholeSize);
        } catch (PosixException e) {
            if (e.errno() != Errno.EOPNOTSUPP) {
                throw e;
            }
            file.ftruncate(wholeSize);
        }
    }
}
