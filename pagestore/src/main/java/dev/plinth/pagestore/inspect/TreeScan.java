package dev.plinth.pagestore.inspect;

import dev.plinth.pagestore.error.DatabaseException.Corrupted;
import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.BucketHeader;
import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import dev.plinth.pagestore.inspect.TreePages.TreePage;
import java.lang.foreign.MemorySegment;
import java.util.ArrayDeque;
import java.util.BitSet;
import java.util.Deque;

/**
 * Visits every page of all buckets' trees in a database file once, and continues after unreadable
 * pages. Needs one bit of memory per page of the file.
 */
final class TreeScan {
    private final Pages pages;
    private final MemorySegment map;
    private final TreePages visitor;
    private final BitSet seen = new BitSet();
    private int topLevelBuckets;

    /** The visits still to make. Buckets nest too deep for the thread's stack. */
    private final Deque<Runnable> waiting = new ArrayDeque<>();

    TreeScan(Pages pages, TreePages visitor) {
        this.pages = pages;
        this.map = pages.map();
        this.visitor = visitor;
    }

    void run(long root) {
        visitPage(root, TreePages.ROOT_BUCKET, /* level= */ 0);
        while (!waiting.isEmpty()) {
            waiting.pop().run();
        }
    }

    /**
     * Visits a page, and queues those below it. {@code bucket} is the index of its top-level
     * bucket.
     */
    private void visitPage(long page, int bucket, int level) {
        long offset;
        try {
            offset = pages.locate(page);
        } catch (Corrupted e) {
            visitor.unreadable(page);
            return;
        }
        // The set of seen pages takes only ints.
        if (page > Integer.MAX_VALUE) {
            visitor.unreadable(page);
            return;
        }
        if (seen.get((int) page)) {
            return; // In a damaged file, several pages can lead to the same one.
        }
        seen.set((int) page);
        if (PageHeader.isLeaf(map, offset)) {
            visitLeaf(page, offset, bucket, level);
        } else {
            visitBranch(page, offset, bucket, level);
        }
    }

    private void visitBranch(long page, long offset, int bucket, int level) {
        int count = PageHeader.count(map, offset);
        long last = BranchPage.element(offset, count - 1);
        long usedBytes = BranchPage.keyOffset(map, last) + BranchPage.keySize(map, last) - offset;
        long overflow = PageHeader.overflow(map, offset);
        visitor.page(
                new TreePage(
                        page,
                        bucket,
                        /* isBranch= */ true,
                        level,
                        count,
                        /* keys= */ 0,
                        overflow,
                        usedBytes));
        for (int i = count - 1; i >= 0; i--) {
            long child = BranchPage.child(map, BranchPage.element(offset, i));
            waiting.push(() -> visitPage(child, bucket, level + 1));
        }
    }

    private void visitLeaf(long page, long offset, int bucket, int level) {
        int count = PageHeader.count(map, offset);
        int buckets = 0;
        for (int i = 0; i < count; i++) {
            buckets += LeafPage.isBucket(map, LeafPage.element(offset, i)) ? 1 : 0;
        }
        long usedBytes = PageHeader.SIZE;
        if (count > 0) {
            long last = LeafPage.element(offset, count - 1);
            usedBytes = LeafPage.valueOffset(map, last) + LeafPage.valueSize(map, last) - offset;
        }
        long overflow = PageHeader.overflow(map, offset);
        visitor.page(
                new TreePage(
                        page,
                        bucket,
                        /* isBranch= */ false,
                        level,
                        count,
                        count - buckets,
                        overflow,
                        usedBytes));
        for (int i = count - 1; buckets > 0 && i >= 0; i--) {
            long element = LeafPage.element(offset, i);
            if (LeafPage.isBucket(map, element)) {
                waiting.push(() -> visitBucket(page, element, bucket, level));
            }
        }
    }

    /**
     * Visits the bucket that an element of a leaf describes.
     *
     * @param parent index of the leaf's top-level bucket, or {@link TreePages#ROOT_BUCKET}
     */
    private void visitBucket(long page, long element, int parent, int level) {
        int valueSize = LeafPage.valueSize(map, element);
        if (valueSize < BucketHeader.SIZE) {
            visitor.unreadable(page);
            return;
        }
        long valueOffset = LeafPage.valueOffset(map, element);
        long root = BucketHeader.root(map, valueOffset);
        int inlineKeys = 0;
        if (root == 0) {
            // The bucket is inline: its only leaf page follows its header in the value.
            try {
                long inlineLeafOffset = valueOffset + BucketHeader.SIZE;
                pages.validateInline(page, inlineLeafOffset, (long) valueSize - BucketHeader.SIZE);
                inlineKeys = PageHeader.count(map, inlineLeafOffset);
            } catch (Corrupted e) {
                visitor.unreadable(page);
                return;
            }
        }
        int topLevelIndex = parent;
        if (parent == TreePages.ROOT_BUCKET) {
            topLevelIndex = topLevelBuckets++;
            byte[] name =
                    Bytes.copy(
                            map, LeafPage.keyOffset(map, element), LeafPage.keySize(map, element));
            visitor.topLevelBucket(topLevelIndex, name, inlineKeys);
        } else {
            visitor.nestedBucket(topLevelIndex, inlineKeys);
        }
        if (root != 0) {
            // Levels are counted from the root of the top-level bucket.
            visitPage(root, topLevelIndex, parent == TreePages.ROOT_BUCKET ? 0 : level + 1);
        }
    }
}
