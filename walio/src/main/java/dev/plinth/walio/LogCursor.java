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
 * segment at any time. One thread at a time.
 *
 * <p>The segments also contain entries that a later leader has overwritten. So the caller must say
 * which term each entry has.
 */
public final class LogCursor {
    private final Disk disk;
    private final LogDirectory directory;
    private long next;

    // Where to continue; the segment is null before the first call.
    private @Nullable SegmentName segment;
    private long offset;
    private int crc;

    /** Creates a cursor at an entry. */
    public LogCursor(Disk disk, Path directory, long index) {
        this.disk = disk;
        this.directory = new LogDirectory(disk, directory);
        this.next = index;
    }

    /**
     * Reads the next entries, until their size is at least {@code bytesMin} or they reach {@code
     * lastIndex}.
     *
     * @param lastIndex the last entry to read, which must be durable
     * @param termOf gives the term of the entry at an index. Records with another term are skipped
     * @throws IOException if the entries are gone or damaged
     */
    public List<LogEntry> read(long lastIndex, long bytesMin, LongUnaryOperator termOf)
            throws IOException {
        List<LogEntry> entries = new ArrayList<>();
        long bytes = 0;
        SegmentName current = segment != null ? segment : directory.segmentsFrom(next).getFirst();
        while (next <= lastIndex && bytes < bytesMin) {
            Path path = directory.resolve(current);
            try (DiskFile file = disk.open(path, 0, OpenFlag.READ);
                    RecordScanner scanner = new RecordScanner(List.of(file))) {
                scanner.resume(offset, crc);
                while (next <= lastIndex && bytes < bytesMin && scanner.next()) {
                    LogEntry entry =
                            scanner.type() == Frame.TYPE_ENTRY
                                    ? RecordCodec.entry(scanner.data(), next - 1)
                                    : null;
                    if (entry != null
                            && entry.index() == next
                            && entry.term() == termOf.applyAsLong(next)) {
                        entries.add(entry);
                        bytes += entry.bytes().length;
                        next++;
                    }
                }
                offset = scanner.nextOffset();
                crc = scanner.chainValue();
                // The database needs the cache more, and direct writes are slower where pages are
                // cached.
                file.dropCache(0, file.size());
            } catch (MalformedMessageException e) {
                throw WalException.in(WalException.Kind.MALFORMED, path, path + ": " + e.reason());
            }
            if (next <= lastIndex && bytes < bytesMin) {
                current = after(current);
                offset = 0;
            }
        }
        segment = current;
        return entries;
    }

    private SegmentName after(SegmentName name) throws IOException {
        for (SegmentName other : directory.segments()) {
            if (other.sequence() == name.sequence() + 1) {
                return other;
            }
        }
        throw WalException.in(
                WalException.Kind.FILE_NOT_FOUND,
                directory.path(),
                "entry " + next + " is not in " + directory.path());
    }
}
