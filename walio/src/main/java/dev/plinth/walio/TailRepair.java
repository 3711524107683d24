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
 * <p>Each record begins with a <em>length word</em>, and a length word of zero normally ends the
 * log. A disk writes a sector completely or not at all, so after a crash the rest of that word's
 * sector is zero too. If it is not, and records follow, the log was damaged in the middle. We
 * refuse such a log; etcd silently drops the records.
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
    private static final int BUFFER_BYTES = 1 << 20;

    private final Disk disk;
    private final DiskFile file;
    private final long endOffset;
    private final long fileBytes;

    /**
     * Creates a repair of one file.
     *
     * @param endOffset offset right after its last good record
     */
    TailRepair(Disk disk, DiskFile file, long endOffset) throws IOException {
        this.disk = disk;
        this.file = file;
        this.endOffset = endOffset;
        this.fileBytes = file.size();
    }

    /**
     * Returns the offset right after the last non-zero byte of the file, but at least {@link
     * #endOffset}.
     */
    private long endOfGarbage(MemorySegment buffer) throws IOException {
        long garbageEnd = endOffset;
        for (long at = endOffset; at < fileBytes; at += BUFFER_BYTES) {
            long read = file.pread(buffer.asSlice(0, Math.min(BUFFER_BYTES, fileBytes - at)), at);
            if (!RecordScanner.isZero(buffer, 0, read)) {
                long i = read;
                while (buffer.get(ValueLayout.JAVA_BYTE, i - 1) == 0) {
                    i--;
                }
                garbageEnd = at + i;
            }
        }
        return garbageEnd;
    }

    /** Rejects a log in which records continue after its apparent end. Changes nothing. */
    void requireNoRecordsAfterEnd() throws IOException {
        long sectorEnd =
                Math.min(fileBytes, (endOffset / Frame.SECTOR_BYTES + 1) * Frame.SECTOR_BYTES);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment sector = arena.allocate(Frame.SECTOR_BYTES);
            long read = file.pread(sector.asSlice(0, sectorEnd - endOffset), endOffset);
            if (RecordScanner.isZero(sector, 0, read)) {
                return;
            }
            long garbageEnd = endOfGarbage(arena.allocate(BUFFER_BYTES));
            long found = findChainedRecords(arena, garbageEnd);
            if (found >= 0) {
                throw WalException.at(
                        WalException.Kind.DATA_BEHIND_END,
                        file.path(),
                        endOffset,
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
            if (file.pread(word, endOffset) < Frame.WORD_BYTES) {
                return;
            }
            long recordBytes = Frame.recordBytes(word.get(WORD, 0));
            long rest = fileBytes - endOffset - Frame.WORD_BYTES;
            long claimedEnd =
                    recordBytes > rest
                            ? fileBytes
                            : endOffset
                                    + Frame.WORD_BYTES
                                    + recordBytes
                                    + Frame.paddingFor(recordBytes);
            long found = findSuccessor(arena, claimedEnd);
            if (found >= 0) {
                throw WalException.at(
                        WalException.Kind.DATA_BEHIND_END,
                        file.path(),
                        endOffset,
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
        MemorySegment rest = arena.allocate(garbageEnd - endOffset + Frame.WORD_BYTES);
        long length = file.pread(rest, endOffset);
        Crc32cChain chain = new Crc32cChain();
        ProtoFields fields = new ProtoFields();
        for (long at = Frame.WORD_BYTES; at + Frame.WORD_BYTES < length; at += Frame.WORD_BYTES) {
            Candidate first = parseCandidate(rest, at, length, fields);
            if (first == null) {
                continue;
            }
            Candidate second = parseCandidate(rest, first.nextOffset, length, fields);
            if (second != null) {
                chain.seed(first.crc);
                int crc =
                        chain.update(
                                rest.asByteBuffer(), (int) second.dataOffset, second.dataLength);
                if (crc == second.crc) {
                    return endOffset + at;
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
        MemorySegment rest = arena.allocate(to - endOffset);
        long length = file.pread(rest, endOffset);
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
            Candidate next = parseCandidate(rest, at, length, fields);
            if (next != null) {
                chain.seed(crc);
                if (chain.update(rest.asByteBuffer(), (int) next.dataOffset, next.dataLength)
                        == next.crc) {
                    return endOffset + at;
                }
            }
        }
        return -1;
    }

    /**
     * Bytes that have the form of a record.
     *
     * @param nextOffset the offset at which the following record would begin
     */
    private record Candidate(int crc, long dataOffset, int dataLength, long nextOffset) {}

    /**
     * Parses the bytes at an offset as a record, without checking its crc. Returns null if they do
     * not form a record.
     */
    private static @Nullable Candidate parseCandidate(
            MemorySegment bytes, long at, long length, ProtoFields fields) {
        if (at + Frame.WORD_BYTES > length) {
            return null;
        }
        long word = bytes.get(WORD, at);
        long recordBytes = Frame.recordBytes(word);
        if (word == 0
                || recordBytes > length - at - Frame.WORD_BYTES
                || Frame.declaredPadding(word) != Frame.paddingFor(recordBytes)) {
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
        long next = at + Frame.WORD_BYTES + recordBytes + Frame.paddingFor(recordBytes);
        return isRecord ? new Candidate(crc, dataOffset, (int) dataLength, next) : null;
    }

    /**
     * Overwrites anything after the log's end with zeros. Before it does so, it copies the file to
     * {@code NAME.broken}, unless the disk is full. Finally it restores the file's full size.
     * Durable on return.
     *
     * @param isTorn whether reading ended at an incomplete record
     * @param segmentBytes size of a segment in bytes
     */
    void clearSpaceAfterEnd(boolean isTorn, long segmentBytes) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment buffer =
                    arena.allocate(Math.min(BUFFER_BYTES, fileBytes), /* byteAlignment= */ 4096);
            long garbageEnd = endOfGarbage(buffer);
            if (isTorn) {
                LOG.log(System.Logger.Level.INFO, "repairing: path={0}", file.path());
            }
            if (garbageEnd > endOffset) {
                LOG.log(
                        System.Logger.Level.WARNING,
                        "cleared the remains of an unfinished write after the end of the log:"
                                + " path={0}, offset={1}, length={2}",
                        file.path(),
                        Long.toString(endOffset),
                        Long.toString(garbageEnd - endOffset));
                keepCopy(buffer);
                overwriteWithZeros(buffer, garbageEnd);
            }
            long targetBytes = Math.max(segmentBytes, garbageEnd);
            if (fileBytes < targetBytes) {
                extend(targetBytes);
            }
            if (isTorn || garbageEnd > endOffset || fileBytes < targetBytes) {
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
    private void keepCopy(MemorySegment buffer) throws IOException {
        Path target = file.path().resolveSibling(file.path().getFileName() + ".broken");
        try {
            // Unlink the copy of an earlier repair instead of overwriting it, because somebody may
            // have linked or opened it.
            removeIfPresent(target);
            copyTo(target, buffer, fileBytes);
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

    private void copyTo(Path target, MemorySegment buffer, long length) throws IOException {
        try (DiskFile copy =
                disk.open(
                        target,
                        Disk.OWNER_FILE,
                        OpenFlag.WRITE,
                        OpenFlag.CREATE,
                        OpenFlag.TRUNCATE)) {
            for (long at = 0; at < length; at += BUFFER_BYTES) {
                long read = file.pread(buffer.asSlice(0, Math.min(BUFFER_BYTES, length - at)), at);
                if (!RecordScanner.isZero(buffer, 0, read)) {
                    copy.pwrite(buffer.asSlice(0, read), at);
                }
            }
            copy.ftruncate(length);
            copy.fsync();
        }
    }

    private void overwriteWithZeros(MemorySegment buffer, long to) throws IOException {
        buffer.fill((byte) 0);
        for (long at = endOffset; at < to; at += BUFFER_BYTES) {
            file.pwrite(buffer.asSlice(0, Math.min(BUFFER_BYTES, to - at)), at);
        }
    }

    private void extend(long targetBytes) throws IOException {
        try {
            file.fallocate(AllocateMode.EXTEND, 0, targetBytes);
        } catch (PosixException e) {
            if (e.errno() != Errno.EOPNOTSUPP) {
                throw e;
            }
            file.ftruncate(targetBytes);
        }
    }
}
