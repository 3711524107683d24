package dev.plinth.pagestore.format;

import java.lang.foreign.MemorySegment;

/**
 * The layout of a bucket's header in bbolt's format. It is the value that the parent bucket stores
 * under the bucket's name. The root pgid is the id of the bucket's root page.
 *
 * <pre>
 *   0               8               16
 *  +---------------+---------------+-----------------------------
 *  | root pgid     | sequence      | page image, when root is 0
 *  +---------------+---------------+-----------------------------
 * </pre>
 *
 * <p>If the root is 0, the bucket is inline: a complete leaf page with id 0 follows the header. The
 * parameter {@code header} is the header's byte offset in the segment.
 */
public final class BucketHeader {
    public static final int SIZE = 16;

    private BucketHeader() {}

    public static long root(MemorySegment segment, long header) {
        return segment.get(Bytes.LONG, header);
    }

    public static long sequence(MemorySegment segment, long header) {
        return segment.get(Bytes.LONG, header + 8);
    }

    public static void write(MemorySegment segment, long header, long root, long sequence) {
        segment.set(Bytes.LONG, header, root);
        segment.set(Bytes.LONG, header + 8, sequence);
    }
}
