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
final class BucketMeasure {
    private static final long VISITS_PER_PAGE_MAX = 4;
    private static final long VISITS_MIN = 1024;

    private final Pages pages;
    private final MemorySegment map;

    /** Whether the bucket is stored inside its parent's page. */
    private final boolean inline;

    /**
     * How many more pages the walk may visit. It is an array of one element, so that the measures
     * of all nested buckets share the count.
     */
    private final long[] visitsLeft;

    private long branchPages;
    private long branchOverflow;
    private long branchUsed;
    private long leafPages;
    private long leafOverflow;
    private long leafUsed;
    private long inlineUsed;
    private long keys;
    private int depth;
    private BucketStats nested = BucketStats.NONE;

    private BucketMeasure(Pages pages, boolean inline, long[] visitsLeft) {
        this.pages = pages;
        this.map = pages.map();
        this.inline = inline;
        this.visitsLeft = visitsLeft;
    }

    static BucketStats of(Pages pages, BucketTree tree) {
        long visits = VISITS_MIN + VISITS_PER_PAGE_MAX * pages.readableEnd();
        return of(pages, tree, /* nesting= */ 0, new long[] {visits});
    }

    private static BucketStats of(Pages pages, BucketTree tree, int nesting, long[] visitsLeft) {
        BucketMeasure measure = new BucketMeasure(pages, tree.isInline(), visitsLeft);
        if (tree.isInline()) {
            measure.visitLeaf(tree.committedRootOffset(), nesting);
            measure.depth = 1;
        } else {
            measure.visitPage(tree.rootPage(), /* level= */ 0, nesting);
        }
        long pageSize = pages.pageSize();
        BucketStats own =
                new BucketStats(
                        measure.branchPages,
                        measure.branchOverflow,
                        measure.leafPages,
                        measure.leafOverflow,
                        measure.keys,
                        measure.depth + measure.nested.depth(),
                        (measure.branchPages + measure.branchOverflow) * pageSize,
                        measure.branchUsed,
                        (measure.leafPages + measure.leafOverflow) * pageSize,
                        measure.leafUsed,
                        /* buckets= */ 1,
                        /* inlineBuckets= */ tree.isInline() ? 1 : 0,
                        measure.inlineUsed);
        return own.plus(measure.nested);
    }

    /**
     * Adds a page and everything below it to the counts.
     *
     * @param level how far the page is below the root of its bucket
     * @param nesting how far its bucket is nested in the one that is measured
     */
    private void visitPage(long page, int level, int nesting) {
        if (level > Pages.DEPTH_MAX || nesting > Pages.PATH_MAX) {
            throw pages.corrupted(page, "tree too deep: a cycle of pages");
        }
        if (visitsLeft[0]-- == 0) {
            throw pages.corrupted(page, "the tree leads to more pages than the file has");
        }
        depth = Math.max(depth, level + 1);
        int flags = PageHeader.flags(map, pages.validateRun(page));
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
        int count = PageHeader.count(map, offset);
        long last = BranchPage.element(offset, count - 1);
        branchPages++;
        branchOverflow += PageHeader.overflow(map, offset);
        branchUsed += BranchPage.keyOffset(map, last) + BranchPage.keySize(map, last) - offset;
        for (int i = 0; i < count; i++) {
            visitPage(BranchPage.child(map, BranchPage.element(offset, i)), level + 1, nesting);
        }
    }

    private void visitLeaf(long offset, int nesting) {
        int count = PageHeader.count(map, offset);
        keys += count;
        long used = PageHeader.SIZE;
        if (count > 0) {
            long last = LeafPage.element(offset, count - 1);
            used = LeafPage.valueOffset(map, last) + LeafPage.valueSize(map, last) - offset;
        }
        if (inline) {
            inlineUsed += used;
            return;
        }
        leafPages++;
        leafUsed += used;
        leafOverflow += PageHeader.overflow(map, offset);
        for (int i = 0; i < count; i++) {
            long element = LeafPage.element(offset, i);
            if (LeafPage.isBucket(map, element)) {
                BucketTree child =
                        BucketTree.ofValue(
                                pages,
                                /* space= */ null,
                                offset / pages.pageSize(),
                                LeafPage.valueOffset(map, element),
                                LeafPage.valueSize(map, element));
                nested = nested.plus(of(pages, child, nesting + 1, visitsLeft));
            }
        }
    }
}
