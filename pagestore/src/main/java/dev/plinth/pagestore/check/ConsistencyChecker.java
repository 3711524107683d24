package dev.plinth.pagestore.check;

import dev.plinth.pagestore.check.Finding.Kind;
import dev.plinth.pagestore.error.DatabaseException.Corrupted;
import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.BucketHeader;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.format.PageHeader;
import java.lang.foreign.MemorySegment;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;

/**
 * Checks the consistency of one committed state of a database file, like {@code bbolt check}. First
 * it checks the list of free pages. Then, bucket by bucket and parents before children, it checks
 * that each page is reached exactly once and is not free, and that its keys are in order. Finally
 * it checks that every unreached page is free. It skips that last step if a part of the tree was
 * unreadable, because the pages below it are unknown.
 *
 * <p>A run is a page with its overflow pages. The check stores a few bits per page of the file. It
 * never descends twice into the same branch or bucket, so it takes time proportional to the file's
 * size, even if a damaged file contains cycles or many references to the same page. Use an object
 * for one check, from one thread. The texts of findings are bbolt's where bbolt has them.
 */
public final class ConsistencyChecker {
    private final Pages pages;
    private final Meta meta;
    private final MemorySegment mapping;
    private final long[] freePages;
    private final CheckOptions options;
    private final PageBits freed;
    private final PageBits reached;

    /** First pages of the runs that were reached. */
    private final PageBits runStarts;

    /** Overflow pages that have been reported as belonging to more than one run. */
    private final PageBits reportedOverlaps;

    private final PageBits unreadable;

    /** Pages that have been searched for nested buckets. */
    private final PageBits searchedForBuckets;

    /**
     * Receives the findings. It also tracks the path from the bucket's root to the current page,
     * which findings print as their "stack".
     */
    private final CheckReport report;

    private final KeyOrderCheck keyOrder;
    private boolean hasUnreadable;

    /**
     * Creates a check of the state that {@code meta} describes.
     *
     * @param freePages ids of free and pending pages, ascending, including duplicates. A pending
     *     page has been freed, but cannot be reused yet
     * @param findings receives each finding, in order
     */
    public ConsistencyChecker(
            Pages pages,
            Meta meta,
            long[] freePages,
            CheckOptions options,
            Consumer<Finding> findings) {
        this.pages = pages;
        this.meta = meta;
        this.mapping = pages.map();
        this.freePages = freePages;
        this.options = options;
        this.freed = new PageBits(pages.readableEnd());
        this.reached = new PageBits(pages.readableEnd());
        this.runStarts = new PageBits(pages.readableEnd());
        this.reportedOverlaps = new PageBits(pages.readableEnd());
        this.unreadable = new PageBits(pages.readableEnd());
        this.searchedForBuckets = new PageBits(pages.readableEnd());
        this.report = new CheckReport(findings, options.printableKeys());
        this.keyOrder = new KeyOrderCheck(pages, report, unreadable);
    }

    /**
     * Runs the check. If the options name a start page other than 0, it checks the tree below that
     * page instead of all buckets, and does not look for unreached pages.
     */
    public void run() {
        checkFreePages();
        markFixedPages();
        if (options.startPage() == 0) {
            checkBuckets(meta.root());
            if (!hasUnreadable) {
                checkUnreached();
            }
        } else if (options.startPage() < 2
                || Long.compareUnsigned(options.startPage(), meta.highWaterMark()) >= 0) {
            report.add(
                    Kind.OUT_OF_BOUNDS,
                    options.startPage(),
                    String.format(
                            Locale.ROOT,
                            "page ID (%s) out of range [%d, %d)",
                            Long.toUnsignedString(options.startPage()),
                            2,
                            meta.highWaterMark()));
        } else {
            checkBuckets(options.startPage());
        }
    }

