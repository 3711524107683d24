package dev.plinth.pagestore;

import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import dev.plinth.pagestore.tree.BucketPath;
import dev.plinth.pagestore.tree.BucketTree;
import java.lang.foreign.MemorySegment;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * Computes the {@link BucketStats} of a bucket by walking its committed pages. Like bbolt, it takes
 * the end of a page's last element as the number of used bytes, which assumes that the elements are
 * packed. In a damaged file, a page can have several parents. The walk tolerates that, but throws
 * once it has visited several times as many pages as the file has.
 */
final class BucketStatsCollector {
    private static final long VISITS_PER_PAGE_MAX = 4;
    private static final long VISITS_MIN = 1024;
    private static final byte[] NO_NAME = {};

    private final Pages pages;
    private final MemorySegment mappedFile;

    /** The buckets that are not measured yet. They nest too deep for the thread's stack. */
    private final Deque<Nested> waiting = new ArrayDeque<>();

    /** How many more pages the walk may visit. */
    private long visitsLeft;

    private long branchPages;
    private long branchOverflowPages;
    private long branchUsedBytes;
    private long leafPages;
    private long leafOverflowPages;
    private long leafUsedBytes;
    private long inlineUsedBytes;
    private long keys;
    private int depth;
    private long buckets;
    private long inlineBuckets;

    /** The levels of the current bucket's tree. */
    private int levels;

    /** A bucket, with the levels of all trees that enclose it. */
    private record Nested(BucketTree tree, BucketPath path, int levelsAbove) {}

    private BucketStatsCollector(Pages pages) {
        this.pages = pages;
        this.mappedFile = pages.map();
        this.visitsLeft = VISITS_MIN + VISITS_PER_PAGE_MAX * pages.readableEnd();
    }

    static BucketStats of(Pages pages, BucketTree tree) {
        return new BucketStatsCollector(pages).collect(tree);
    }

    private BucketStats collect(BucketTree top) {
        waiting.push(new Nested(top, BucketPath.TOP, /* levelsAbove= */ 0));
        while (!waiting.isEmpty()) {
            visitBucket(waiting.pop());
        }
        long pageSize = pages.pageSize();
        return new BucketStats(
                branchPages,
                branchOverflowPages,
                leafPages,
                leafOverflowPages,
                keys,
                depth,
                (branchPages + branchOverflowPages) * pageSize,
                branchUsedBytes,
                (leafPages + leafOverflowPages) * pageSize,
                leafUsedBytes,
                buckets,
                inlineBuckets,
                inlineUsedBytes);
    }

    private void visitBucket(Nested bucket) {
        List<BucketTree> children = new ArrayList<>();
        buckets++;
        levels = 1;
        if (bucket.tree.isInline()) {
            inlineBuckets++;
            inlineUsedBytes += countLeaf(bucket.tree.committedRootOffset());
        } else {
            visitPage(bucket.tree.rootPage(), /* level= */ 0, children);
        }
        depth = Math.max(depth, bucket.levelsAbove + levels);
        for (BucketTree child : children.reversed()) {
            BucketPath path = bucket.path.child(NO_NAME, child.rootPage(), pages);
            waiting.push(new Nested(child, path, bucket.levelsAbove + levels));
        }
    }

    /**
     * Adds a page and the rest of its tree below it to the counts.
     *
     * @param level how far the page is below the root of its bucket
     * @param children receives the nested buckets
     */
    private void visitPage(long page, int level, List<BucketTree> children) {
        if (level > Pages.DEPTH_MAX) {
            throw pages.corrupted(page, "tree too deep: a cycle of pages");
        }
        if (visitsLeft-- == 0) {
            throw pages.corrupted(page, "the tree leads to more pages than the file has");
        }
        levels = Math.max(levels, level + 1);
        int flags = PageHeader.flags(mappedFile, pages.validateRunHeader(page));
        if (flags == PageHeader.META || flags == PageHeader.FREELIST) {
            // The consistency check reports this damage. There are no keys to measure here.
            return;
        }
        long offset = pages.locate(page);
        if (flags == PageHeader.LEAF) {
            visitLeaf(offset, children);
        } else {
            visitBranch(offset, level, children);
        }
    }

    private void visitBranch(long offset, int level, List<BucketTree> children) {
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
                    children);
        }
    }

    /** Counts the keys of a leaf, and returns its used bytes. */
    private long countLeaf(long offset) {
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
        return used;
    }

    private void visitLeaf(long offset, List<BucketTree> children) {
        int count = PageHeader.count(mappedFile, offset);
        leafPages++;
        leafUsedBytes += countLeaf(offset);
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
                children.add(child);
            }
        }
    }
}
