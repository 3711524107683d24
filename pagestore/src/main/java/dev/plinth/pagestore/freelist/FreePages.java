package dev.plinth.pagestore.freelist;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.BucketHeader;
import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.FreelistPage;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.format.PageHeader;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;

/**
 * Finds the free pages of one committed state of the database. Either the file has a stored list,
 * or a walk over all trees finds the pages that nothing points to. The walk needs one bit per page
 * of the file. Pages 0 and 1 are the meta pages, and are never free.
 */
public final class FreePages {
    private final Pages pages;
    private final MemorySegment mappedFile;
    private final long[] reachedBitmap;
    private long reachedCount;

    /** The pages to visit, the next one last. Buckets nest too deep for the thread's stack. */
    private final LongList waiting = new LongList();

    private FreePages(Pages pages) {
        this.pages = pages;
        this.mappedFile = pages.map();
        this.reachedBitmap = new long[Math.toIntExact((pages.readableEnd() >>> 6) + 1)];
    }

    /** The free pages' ids in ascending order. */
    public static long[] of(Meta meta, Pages pages) {
        return meta.isFreelistPersisted()
                ? readValidatedList(meta, pages)
                : findUnreachable(meta, pages);
    }

    /**
     * Returns the free pages in ascending order, and skips duplicates and impossible ids instead of
     * throwing. This is for reading damaged files.
     */
    public static long[] ignoringInvalidIds(Meta meta, Pages pages) {
        return Arrays.stream(forCheck(meta, pages))
                .filter(page -> page >= 2 && page < meta.highWaterMark())
                .distinct()
                .toArray();
    }

    /**
     * Returns the free pages in ascending order, for the consistency check. A stored list keeps all
     * its errors, including duplicates.
     */
    public static long[] forCheck(Meta meta, Pages pages) {
        if (!meta.isFreelistPersisted()) {
            return findUnreachable(meta, pages);
        }
        long[] ids = readStoredList(meta, pages);
        Arrays.sort(ids);
        return ids;
    }

    /**
     * The list exactly as stored in the file.
     *
     * @throws DatabaseException.Corrupted if the page is not a free list, or claims more ids than
     *     it has room for
     */
    public static long[] readStoredList(Meta meta, Pages pages) {
        long page = meta.freelist();
        long offset = pages.validateRunHeader(page);
        MemorySegment mappedFile = pages.map();
        int flags = PageHeader.flags(mappedFile, offset);
        if (flags != PageHeader.FREELIST) {
            throw pages.corrupted(
                    page,
                    "invalid freelist page: "
                            + page
                            + ", page type is "
                            + PageHeader.typeName(flags));
        }
        long count = FreelistPage.count(mappedFile, offset);
        long room = pages.runLength(offset) * pages.pageSize();
        if (count < 0 || count > room / Long.BYTES || FreelistPage.sizeOf(count) > room) {
            throw pages.corrupted(
                    page, "freelist claims " + Long.toUnsignedString(count) + " pages");
        }
        long[] ids = new long[(int) count];
        MemorySegment.copy(
                mappedFile, Bytes.LONG, FreelistPage.ids(mappedFile, offset), ids, 0, ids.length);
        return ids;
    }

    private static long[] readValidatedList(Meta meta, Pages pages) {
        long[] ids = readStoredList(meta, pages);
        Arrays.sort(ids);
        for (int i = 0; i < ids.length; i++) {
            if (ids[i] < 2 || ids[i] >= meta.highWaterMark()) {
                throw pages.corrupted(
                        meta.freelist(),
                        "free page " + Long.toUnsignedString(ids[i]) + " is out of range");
            }
            if (i > 0 && ids[i] == ids[i - 1]) {
                throw pages.corrupted(meta.freelist(), "page " + ids[i] + ": already freed");
            }
        }
        return ids;
    }

    private static long[] findUnreachable(Meta meta, Pages pages) {
        if (pages.readableEnd() != meta.highWaterMark()) {
            throw pages.corrupted(pages.readableEnd(), "page beyond the end of the file");
        }
        FreePages walk = new FreePages(pages);
        walk.markTrees(meta.root());
        long freeCount = meta.highWaterMark() - 2 - walk.reachedCount;
        long[] free = new long[Math.toIntExact(freeCount)];
        int at = 0;
        for (long page = 2; page < meta.highWaterMark(); page++) {
            if (!walk.isReached(page)) {
                free[at++] = page;
            }
        }
        return free;
    }

    private boolean isReached(long page) {
        return (reachedBitmap[(int) (page >>> 6)] & 1L << page) != 0;
    }

    /** A cycle ends the walk like any other second reference to a page. */
    private void markTrees(long root) {
        waiting.add(root);
        while (waiting.size() > 0) {
            long page = waiting.get(waiting.size() - 1);
            waiting.truncate(waiting.size() - 1);
            markPage(page);
        }
    }

    private void markPage(long page) {
        long offset = pages.locate(page);
        mark(page, pages.runLength(offset));
        int count = PageHeader.count(mappedFile, offset);
        if (PageHeader.isLeaf(mappedFile, offset)) {
            for (int i = count - 1; i >= 0; i--) {
                long element = LeafPage.element(offset, i);
                if (LeafPage.isBucket(mappedFile, element)) {
                    addNestedBucket(page, element);
                }
            }
        } else {
            for (int i = count - 1; i >= 0; i--) {
                waiting.add(BranchPage.child(mappedFile, BranchPage.element(offset, i)));
            }
        }
    }

    private void addNestedBucket(long page, long element) {
        if (LeafPage.valueSize(mappedFile, element) < BucketHeader.SIZE) {
            throw pages.corrupted(page, "bucket value is shorter than its header");
        }
        long root = BucketHeader.root(mappedFile, LeafPage.valueOffset(mappedFile, element));
        if (root != 0) { // otherwise, the bucket is stored in this page
            waiting.add(root);
        }
    }

    private void mark(long first, long runLength) {
        for (long page = first; page < first + runLength; page++) {
            if (page < 2 || isReached(page)) {
                throw pages.corrupted(page, "page " + page + ": multiple references");
            }
            reachedBitmap[(int) (page >>> 6)] |= 1L << page;
        }
        reachedCount += runLength;
    }
}
