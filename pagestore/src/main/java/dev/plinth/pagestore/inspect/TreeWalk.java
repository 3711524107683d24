package dev.plinth.pagestore.inspect;

import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.BucketHeader;
import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import java.lang.foreign.MemorySegment;
import java.util.Locale;
import java.util.function.Consumer;

/**
 * Walks over the trees of buckets in the order of the elements on their pages, and reads as much as
 * possible of a damaged file. It treats a meta page or a free list page in a tree as a page without
 * elements, and tolerates keys that are out of order and pages with several parents. It rejects
 * cycles, and trees that lead to several times as many pages as the file has, so that the time for
 * a walk is limited by the file's real size.
 */
final class TreeWalk {
    private static final long VISITS_PER_PAGE_MAX = 4;
    private static final long VISITS_MIN = 1024;

    private final Pages pages;
    private final MemorySegment map;
    private long visitsLeft;

    TreeWalk(Pages pages) {
        this.pages = pages;
        this.map = pages.map();
        this.visitsLeft = VISITS_MIN + VISITS_PER_PAGE_MAX * pages.readableEnd();
    }

    /**
     * The start of a bucket's tree. This is a page, unless the bucket is inline: then its data is
     * inside a leaf of its parent.
     *
     * @param page root page; 0 for an inline bucket
     * @param holder page that contains the inline data
     * @param offset of the inline data in the mapping
     * @param length of the inline data in bytes
     */
    record Root(long page, long holder, long offset, long length) {
        static Root at(long page) {
            return new Root(page, /* holder= */ 0, /* offset= */ 0, /* length= */ 0);
        }

        boolean isInline() {
            return page == 0;
        }
    }

    /** Receives the pages of a tree. A page with several parents appears several times. */
    interface PageVisitor {
        /**
         * Called for each page, parents before children.
         *
         * @param page page id; 0 for an inline bucket
         * @param offset of the page in the mapping
         * @param depth 0 for the root
         */
        void page(long page, long offset, int depth);
    }

    Pages pages() {
        return pages;
    }

    /** Visits the pages of one bucket's tree, without nested buckets. */
    void pages(Root root, PageVisitor visitor) {
        if (root.isInline()) {
            pages.validateInline(root.holder, root.offset, root.length);
            visitor.page(/* page= */ 0, root.offset, /* depth= */ 0);
        } else {
            visit(root.page, /* depth= */ 0, new long[Pages.DEPTH_MAX + 1], visitor);
        }
    }

    /**
     * Visits a page and all pages below it. Updates {@code path}, which holds the page at each
     * depth.
     */
    private void visit(long page, int depth, long[] path, PageVisitor visitor) {
        if (depth > Pages.DEPTH_MAX) {
            throw pages.corrupted(page, "tree deeper than " + Pages.DEPTH_MAX + " levels");
        }
        if (visitsLeft-- == 0) {
            throw pages.corrupted(page, "the tree leads to more pages than the file has");
        }
        for (int i = 0; i < depth; i++) {
            if (path[i] == page) {
                throw pages.corrupted(page, "the page leads back to itself");
            }
        }
        path[depth] = page;
        long offset = pages.validateRun(page);
        int flags = PageHeader.flags(map, offset);
        switch (flags) {
            case PageHeader.LEAF -> {
                pages.locate(page); // throws if the page is invalid
                visitor.page(page, offset, depth);
            }
            case PageHeader.BRANCH -> {
                pages.locate(page); // throws if the page is invalid
                visitor.page(page, offset, depth);
                int count = PageHeader.count(map, offset);
                for (int i = 0; i < count; i++) {
                    long child = BranchPage.child(map, BranchPage.element(offset, i));
                    visit(child, depth + 1, path, visitor);
                }
            }
            case PageHeader.META, PageHeader.FREELIST -> visitor.page(page, offset, depth);
            default ->
                    throw pages.corrupted(
                            page,
                            String.format(
                                    Locale.ROOT,
                                    "assertion failed: page %d: has unexpected type/flags: %x",
                                    page,
                                    flags));
        }
    }

    /** An element of a leaf page. Only valid during the callback. */
    final class Entry {
        private final long page;
        private final long element;

        private Entry(long page, long element) {
            this.page = page;
            this.element = element;
        }

        boolean isBucket() {
            return LeafPage.isBucket(map, element);
        }

        byte[] key() {
            return Bytes.copy(
                    map, LeafPage.keyOffset(map, element), LeafPage.keySize(map, element));
        }

        Root bucketRoot() {
            int valueSize = LeafPage.valueSize(map, element);
            if (valueSize < BucketHeader.SIZE) {
                throw pages.corrupted(page, "bucket value is shorter than its header");
            }
            long value = LeafPage.valueOffset(map, element);
            return new Root(
                    BucketHeader.root(map, value),
                    page,
                    value + BucketHeader.SIZE,
                    (long) valueSize - BucketHeader.SIZE);
        }
    }

    /** Visits the elements of one bucket. */
    void entries(Root root, Consumer<Entry> visitor) {
        pages(
                root,
                (page, offset, depth) ->
                        entriesOf(root.isInline() ? root.holder : page, offset, visitor));
    }

    /** Visits the elements of a page that a walk has just reached. */
    void entriesOf(long page, long offset, Consumer<Entry> visitor) {
        if (PageHeader.isLeaf(map, offset)) {
            int count = PageHeader.count(map, offset);
            for (int i = 0; i < count; i++) {
                visitor.accept(new Entry(page, LeafPage.element(offset, i)));
            }
        }
    }
}
