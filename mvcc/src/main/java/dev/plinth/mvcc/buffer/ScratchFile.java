package dev.plinth.mvcc.buffer;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.Mapping;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A temporary file without a name. It holds the changes of transactions that are too large for the
 * heap ({@link SpilledSegment}), until a flush has moved them to the database. It is never synced,
 * because the write-ahead log already has these transactions.
 *
 * <p>The file is read through memory mappings. When the file outgrows the last mapping, a new one
 * is added that is at least twice as long, and the earlier ones stay valid. So a file of a terabyte
 * has about twenty mappings. The lock of {@link ScratchSpace} guards this class.
 */
final class ScratchFile {
    private final DiskFile file;
    private final List<Mapping> mappings = new ArrayList<>();
    private long sizeBytes;

    private ScratchFile(DiskFile file) {
        this.file = file;
    }

    static ScratchFile create(Disk disk, Path path) {
        ScratchFile created = null;
        try {
            created =
                    new ScratchFile(
                            disk.open(
                                    path,
                                    Disk.OWNER_FILE,
                                    OpenFlag.READ,
                                    OpenFlag.WRITE,
                                    OpenFlag.CREATE,
                                    OpenFlag.TRUNCATE));
            disk.unlink(path);
            return created;
        } catch (IOException e) {
            if (created != null) {
                created.close();
            }
            throw new DatabaseException.Failed(path, "create", e);
        }
    }

    Path path() {
        return file.path();
    }

    /**
     * Appends {@code bytes}, which must be in native memory. Returns the same bytes in a mapping of
     * the file, valid until {@link #close}.
     */
    MemorySegment append(MemorySegment bytes) {
        long start = sizeBytes;
        long end = start + bytes.byteSize();
        try {
            file.pwrite(bytes, start);
            if (mappings.isEmpty() || mappings.getLast().segment().byteSize() < end) {
                mappings.add(file.map(0, 2 * end, /* populate= */ false));
            }
        } catch (IOException e) {
            throw new DatabaseException.Failed(path(), "write", e);
        }
        sizeBytes = end;
        return mappings.getLast().segment().asSlice(start, end - start);
    }

    /** Closes the file descriptor. The content stays readable through the mappings. */
    void endWriting() {
        try {
            file.close();
        } catch (IOException _) {
            // If a write was lost, the flush finds out, because it verifies the checksum of each
            // segment.
        }
    }

    /** Gives the space back to the file system. */
    void close() {
        endWriting();
        mappings.forEach(Mapping::close);
        mappings.clear();
    }
}