    private void checkFreePages() {
        for (int i = 0; i < freePages.length; i++) {
            long page = freePages[i];
            if (page < 2 || page >= meta.highWaterMark()) {
                report.add(
                        Kind.FREE_OUT_OF_RANGE,
                        page,
                        String.format(
                                Locale.ROOT,
                                "page %s: free but out of range [2, %d)",
                                Long.toUnsignedString(page),
                                meta.highWaterMark()));
            } else if (!freed.add(page) && i > 0 && freePages[i - 1] == page) {
                // freed.add also returns false for a page after the end of the file. So only an id
                // that equals the previous one is a duplicate.
                report.add(
                        Kind.FREED_TWICE,
                        page,
                        String.format(Locale.ROOT, "page %d: already freed", page));
            }
        }
    }

    /** Marks the pages outside the trees as reached: the meta pages 0 and 1, and the free list. */
    private void markFixedPages() {
        for (long page = 0; page < 2; page++) {
            reached.add(page);
            checkReadable(page); // reports a damaged header
        }
        if (meta.isFreelistPersisted()) {
            try {
                long offset = pages.validateRunHeader(meta.freelist());
                for (long i = 0; i < pages.runLength(offset); i++) {
                    reached.add(meta.freelist() + i);
                }
            } catch (Corrupted e) {
                reportUnreadable(e);
            }
        }
    }

    private void checkUnreached() {
        long end = Math.min(meta.highWaterMark(), pages.readableEnd());
        for (long page = 0; page < end; page++) {
            if (!reached.contains(page) && !freed.contains(page)) {
                report.add(
                        Kind.UNREACHABLE,
                        page,
                        String.format(Locale.ROOT, "page %d: unreachable unfreed", page));
            }
        }
        if (end < meta.highWaterMark()) {
            report.add(
                    Kind.OUT_OF_BOUNDS,
                    end,
                    String.format(
                            Locale.ROOT,
                            "page %d: the file ends before the high water mark %s",
                            end,
                            Long.toUnsignedString(meta.highWaterMark())));
        }
    }

    // ---------------------------------------------------------------- buckets

    /** Checks a bucket and all that are nested in it, to any depth. */
    private void checkBuckets(long top) {
        Deque<Long> waiting = new ArrayDeque<>(List.of(top));
        while (!waiting.isEmpty()) {
            long root = waiting.pop();
            markTree(root);
            if (searchedForBuckets.contains(root)) {
                continue; // checked before; markTree has reported the second reference
            }
            keyOrder.check(root, /* minInclusive= */ null, /* maxExclusive= */ null);
            List<Long> roots = new ArrayList<>();
            collectBuckets(root, roots, /* treeDepth= */ 0);
            roots.reversed().forEach(waiting::push);
        }
    }

    /**
     * Adds the root pages of the buckets that are nested directly in a subtree to {@code roots}.
     */
    private void collectBuckets(long page, List<Long> roots, int treeDepth) {
        if (unreadable.contains(page) || treeDepth > Pages.DEPTH_MAX || !checkReadable(page)) {
            return;
        }
        if (!searchedForBuckets.add(page)) {
            return;
        }
        long offset = page * pages.pageSize();
        int count = PageHeader.count(mapping, offset);
        switch (PageHeader.flags(mapping, offset)) {
            case PageHeader.BRANCH -> {
                for (int i = 0; i < count; i++) {
                    long child = BranchPage.child(mapping, BranchPage.element(offset, i));
                    if (!report.isOnPath(child)) {
                        report.enter(page);
                        collectBuckets(child, roots, treeDepth + 1);
                        report.leave();
                    }
                }
            }
            case PageHeader.LEAF -> {
                for (int i = 0; i < count; i++) {
                    long element = LeafPage.element(offset, i);
                    if (LeafPage.isBucket(mapping, element)) {
                        collectBucket(page, element, roots);
                    }
                }
            }
            default -> {}
        }
    }

    /**
     * Adds a bucket's root page to {@code roots}, or validates the bucket if it is stored inline.
     */
    private void collectBucket(long page, long element, List<Long> roots) {
        int valueSize = LeafPage.valueSize(mapping, element);
        long valueOffset = LeafPage.valueOffset(mapping, element);
        try {
            if (valueSize < BucketHeader.SIZE) {
                throw pages.corrupted(page, "bucket value is shorter than its header");
            }
            long root = BucketHeader.root(mapping, valueOffset);
            if (root != 0) {
                roots.add(root);
            } else {
                pages.validateInline(
                        page,
                        valueOffset + BucketHeader.SIZE,
                        (long) valueSize - BucketHeader.SIZE);
            }
        } catch (Corrupted e) {
            reportUnreadable(e);
        }
    }

