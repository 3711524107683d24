package dev.plinth.pagestore;

import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import dev.plinth.pagestore.tree.BucketTree;
import java.lang.foreign.MemorySegment;

/**
 * Computes the {@link BucketStats} of a bucket by walking its committed pages. Like bbolt, it takes
 * the end of a page's last element as the number of used bytes, which assumes that the elements are
 * packed. In a damaged file, a page can have several parents. The walk tolerates that, but throws
 * once it has visited several times as many pages as the file has.
 */
final class BucketStatsCollector {
    private static final long VISITS_PER_PAGE_MAX = 4;
    private static final long VISITS_MIN = 1024;

    private final Pages pages;
    private final MemorySegment mappedFile;

    /** Whether the bucket is stored inside its parent's page. */
    private final boolean inline;

    /**
     * How many more pages the walk may visit. It is an array of one element, so that the collectors
     * of all nested buckets share the count.
     */
    private final long[] visitsLeft;

    private long branchPages;
    private long branchOverflowPages;
    private long branchUsedBytes;
    private long leafPages;
    private long leafOverflowPages;
    private long leafUsedBytes;
    private long inlineUsedBytes;
    private long keys;
    private int depth;
    private BucketStats nestedStats = BucketStats.NONE;

    private BucketStatsCollector(Pages pages, boolean inline, long[] visitsLeft) {
        this.pages = pages;
        this.mappedFile = pages.map();
        this.inline = inline;
        this.visitsLeft = visitsLeft;
    }

    static BucketStats of(Pages pages, BucketTree tree) {
        long visits = VISITS_MIN + VISITS_PER_PAGE_MAX * pages.readableEnd();
        return of(pages, tree, /* nesting= */ 0, new long[] {visits});
    }

    private static BucketStats of(Pages pages, BucketTree tree, int nesting, long[] visitsLeft) {
        BucketStatsCollector collector =
                new BucketStatsCollector(pages, tree.isInline(), visitsLeft);
        if (tree.isInline()) {
            collector.visitLeaf(tree.committedRootOffset(), nesting);
            collector.depth = 1;
        } else {
            collector.visitPage(tree.rootPage(), /* level= */ 0, nesting);
        }
        long pageSize = pages.pageSize();
        BucketStats own =
                new BucketStats(
                        collector.branchPages,
                        collector.branchOverflowPages,
                        collector.leafPages,
                        collector.leafOverflowPages,
                        collector.keys,
                        collector.depth + collector.nestedStats.depth(),
                        (collector.branchPages + collector.branchOverflowPages) * pageSize,
                        collector.branchUsedBytes,
                        (collector.leafPages + collector.leafOverflowPages) * pageSize,
                        collector.leafUsedBytes,
                        /* buckets= */ 1,
                        /* inlineBuckets= */ tree.isInline() ? 1 : 0,
                        collector.inlineUsedBytes);
        return own.plus(collector.nestedStats);
    }

    /**
     * Adds a page and everything below it to the counts.
     *
     * @param level how far the page is below the root of its bucket
     * @param nesting how far its bucket is nested in the one that is measured
     */
    private void visitPage(long page, int level, int nesting) {
        if (level > Pages.DEPTH_MAX || nesting > Pages.NESTED_DEPTH_MAX) {
            throw pages.corrupted(page, "tree too deep: a cycle of pages");
        }
        if (visitsLeft[0]-- == 0) {
            throw pages.corrupted(page, "the tree leads to more pages than the file has");
        }
        depth = Math.max(depth, level + 1);
        int flags = PageHeader.flags(mappedFile, pages.validateRunHeader(page));
        if (flags == PageHeader.META || flags == PageHeader.FREELIST) {
            // The consistency check reports this damage. There are no keys to measure here.
            return;
        }
        long offset = pages.locate(page);
        if (flags == PageHeader.LEAF) {
            visitLeaf(offset, nesting);
        } else {
            visitBranch(offset, level, nesting);
        }
    }

    private void visitBranch(long offset, int level, int nesting) {
        int count = PageHeader.count(mappedFile, offset);
        long last = BranchPage.element(offset, count - 1);
        branchPages++;
        branchOverflowPages += PageHeader.overflow(mappedFile, offset);
        branchUsedBytes +=
                BranchPage.keyOffset(mappedFile, last)
                        + BranchPage.keySize(mappedFile, last)
                        - offset;
        for (int i = 0; i < count; i++) {
            visitPage(
                    BranchPage.child(mappedFile, BranchPage.element(offset, i)),
                    level + 1,
                    nesting);
        }
    }

    private void visitLeaf(long offset, int nesting) {
        int count = PageHeader.count(mappedFile, offset);
        keys += count;
        long used = PageHeader.SIZE;
        if (count > 0) {
            long last = LeafPage.element(offset, count - 1);
            used =
                    LeafPage.valueOffset(mappedFile, last)
                            + LeafPage.valueSize(mappedFile, last)
                            - offset;
        }
        if (inline) {
            inlineUsedBytes += used;
            return;
        }
        leafPages++;
        leafUsedBytes += used;
        leafOverflowPages += PageHeader.overflow(mappedFile, offset);
        for (int i = 0; i < count; i++) {
            long element = LeafPage.element(offset, i);
            if (LeafPage.isBucket(mappedFile, element)) {
                BucketTree child =
                        BucketTree.ofValue(
                                pages,
                                /* space= */ null,
                                offset / pages.pageSize(),
                                LeafPage.valueOffset(mappedFile, element),
                                LeafPage.valueSize(mappedFile, element));
                nestedStats = nestedStats.plus(of(pages, child, nesting + 1, visitsLeft));
            }
        }
    }
}
