package dev.plinth.pagestore.file;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.SideFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/**
 * The two marks in a meta page. A mark is a hash that identifies the records in a {@link
 * dev.plinth.walio.io.SideFile} beside the database, and so proves that they belong to the commit
 * that wrote this meta page.
 *
 * <p>The marks follow bbolt's fields in the meta page. bbolt ignores these bytes and writes zeros
 * there, so its first commit makes the side files void. Each mark is stored XORed with the checksum
 * of bbolt's fields, so a tool that only edits those fields makes them void too.
 *
 * @param checksumsMark the mark of the side file with the pages' checksums
 * @param callerMark the mark that the application has set for a side file of its own
 */
public record MetaMarks(long checksumsMark, long callerMark) {
    public static final MetaMarks NONE = new MetaMarks(SideFile.NO_MARK, SideFile.NO_MARK);

    private static final int BYTES = 2 * Long.BYTES;

    static MetaMarks read(DiskFile file, long position) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment page = arena.allocate(Meta.SIZE + BYTES, Long.BYTES);
            file.pread(page, position);
            return new MetaMarks(
                    xorWithChecksum(page.get(Bytes.LONG, Meta.SIZE), page),
                    xorWithChecksum(page.get(Bytes.LONG, Meta.SIZE + Long.BYTES), page));
        }
    }

    /** Adds the marks to a page that already has bbolt's fields. */
    public void write(MemorySegment page) {
        page.set(Bytes.LONG, Meta.SIZE, xorWithChecksum(checksumsMark, page));
        page.set(Bytes.LONG, Meta.SIZE + Long.BYTES, xorWithChecksum(callerMark, page));
    }

    /** XORs a mark with the meta page's checksum. The same call encodes and decodes. */
    private static long xorWithChecksum(long mark, MemorySegment page) {
        return mark == SideFile.NO_MARK ? mark : mark ^ Meta.checksum(page, 0);
    }

    /** Removes the marks from the valid meta pages of a file whose pages are about to be edited. */
    public static void erase(DiskFile file) throws IOException {
        long pageSize;
        try {
            pageSize = MetaPages.findPageSize(file, file.path(), Options.defaults().pageSize());
        } catch (DatabaseException.Invalid _) {
            return; // no meta page is valid
        }
        MetaPages metas = MetaPages.read(file, pageSize);
        try (Arena arena = Arena.ofConfined()) {
            for (int i = 0; i < 2; i++) {
                if (metas.validity().get(i) == Meta.Validity.OK
                        && !read(file, i * pageSize).equals(NONE)) {
                    // Newly allocated memory is zeroed.
                    file.pwrite(arena.allocate(BYTES), i * pageSize + Meta.SIZE);
                }
            }
        }
    }
}
