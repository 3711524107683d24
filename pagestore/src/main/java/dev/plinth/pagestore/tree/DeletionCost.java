package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.BucketHeader;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import java.lang.foreign.MemorySegment;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Estimates from a set of pages how many of them a deletion may have to copy. A deleted key leaves
 * its neighbours behind, and a cleared bucket its nested buckets. A <em>mixed</em> leaf has both
 * values and nested buckets. Owned by the writer.
 */
public final class DeletionCost {
    /** A node that fills less than a quarter of its page is merged. */
    private static final int PAGE_BYTES_PER_USED_BYTE_MAX = 4;

    private final int pageSize;
    private long longestRun;

    /** The most pages that a node takes without its largest element. */
    private long longestRest;

    private long mixedLeaves;
    private long leavesOfBuckets;
    private boolean hasSeenBuckets;

    /** The most that the copies of all mixed leaves take without their values. */
    private long mixedBytes;

    public DeletionCost(int pageSize) {
        this.pageSize = pageSize;
    }

    /** Reads all pages of a state. */
    public static DeletionCost of(Pages pages, long root) {
        DeletionCost cost = new DeletionCost(pages.pageSize());
        MemorySegment map = pages.map();
        Deque<Long> waiting = new ArrayDeque<>();
        waiting.push(root);
        // The limit ends the walk through a damaged file whose pages form a cycle.
        for (long left = pages.highWaterMark(); left > 0 && !waiting.isEmpty(); left--) {
            long offset = pages.locate(waiting.pop());
            cost.addRun(map, offset, pages.runLength(offset), /* hasNewBuckets= */ true);
            boolean isLeaf = PageHeader.isLeaf(map, offset);
            for (int i = 0; i < PageHeader.count(map, offset) && waiting.size() < left; i++) {
                long child =
                        isLeaf
                                ? nestedRoot(map, LeafPage.element(offset, i))
                                : BranchPage.child(map, BranchPage.element(offset, i));
                if (child != 0) {
                    waiting.push(child);
                }
            }
        }
        return cost;
    }

    /** The root page of an element's bucket; 0 for a value or an inline bucket. */
    private static long nestedRoot(MemorySegment map, long element) {
        return LeafPage.isBucket(map, element)
                        && LeafPage.valueSize(map, element) >= BucketHeader.SIZE
                ? BucketHeader.root(map, LeafPage.valueOffset(map, element))
                : 0;
    }

    /**
     * Adds a node that takes this many pages.
     *
     * @param hasNewBuckets whether it may have buckets that were in none of the removed nodes
     */
    public void addRun(MemorySegment bytes, long offset, long pages, boolean hasNewBuckets) {
        // A large value in a leaf of its own is never copied; see Rebalance.
        boolean isShared = PageHeader.count(bytes, offset) > 1;
        long run = isShared ? pages : Math.min(pages, PageNode.LARGE_PAGES);
        long rest =
                run > PageNode.LARGE_PAGES
                        ? Math.max(PageNode.LARGE_PAGES, run - pagesOfLargestElement(bytes, offset))
                        : run;
        longestRun = Math.max(longestRun, run);
        longestRest = Math.max(longestRest, rest);
        if (hasNewBuckets || hasSeenBuckets) {
            countBuckets(bytes, offset, pages, /* sign= */ 1);
        }
    }

    private long pagesOfLargestElement(MemorySegment bytes, long offset) {
        boolean isLeaf = PageHeader.isLeaf(bytes, offset);
        long largest = 0;
        for (int i = 0; i < PageHeader.count(bytes, offset); i++) {
            long element = LeafPage.element(offset, i);
            largest = Math.max(largest, Elements.dataBytes(isLeaf, bytes, element));
        }
        return largest / pageSize;
    }

    /** Removes a node. The longest run stays, because the second longest is not known. */
    public void removeRun(MemorySegment bytes, long offset, long pages) {
        countBuckets(bytes, offset, pages, /* sign= */ -1);
    }

    private void countBuckets(MemorySegment bytes, long offset, long pages, int sign) {
        if (!PageHeader.isLeaf(bytes, offset)) {
            return;
        }
        long runBytes = pages * pageSize;
        // The page may have been damaged since it was validated.
        int count = (int) Math.min(PageHeader.count(bytes, offset), runBytes / Elements.SIZE - 1);
        int buckets = 0;
        long bucketBytes = 0;
        for (int i = 0; i < count; i++) {
            long element = LeafPage.element(offset, i);
            if (LeafPage.isBucket(bytes, element)) {
                buckets++;
                bucketBytes += Elements.SIZE + Elements.dataBytes(/* leaf= */ true, bytes, element);
            }
        }
        hasSeenBuckets |= buckets > 0;
        if (buckets > 0 && buckets < count) {
            mixedLeaves += sign;
            mixedBytes += sign * Math.min(runBytes, PAGE_BYTES_PER_USED_BYTE_MAX * bucketBytes);
        } else if (buckets > 0) {
            leavesOfBuckets += sign;
        }
    }

    /** The cost after a commit that has added and removed the nodes in {@code change}. */
    public DeletionCost plus(DeletionCost change) {
        DeletionCost sum = new DeletionCost(pageSize);
        sum.longestRun = Math.max(longestRun, change.longestRun);
        sum.longestRest = Math.max(longestRest, change.longestRest);
        // A commit can remove nodes that were never added, because the file had them already.
        sum.mixedLeaves = Math.max(0, mixedLeaves + change.mixedLeaves);
        sum.leavesOfBuckets = Math.max(0, leavesOfBuckets + change.leavesOfBuckets);
        sum.mixedBytes = Math.max(0, mixedBytes + change.mixedBytes);
        return sum;
    }

    /** How many adjacent pages the copy of a leaf takes, with one that it is merged with. */
    public long pagesToDeleteAKey(boolean followsBbolt) {
        return withSibling(longestRun, followsBbolt);
    }

    /** The same, if the deleted key has the largest value of its leaf. */
    public long pagesToDeleteALargestValue(boolean followsBbolt) {
        return withSibling(longestRest, followsBbolt);
    }

    private static long withSibling(long pages, boolean followsBbolt) {
        return pages + (followsBbolt ? pages : Math.min(pages, PageNode.LARGE_PAGES));
    }

    /** How many pages the nested buckets take again if all values beside them are deleted. */
    public long pagesToClear() {
        // The rest of a mixed leaf may be merged with a leaf of buckets, which is then split.
        return mixedBytes / pageSize + 2 * Math.min(mixedLeaves, leavesOfBuckets);
    }
}
