package dev.plinth.pagestore.file;

import static java.util.Objects.requireNonNull;

import dev.plinth.pagestore.format.Bytes;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.DurableWrite;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.io.SideFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Extra data after the last page of a database copy that is sent to another machine. It carries the
 * {@linkplain SideFile side files}, which are stored next to the database: one with the page
 * checksums, and one with records of the application (the <em>caller</em>). So the receiver need
 * not read all pages to rebuild them. bbolt treats these bytes as unused space. Only one thread at
 * a time may use this class.
 *
 * <pre>
 *   trailer:  a part for the checksums, then perhaps one for the caller's records
 *   part:     a page with { u64 mark, u64 length, u8 kind [16] }, then the file, padded to pages
 * </pre>
 *
 * <p>A <em>mark</em> is a hash that identifies the records of a side file, and the <em>kind</em> is
 * the part of its name that says what it contains. The trailer needs no checksum of its own: the
 * unpacked files only count if the hashes of their records match the marks in the meta page.
 */
public final class Trailer implements AutoCloseable {
    private static final int KIND_OFFSET = 2 * Long.BYTES;
    private static final int KIND_BYTES = 16;
    private static final int CHUNK_BYTES = 1 << 20;

    /** We only copy the records, so their format does not matter. */
    private static final int ANY_FORMAT = 0;

    private record Part(String kind, long mark, DiskFile file, long length) {}

    private final PageFile pageFile;
    private final List<Part> parts = new ArrayList<>();
    private final MetaMarks marks;

    /** Opens the side files that a state's marks identify. Leaves out what cannot be opened. */
    public Trailer(PageFile pageFile, MetaMarks wanted, String callerKind) {
        this.pageFile = pageFile;
        if (!tryAddPart(SavedSums.KIND, wanted.checksumsMark())) {
            marks = MetaMarks.NONE;
        } else {
            marks =
                    tryAddPart(callerKind, wanted.callerMark())
                            ? wanted
                            : new MetaMarks(wanted.checksumsMark(), SideFile.NO_MARK);
        }
    }

    private boolean tryAddPart(String kind, long mark) {
        if (mark == SideFile.NO_MARK || !isValidKind(kind)) {
            return false;
        }
        try {
            Path path = pageFile.sideFile(kind, ANY_FORMAT).pathOf(mark);
            long length = pageFile.disk().status(path).sizeBytes();
            // Open the file now, so that its records stay readable even if its writer starts a new
            // file.
            parts.add(
                    new Part(
                            kind,
                            mark,
                            pageFile.disk().open(path, /* mode= */ 0, OpenFlag.READ),
                            length));
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    /**
     * Whether a text is a valid kind of side file. It becomes part of a file name, so it must be a
     * short word of lower-case letters.
     */
    private static boolean isValidKind(String text) {
        return text.length() < KIND_BYTES && text.matches("[a-z]+");
    }

    /** The marks for the copy's meta pages. */
    public MetaMarks marks() {
        return marks;
    }

    public long sizeBytes() {
        return parts.stream().mapToLong(part -> partBytes(pageFile, part.length)).sum();
    }

    private static long partBytes(PageFile pageFile, long length) {
        return (1 + Math.ceilDiv(length, pageFile.pageSize())) * pageFile.pageSize();
    }

    /**
     * Fills the target with whole pages of the trailer, from a position on. Returns how many bytes.
     */
    public long read(MemorySegment target, long position) {
        long at = position;
        for (Part part : parts) {
            long bytes = partBytes(pageFile, part.length);
            if (at < bytes) {
                return read(part, target.asSlice(0, Math.min(target.byteSize(), bytes - at)), at);
            }
            at -= bytes;
        }
        return 0;
    }

    private long read(Part part, MemorySegment target, long at) {
        target.fill((byte) 0);
        if (at == 0) {
            target.set(Bytes.LONG, 0, part.mark);
            target.set(Bytes.LONG, Long.BYTES, part.length);
            target.setString(KIND_OFFSET, part.kind);
            return pageFile.pageSize();
        }
        try {
            part.file.pread(target, at - pageFile.pageSize());
        } catch (IOException _) {
            // The receiver will find these records damaged, and derive them from the pages.
        }
        return target.byteSize();
    }

    /** If there is a trailer for these marks at a position, durably moves it to the side files. */
    static void unpack(PageFile pageFile, long position, MetaMarks marks) throws IOException {
        long bytes = unpackPart(pageFile, position, marks.checksumsMark());
        if (bytes == 0) {
            return;
        }
        unpackPart(pageFile, position + bytes, marks.callerMark());
        pageFile.disk().syncDirectory(requireNonNull(pageFile.path().toAbsolutePath().getParent()));
        // Zero the trailer's first page, so that a start after a crash does not unpack it again. By
        // then, commits may have overwritten parts of it.
        try (Arena arena = Arena.ofConfined()) {
            DurableWrite.write(pageFile.file(), arena.allocate(pageFile.pageSize()), position);
        }
    }

    /**
     * Writes the part at a position to its side file, if it has this mark. Returns the size of the
     * part; 0 if there is no such part.
     */
    private static long unpackPart(PageFile pageFile, long position, long mark) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            // The additional byte stays zero, and so terminates the kind even if the file does not.
            MemorySegment head = arena.allocate(KIND_OFFSET + KIND_BYTES + 1, Long.BYTES);
            pageFile.file().pread(head.asSlice(0, KIND_OFFSET + KIND_BYTES), position);
            long start = position + pageFile.pageSize();
            long length = head.get(Bytes.LONG, Long.BYTES);
            String kind = head.getString(KIND_OFFSET);
            if (head.get(Bytes.LONG, 0) != mark
                    || !isValidKind(kind)
                    || length <= 0
                    || length > pageFile.fileBytes() - start) {
                return 0;
            }
            SideFile files = pageFile.sideFile(kind, ANY_FORMAT);
            // Remove existing side files instead of overwriting them. They belong to the database
            // that this one has replaced, which may still write to them.
            files.removeUnused();
            MemorySegment chunk = arena.allocate(Math.min(length, CHUNK_BYTES));
            try (DiskFile target =
                    pageFile.disk()
                            .open(
                                    files.pathOf(mark),
                                    Disk.OWNER_FILE,
                                    OpenFlag.WRITE,
                                    OpenFlag.CREATE)) {
                for (long done = 0; done < length; done += CHUNK_BYTES) {
                    MemorySegment piece = chunk.asSlice(0, Math.min(length - done, CHUNK_BYTES));
                    pageFile.file().pread(piece, start + done);
                    target.pwrite(piece, done);
                }
                target.fdatasync();
            }
            return partBytes(pageFile, length);
        }
    }

    @Override
    public void close() {
        for (Part part : parts) {
            try {
                part.file.close();
            } catch (IOException _) {
                // Nothing was written to it.
            }
        }
    }
}
