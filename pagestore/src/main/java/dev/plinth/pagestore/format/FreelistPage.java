package dev.plinth.pagestore.format;

import java.lang.foreign.MemorySegment;

/**
 * The layout of the list of free pages in bbolt's format: a header, then ids of eight bytes each. A
 * count of 0xFFFF means that the real count did not fit: it is then in the first eight bytes after
 * the header, and the ids follow. Such a count is <em>escaped</em>. The parameter {@code page} is
 * the page's byte offset in the segment.
 */
public final class FreelistPage {
    private static final int ID_SIZE = 8;

    private FreelistPage() {}

    /** Whether the count in this page is escaped. */
    public static boolean hasEscape(MemorySegment segment, long page) {
        return PageHeader.count(segment, page) == PageHeader.COUNT_MAX;
    }

    /** Number of ids according to the page. */
    public static long count(MemorySegment segment, long page) {
        return hasEscape(segment, page)
                ? segment.get(Bytes.LONG, page + PageHeader.SIZE)
                : PageHeader.count(segment, page);
    }

    /** The offset of the first id. */
    public static long ids(MemorySegment segment, long page) {
        return page + PageHeader.SIZE + (hasEscape(segment, page) ? ID_SIZE : 0);
    }

    /** Whether a list of this many ids needs an escaped count. */
    public static boolean isEscaped(long count) {
        return count >= PageHeader.COUNT_MAX;
    }

    /** Offset of the first of {@code count} ids in the page. */
    public static int idsStart(long count) {
        return PageHeader.SIZE + (isEscaped(count) ? ID_SIZE : 0);
    }

    /** Size of {@code count} ids in bytes, including the header. */
    public static long sizeOf(long count) {
        return idsStart(count) + ID_SIZE * count;
    }

    /**
     * Number of pages that bbolt allocates for {@code count} ids. If they fit exactly, it wastes
     * one page.
     */
    public static long pagesFor(long count, int pageSize) {
        return sizeOf(count) / pageSize + 1;
    }

    /** Writes the header and the count. The caller must add the ids at {@link #idsStart}. */
    public static void writeHeader(
            MemorySegment segment, long page, long id, long overflow, long count) {
        boolean escape = isEscaped(count);
        PageHeader.write(
                segment,
                page,
                id,
                PageHeader.FREELIST,
                escape ? PageHeader.COUNT_MAX : (int) count,
                overflow);
        if (escape) {
            segment.set(Bytes.LONG, page + PageHeader.SIZE, count);
        }
    }
}