    // ---------------------------------------------------------------- pages

    /**
     * Marks a page and the tree below it as reached, and reports pages that are free, of the wrong
     * type, or reached before.
     */
    private void markTree(long page) {
        if (!checkReadable(page)) {
            return;
        }
        if (report.depth() > Pages.DEPTH_MAX) {
            reportUnreadable(
                    pages.corrupted(
                            page,
                            String.format(
                                    Locale.ROOT,
                                    "page %d: tree deeper than %d pages",
                                    page,
                                    Pages.DEPTH_MAX)));
            return;
        }
        long offset = page * pages.pageSize();
        report.enter(page);
        boolean isNew = markRun(page, pages.runLength(offset));
        int flags = PageHeader.flags(mapping, offset);
        if (freed.contains(page)) {
            report.add(
                    Kind.REACHABLE_FREED,
                    page,
                    String.format(Locale.ROOT, "page %d: reachable freed", page));
        } else if (flags != PageHeader.BRANCH && flags != PageHeader.LEAF) {
            report.add(
                    Kind.WRONG_TYPE,
                    page,
                    String.format(
                            Locale.ROOT,
                            "page %d: invalid type: %s (stack: %s)",
                            page,
                            PageHeader.typeName(flags),
                            report.formatPath()));
        }
        if (flags == PageHeader.BRANCH && isNew) {
            int count = PageHeader.count(mapping, offset);
            for (int i = 0; i < count; i++) {
                markTree(BranchPage.child(mapping, BranchPage.element(offset, i)));
            }
        }
        report.leave();
    }

    /**
     * Marks a run as reached. Returns false if a run with the same first page was reached before. A
     * run that only overlaps with others counts as new, because the tree below it is still
     * unchecked.
     */
    private boolean markRun(long first, long length) {
        if (!runStarts.add(first)) {
            reportReferencedTwice(first);
            return false;
        }
        for (long page = first; page < first + length; page++) {
            if (!reached.add(page)) {
                if (page > first && !reportedOverlaps.add(page)) {
                    continue; // reported before; many long runs can overlap
                }
                reportReferencedTwice(page);
            }
            if (page > first && freed.contains(page)) {
                report.add(
                        Kind.REACHABLE_FREED,
                        page,
                        String.format(Locale.ROOT, "page %d: reachable freed", page));
            }
        }
        return true;
    }

    private void reportReferencedTwice(long page) {
        report.add(
                Kind.REFERENCED_TWICE,
                page,
                String.format(
                        Locale.ROOT,
                        "page %d: multiple references (stack: %s)",
                        page,
                        report.formatPath()));
    }

    /** Whether the page is readable. If not, reports it once. */
    private boolean checkReadable(long page) {
        if (unreadable.contains(page)) {
            return false;
        }
        try {
            long offset = pages.validateRunHeader(page);
            int flags = PageHeader.flags(mapping, offset);
            switch (flags) {
                // locate validates the page's elements.
                case PageHeader.BRANCH, PageHeader.LEAF -> pages.locate(page);
                case PageHeader.META, PageHeader.FREELIST -> {}
                default ->
                        throw pages.corrupted(
                                page,
                                String.format(
                                        Locale.ROOT,
                                        "assertion failed: page %d: has unexpected type/flags: %x",
                                        page,
                                        flags));
            }
            return true;
        } catch (Corrupted e) {
            reportUnreadable(e);
            return false;
        }
    }

    private void reportUnreadable(Corrupted e) {
        hasUnreadable = true;
        // Pages outside the file have no bit, so each reference to one is reported.
        if (unreadable.add(e.page()) || e.page() >= pages.readableEnd() || e.page() < 0) {
            // bbolt panics at such a page, so its text for this finding begins with "panic: ".
            report.add(Kind.UNREADABLE, e.page(), "panic: " + e.reason());
        }
    }
}
