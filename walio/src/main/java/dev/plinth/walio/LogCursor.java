package dev.plinth.walio;

import dev.plinth.walio.frame.Frame;
import dev.plinth.walio.frame.MalformedMessageException;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Reads old raft entries from the files of a write-ahead log that is in use, for a follower that is
 * far behind. Between two calls, the cursor holds no file and no lock, so the log may delete a
 * segment at any time. Only one thread at a time may use a cursor.
 *
 * <p>The segments also contain entries that a later leader has overwritten. So the caller must say
 * which term each entry has.
 */
public final class LogCursor {
    private final Disk disk;
    private final LogDirectory directory;
    private long nextIndex;

    // Where the next read continues: the segment (null before the first read), the offset in it,
    // and the running crc at that offset.
    private @Nullable SegmentName segment;
    private long offset;
    private int crc;

    /** Creates a cursor whose first read begins with the entry at {@code index}. */
    public LogCursor(Disk disk, Path directory, long index) {
        this.disk = disk;
        this.directory = new LogDirectory(disk, directory);
        this.nextIndex = index;
    }

    /**
     * Reads the next entries, until their size is at least {@code targetBytes} or they reach {@code
     * lastIndex}.
     *
     * @param lastIndex the last entry to read, which must be durable
     * @param termOf gives the term of the entry at an index. Records with another term are skipped
     * @throws IOException if the entries are gone or damaged
     */
    public List<LogEntry> read(long lastIndex, long targetBytes, LongUnaryOperator termOf)
            throws IOException {
        List<LogEntry> entries = new ArrayList<>();
        long bytes = 0;
        SegmentName current =
                segment != null ? segment : directory.segmentsFrom(nextIndex).getFirst();
        while (nextIndex <= lastIndex && bytes < targetBytes) {
            Path path = directory.resolve(current);
            try (DiskFile file = disk.open(path, /* mode= */ 0, OpenFlag.READ);
                    RecordScanner scanner = new RecordScanner(List.of(file))) {
                scanner.resume(offset, crc);
                while (nextIndex <= lastIndex && bytes < targetBytes && scanner.next()) {
                    // Entries before nextIndex are decoded without their bytes, and skipped below.
                    LogEntry entry =
                            scanner.type() == Frame.TYPE_ENTRY
                                    ? RecordCodec.decodeEntry(
                                            scanner.data(), /* snapshotIndex= */ nextIndex - 1)
                                    : null;
                    if (entry != null
                            && entry.index() == nextIndex
                            && entry.term() == termOf.applyAsLong(nextIndex)) {
                        entries.add(entry);
                        bytes += entry.bytes().length;
                        nextIndex++;
                    }
                }
                offset = scanner.nextOffset();
                crc = scanner.chainValue();
                // Drop the segment from the page cache: the database needs that memory more, and
                // direct writes are slower where pages are cached.
                file.dropCache(0, file.size());
            } catch (MalformedMessageException e) {
                throw WalException.in(WalException.Kind.MALFORMED, path, path + ": " + e.reason());
            }
            if (nextIndex <= lastIndex && bytes < targetBytes) {
                current = segmentAfter(current);
                offset = 0;
            }
        }
        segment = current;
        return entries;
    }

    private SegmentName segmentAfter(SegmentName name) throws IOException {
        for (SegmentName other : directory.segments()) {
            if (other.sequence() == name.sequence() + 1) {
                return other;
            }
        }
        throw WalException.in(
                WalException.Kind.FILE_NOT_FOUND,
                directory.path(),
                "entry " + nextIndex + " is not in " + directory.path());
    }
}
