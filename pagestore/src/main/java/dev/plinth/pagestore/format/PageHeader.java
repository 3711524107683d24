package dev.plinth.pagestore.format;

import dev.plinth.walio.io.Check;
import java.lang.foreign.MemorySegment;
import java.util.Locale;

/**
 * The layout of a page header in bbolt's format. A run is a page with the overflow pages that
 * continue it. Only the first page of a run has a header; the following pages contain raw data, and
 * free pages keep their old content. The parameter {@code page} is the page's byte offset in the
 * segment.
 *
 * <pre>
 *   0               8       10      12              16
 *  +---------------+-------+-------+---------------+----
 *  | id            | flags | count | overflow      | elements ...
 *  +---------------+-------+-------+---------------+----
 * </pre>
 *
 * <ul>
 *   <li>id: the page's own number; 0 in a bucket that is stored inside its parent's page
 *   <li>flags: exactly one of {@link #BRANCH}, {@link #LEAF}, {@link #META}, {@link #FREELIST}
 *   <li>count: number of elements, unsigned
 *   <li>overflow: number of following pages that belong to this one, unsigned
 * </ul>
 */
public final class PageHeader {
    public static final int SIZE = 16;

    public static final int BRANCH = 0x01;
    public static final int LEAF = 0x02;
    public static final int META = 0x04;
    public static final int FREELIST = 0x10;

    /**
     * A page has fewer elements than this. In a free list, this value means that the real count
     * follows the header.
     */
    public static final int COUNT_MAX = 0xFFFF;

    private static final int ID_OFFSET = 0;
    private static final int FLAGS_OFFSET = 8;
    private static final int COUNT_OFFSET = 10;
    private static final int OVERFLOW_OFFSET = 12;

    private PageHeader() {}

    public static long id(MemorySegment segment, long page) {
        return segment.get(Bytes.LONG, page + ID_OFFSET);
    }

    public static int flags(MemorySegment segment, long page) {
        return segment.get(Bytes.SHORT, page + FLAGS_OFFSET) & 0xFFFF;
    }

    public static int count(MemorySegment segment, long page) {
        return segment.get(Bytes.SHORT, page + COUNT_OFFSET) & 0xFFFF;
    }

    public static long overflow(MemorySegment segment, long page) {
        return segment.get(Bytes.INT, page + OVERFLOW_OFFSET) & 0xFFFF_FFFFL;
    }

    public static boolean isLeaf(MemorySegment segment, long page) {
        return flags(segment, page) == LEAF;
    }

    public static void write(
            MemorySegment segment, long page, long id, int flags, int count, long overflow) {
        Check.that(count >= 0 && count <= COUNT_MAX, "page %d has %d elements", id, count);
        Check.that(
                overflow >= 0 && overflow <= 0xFFFF_FFFFL,
                "page %d has %d overflow pages",
                id,
                overflow);
        segment.set(Bytes.LONG, page + ID_OFFSET, id);
        segment.set(Bytes.SHORT, page + FLAGS_OFFSET, (short) flags);
        segment.set(Bytes.SHORT, page + COUNT_OFFSET, (short) count);
        segment.set(Bytes.INT, page + OVERFLOW_OFFSET, (int) overflow);
    }

    public static void setId(MemorySegment segment, long page, long id) {
        segment.set(Bytes.LONG, page + ID_OFFSET, id);
    }

    public static void setCount(MemorySegment segment, long page, int count) {
        segment.set(Bytes.SHORT, page + COUNT_OFFSET, (short) count);
    }

    public static void setOverflow(MemorySegment segment, long page, long overflow) {
        segment.set(Bytes.INT, page + OVERFLOW_OFFSET, (int) overflow);
    }

    /** The tools' name for a page with these flags. */
    public static String typeName(int flags) {
        return switch (flags) {
            case BRANCH -> "branch";
            case LEAF -> "leaf";
            case META -> "meta";
            case FREELIST -> "freelist";
            default -> String.format(Locale.ROOT, "unknown<%02x>", flags);
        };
    }
}
