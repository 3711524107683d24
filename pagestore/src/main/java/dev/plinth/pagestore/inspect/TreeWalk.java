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
 * elements, and tolerates keys that are out of order and pages with several parents. It throws on a
 * cycle. It also throws once it has visited several times as many pages as the file has, so the
 * file's size limits the time for a walk.
 */
final class TreeWalk {
    private static final long VISITS_PER_PAGE_MAX = 4;
    private static final long VISITS_MIN = 1024;

    private final Pages pages;
    private final MemorySegment mappedFile;
    private long visitsLeft;

    TreeWalk(Pages pages) {
        this.pages = pages;
        this.mappedFile = pages.map();
        this.visitsLeft = VISITS_MIN + VISITS_PER_PAGE_MAX * pages.readableEnd();
    }

    /**
     * The start of a bucket's tree. This is a page, unless the bucket is inline: then its data is
     * inside a leaf of its parent.
     *
     * @param page root page; 0 for an inline bucket
     * @param parentPage page that contains the inline data
     * @param offset of the inline data in the mapping
     * @param length of the inline data in bytes
     */
    record Root(long page, long parentPage, long offset, long length) {
        static Root at(long page) {
            return new Root(page, /* parentPage= */ 0, /* offset= */ 0, /* length= */ 0);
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
    void forEachPage(Root root, PageVisitor visitor) {
        if (root.isInline()) {
            pages.validateInline(root.parentPage, root.offset, root.length);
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
        long offset = pages.validateRunHeader(page);
        int flags = PageHeader.flags(mappedFile, offset);
        switch (flags) {
            case PageHeader.LEAF -> {
                pages.locate(page); // throws if the page is invalid
                visitor.page(page, offset, depth);
            }
            case PageHeader.BRANCH -> {
                pages.locate(page); // throws if the page is invalid
                visitor.page(page, offset, depth);
                int count = PageHeader.count(mappedFile, offset);
                for (int i = 0; i < count; i++) {
                    long child = BranchPage.child(mappedFile, BranchPage.element(offset, i));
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
    final class LeafElement {
        private final long page;
        private final long elementOffset;

        private LeafElement(long page, long elementOffset) {
            this.page = page;
            this.elementOffset = elementOffset;
        }

        boolean isBucket() {
            return LeafPage.isBucket(mappedFile, elementOffset);
        }

        byte[] key() {
            return Bytes.copy(
                    mappedFile,
                    LeafPage.keyOffset(mappedFile, elementOffset),
                    LeafPage.keySize(mappedFile, elementOffset));
        }

        Root bucketRoot() {
            int valueSize = LeafPage.valueSize(mappedFile, elementOffset);
            if (valueSize < BucketHeader.SIZE) {
                throw pages.corrupted(page, "bucket value is shorter than its header");
            }
            long value = LeafPage.valueOffset(mappedFile, elementOffset);
            return new Root(
                    BucketHeader.root(mappedFile, value),
                    page,
                    value + BucketHeader.SIZE,
                    (long) valueSize - BucketHeader.SIZE);
        }
    }

    /** Visits the elements of one bucket. */
    void forEachElement(Root root, Consumer<LeafElement> visitor) {
        forEachPage(
                root,
                (page, offset, depth) ->
                        forEachElementOfPage(
                                root.isInline() ? root.parentPage : page, offset, visitor));
    }

    /** Visits the elements of a page that a walk has just reached. */
    void forEachElementOfPage(long page, long offset, Consumer<LeafElement> visitor) {
        if (PageHeader.isLeaf(mappedFile, offset)) {
            int count = PageHeader.count(mappedFile, offset);
            for (int i = 0; i < count; i++) {
                visitor.accept(new LeafElement(page, LeafPage.element(offset, i)));
            }
        }
    }
}
