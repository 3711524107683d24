package dev.plinth.walio.io;

import static java.util.Objects.requireNonNull;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.stream.LongStream;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * A file beside the database that caches records derived from the database, so that a start need
 * not derive them again. The saved key index and the page checksums are stored in this way. Only
 * one thread at a time may use it.
 *
 * <p>The database stores a <em>mark</em>, which is the running hash of the records up to some
 * point. Records are only used if they <em>lead to</em> that mark, which means that their hash
 * equals it. So a file counts as missing if it is stale, incomplete or from another database.
 * Whatever a crash has left after the marked records is ignored.
 *
 * <p>There are two files, {@code NAME.0} and {@code NAME.1}, and a mark's lowest bit says which one
 * it belongs to. A writer can start over in one of them while the database still refers to the
 * other.
 *
 * <pre>
 *   record:  u32 length, u32 CRC-32C, bytes
 * </pre>
 */
public final class SideFile implements AutoCloseable {
    /** The mark of a database without such records. */
    public static final long NO_MARK = 0;

    /** Maximum length of a record. */
    public static final int RECORD_BYTES_MAX = 8 << 20;

    private static final ValueLayout.OfLong HEADER =
            ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

    private final Disk disk;
    private final Path basePath;
    private final long formatVersion;
    private @Nullable DiskFile file;

    /** Which of the two files, 0 or 1, was opened last. */
    private int fileNumberInUse;

    /**
     * Which file the last mark belongs to. It starts as 1, so that the first {@link #startOver}
     * uses file 0.
     */
    private int markedFileNumber = 1;

    private long size;
    private long hash;

    /**
     * Creates the object, without opening a file.
     *
     * @param basePath the files' path without their number
     * @param formatVersion version of the records' content. Records of another version count as
     *     missing
     */
    public SideFile(Disk disk, Path basePath, int formatVersion) {
        this.disk = disk;
        this.basePath = basePath;
        this.formatVersion = formatVersion;
    }

    /**
     * Finds the records that lead to a mark. New records go after them.
     *
     * @return the position of each record
     * @throws IOException if there are no such records
     */
    public long[] open(long mark, boolean isWritable) throws IOException {
        switchToFile((int) (mark & 1));
        markedFileNumber = fileNumberInUse;
        file =
                isWritable
                        ? disk.open(path(), /* mode= */ 0, OpenFlag.READ, OpenFlag.WRITE)
                        : disk.open(path(), /* mode= */ 0, OpenFlag.READ);
        // If no record leads to the mark, readHeader throws at the end of the file.
        LongStream.Builder positions = LongStream.builder();
        do {
            positions.add(size);
            advance(readHeader(size));
        } while (mark() != mark);
        return positions.build().toArray();
    }

    /**
     * Reads the record at a position.
     *
     * @throws IOException if reading fails, or if the record is damaged
     */
    public byte[] read(long position) throws IOException {
        long header = readHeader(position);
        try (Arena arena = Arena.ofConfined()) {
            int length = (int) header;
            MemorySegment buffer = arena.allocate(length);
            requireNonNull(file).pread(buffer, position + Long.BYTES);
            byte[] record = buffer.toArray(ValueLayout.JAVA_BYTE);
            if (headerOf(record, record.length) != header) {
                throw new IOException(
                        path() + ": the record at offset " + position + " is damaged");
            }
            return record;
        }
    }

    private long readHeader(long position) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment buffer = arena.allocate(Long.BYTES);
            requireNonNull(file).pread(buffer, position);
            long header = buffer.get(HEADER, 0);
            if ((int) header <= 0 || (int) header > RECORD_BYTES_MAX) {
                throw new IOException(path() + ": does not belong to this state of the database");
            }
            return header;
        }
    }

    /**
     * The eight bytes before a record: its length in the low half, and its CRC-32C in the high
     * half.
     */
    private static long headerOf(byte[] record, int length) {
        CRC32C crc = new CRC32C();
        crc.update(record, 0, length);
        return crc.getValue() << 32 | length;
    }

    /** Begins an empty file. The records of the last mark stay readable. */
    public void startOver() throws IOException {
        switchToFile(1 - markedFileNumber);
        // Create a new file instead of truncating, because a database that has been replaced may
        // still write to the old one.
        remove(fileNumberInUse);
        file = disk.open(path(), Disk.OWNER_FILE, OpenFlag.READ, OpenFlag.WRITE, OpenFlag.CREATE);
        disk.syncDirectory(requireNonNull(basePath.toAbsolutePath().getParent()));
    }

    private void switchToFile(int newNumber) throws IOException {
        close();
        fileNumberInUse = newNumber;
        size = 0;
        hash = formatVersion;
    }

    /** Appends the first {@code length} bytes of an array as a record, and returns its position. */
    public long append(byte[] record, int length) throws IOException {
        if (length <= 0 || length > RECORD_BYTES_MAX) {
            throw new IllegalArgumentException("a record of " + length + " bytes");
        }
        long header = headerOf(record, length);
        long position = size;
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment buffer = arena.allocate((long) Long.BYTES + length);
            buffer.set(HEADER, 0, header);
            MemorySegment.copy(record, 0, buffer, ValueLayout.JAVA_BYTE, Long.BYTES, length);
            requireNonNull(file).pwrite(buffer, position);
            // A sync of many megabytes at once would delay the write-ahead log's commits.
            file.startWriteback(position, buffer.byteSize());
        }
        advance(header);
        return position;
    }

    /** Adds the record with this header to the size and to the hash. */
    private void advance(long header) {
        size += Long.BYTES + (int) header;
        hash = Long.rotateLeft((hash ^ header) * 0x9E3779B97F4A7C15L, 31);
    }

    /** Makes the records durable, and returns their mark. */
    public long seal() throws IOException {
        requireNonNull(file).fdatasync();
        markedFileNumber = fileNumberInUse;
        return mark();
    }

    /**
     * The mark of the records so far. Bit 0 is the file's number, and bit 1 is always set, so that
     * it never equals {@link #NO_MARK}.
     */
    private long mark() {
        return (hash & ~1L) | 2 | fileNumberInUse;
    }

    /** Whether records can be appended. */
    public boolean isOpen() {
        return file != null;
    }

    /** Size of all records in the open file. */
    public long sizeBytes() {
        return size;
    }

    /** The file that was opened last. */
    public Path path() {
        return path(fileNumberInUse);
    }

    /** The file with the records of a mark. */
    public Path pathOf(long mark) {
        return path((int) (mark & 1));
    }

    private Path path(int fileNumber) {
        return basePath.resolveSibling(basePath.getFileName() + "." + fileNumber);
    }

    /** Deletes the files that are not open. */
    public void removeUnused() throws IOException {
        remove(1 - fileNumberInUse);
        if (file == null) {
            remove(fileNumberInUse);
        }
    }

    private void remove(int fileNumber) throws IOException {
        if (disk.exists(path(fileNumber))) {
            disk.unlink(path(fileNumber));
        }
    }

    /**
     * Whether a write has failed for lack of space. That is not fatal, because a database can do
     * without these records.
     */
    public static boolean isOutOfSpace(IOException failure) {
        return failure instanceof PosixException e
                && (e.errno() == Errno.ENOSPC || e.errno() == Errno.EDQUOT);
    }

    /** Closes the open file. It can be opened again. */
    @Override
    public void close() throws IOException {
        DiskFile open = file;
        file = null;
        if (open != null) {
            open.close();
        }
    }
}
