package dev.plinth.pagestore.file;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.format.Meta.Validity;
import dev.plinth.walio.io.DiskFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The two meta pages at the start of a database file, each of which describes a committed state.
 * The one with the larger transaction id is active if it is valid, otherwise the other one. This
 * class also finds a file's page size, which is needed to locate the second meta page.
 *
 * @param fields the fields of each page, whether valid or not
 * @param validity the result of validating each page
 */
public record MetaPages(List<Meta> fields, List<Validity> validity) {
    private static final int PROBE_BYTES = 4096;

    /** The smallest page size, and so the first position where meta page 1 can be. */
    private static final long PAGE_BYTES_MIN = 1024;

    /** How many page sizes to try. Each is twice the one before. */
    private static final int PROBE_STEPS = 15;

    public static MetaPages read(DiskFile file, long pageSize) throws IOException {
        List<Meta> fields = new ArrayList<>();
        List<Validity> validity = new ArrayList<>();
        try (Arena arena = Arena.ofConfined()) {
            for (int i = 0; i < 2; i++) {
                MemorySegment page = arena.allocate(Meta.SIZE, Long.BYTES);
                file.pread(page, i * pageSize);
                fields.add(Meta.read(page, 0));
                validity.add(Meta.validate(page, 0));
            }
        }
        return new MetaPages(fields, validity);
    }

    /** Index of the active meta page; -1 if neither is valid. */
    public int activeIndex() {
        int newer = Long.compareUnsigned(fields.get(1).txid(), fields.get(0).txid()) > 0 ? 1 : 0;
        if (validity.get(newer) == Validity.OK) {
            return newer;
        }
        return validity.get(1 - newer) == Validity.OK ? 1 - newer : -1;
    }

    /** The active state. If there is none, throws the error of meta page 0. */
    public Meta active(Path path) {
        int index = activeIndex();
        if (index < 0) {
            throw toException(path, validity.get(0));
        }
        return fields.get(index);
    }

    private static DatabaseException toException(Path path, Validity validity) {
        return switch (validity) {
            case VERSION_MISMATCH -> new DatabaseException.VersionMismatch(path);
            case CHECKSUM -> new DatabaseException.ChecksumMismatch(path);
            // OK cannot occur, because the caller has found no valid page.
            case INVALID, OK -> new DatabaseException.Invalid(path, Validity.INVALID.text());
        };
    }

    /**
     * Determines the page size of a file. Takes it from meta page 0 if that is valid; otherwise
     * looks for a valid meta page 1 at each possible position. If there is none either, returns
     * {@code fallback}, and reading will then fail with the right error. Throws if the file is too
     * short to have a meta page.
     */
    public static int findPageSize(DiskFile file, Path path, int fallback) throws IOException {
        long fileBytes = file.size();
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment buffer = arena.allocate(PROBE_BYTES, Long.BYTES);
            boolean hasReadAnyPage = file.pread(buffer, 0) == PROBE_BYTES;
            if (hasReadAnyPage && Meta.validate(buffer, 0) == Validity.OK) {
                return checkedPageSize(path, Meta.read(buffer, 0).pageSize());
            }
            for (int i = 0; i < PROBE_STEPS; i++) {
                long position = PAGE_BYTES_MIN << i;
                if (position >= fileBytes - PAGE_BYTES_MIN) {
                    break;
                }
                buffer.fill((byte) 0);
                long read = file.pread(buffer, position);
                // As in bbolt, a short read counts only at the end of the file.
                if (read < PROBE_BYTES && position + read != fileBytes) {
                    continue;
                }
                hasReadAnyPage = true;
                if (Meta.validate(buffer, 0) == Validity.OK) {
                    return checkedPageSize(path, Meta.read(buffer, 0).pageSize());
                }
            }
            if (!hasReadAnyPage) {
                throw new DatabaseException.Invalid(path, Validity.INVALID.text());
            }
            return fallback;
        }
    }

    private static int checkedPageSize(Path path, int pageSize) {
        if (Integer.bitCount(pageSize) != 1 || pageSize < 1024 || pageSize > 1 << 24) {
            throw new DatabaseException.Invalid(
                    path,
                    "page size "
                            + Integer.toUnsignedString(pageSize)
                            + " is not a power of two from 1024 to 16777216");
        }
        return pageSize;
    }
}
