package dev.plinth.pagestore.check;

import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Checks the key order in buckets. Within a page, keys must ascend. They must be at least the
 * parent's key for this page, and less than the parent's next key. Branches that were checked
 * before are skipped. The texts of the findings are bbolt's, including their odd grammar.
 */
final class KeyOrderCheck {
    private final Pages pages;
    private final MemorySegment mappedFile;
    private final CheckReport report;
    private final PageBits unreadable;
    private final PageBits seenBranches;

    KeyOrderCheck(Pages pages, CheckReport report, PageBits unreadable) {
        this.pages = pages;
        this.mappedFile = pages.map();
        this.report = report;
        this.unreadable = unreadable;
        this.seenBranches = new PageBits(pages.readableEnd());
    }

    /**
     * Checks a subtree.
     *
     * @param minInclusive smallest allowed key; null for no limit
     * @param maxExclusive all keys must be smaller than this one; null for no limit
     * @return its last key; null if it has none or it is unreadable
     */
    byte @Nullable [] check(
            long page, byte @Nullable [] minInclusive, byte @Nullable [] maxExclusive) {
        if (page < 0
                || page >= pages.readableEnd()
                || unreadable.contains(page)
                || report.isOnPath(page)
                || report.depth() > Pages.DEPTH_MAX) {
            return null;
        }
        report.enter(page);
        try {
            long offset = page * pages.pageSize();
            int flags = PageHeader.flags(mappedFile, offset);
            return switch (flags) {
                case PageHeader.BRANCH ->
                        seenBranches.add(page)
                                ? checkBranch(offset, minInclusive, maxExclusive)
                                : null;
                case PageHeader.LEAF -> checkLeaf(page, offset, minInclusive, maxExclusive);
                default -> {
                    report.add(
                            Finding.Kind.WRONG_TYPE,
                            page,
                            String.format(
                                    Locale.ROOT,
                                    "unexpected page type (flags: %x) for pgId:%d",
                                    flags,
                                    page));
                    yield null;
                }
            };
        } finally {
            report.leave();
        }
    }

    private byte @Nullable [] checkBranch(
            long offset, byte @Nullable [] minInclusive, byte @Nullable [] maxExclusive) {
        byte[] runningMin = minInclusive;
        byte[] largest = null;
        int count = PageHeader.count(mappedFile, offset);
        for (int i = 0; i < count; i++) {
            long element = BranchPage.element(offset, i);
            byte[] key = branchKey(element);
            long child = BranchPage.child(mappedFile, element);
            // As in bbolt, a finding about a branch's key names the child's page.
            checkKey(child, "branch", i, key, runningMin, maxExclusive);
            byte[] max =
                    i < count - 1 ? branchKey(BranchPage.element(offset, i + 1)) : maxExclusive;
            largest = check(child, key, max);
            runningMin = largest;
        }
        return largest;
    }

    private byte[] branchKey(long branchElement) {
        return Bytes.copy(
                mappedFile,
                BranchPage.keyOffset(mappedFile, branchElement),
                BranchPage.keySize(mappedFile, branchElement));
    }

    private byte @Nullable [] checkLeaf(
            long page,
            long offset,
            byte @Nullable [] minInclusive,
            byte @Nullable [] maxExclusive) {
        byte[] previous = minInclusive;
        byte[] last = null;
        int count = PageHeader.count(mappedFile, offset);
        for (int i = 0; i < count; i++) {
            long element = LeafPage.element(offset, i);
            last =
                    Bytes.copy(
                            mappedFile,
                            LeafPage.keyOffset(mappedFile, element),
                            LeafPage.keySize(mappedFile, element));
            checkKey(page, "leaf", i, last, previous, maxExclusive);
            previous = last;
        }
        return last;
    }

    /**
     * Reports a key that is out of order.
     *
     * @param previous the key before it, or for index 0 the parent's lower bound; null if none
     */
    private void checkKey(
            long page,
            String type,
            int index,
            byte[] key,
            byte @Nullable [] previous,
            byte @Nullable [] maxExclusive) {
        int order = previous == null ? -1 : Arrays.compareUnsigned(previous, key);
        if (index == 0 && order > 0) {
            reportKeyOrder(
                    page,
                    String.format(
                            Locale.ROOT,
                            "the first key[%d]=(hex)%s on %s page(%d) needs to be >= the key in"
                                    + " the ancestor (%s). Stack: %s",
                            index,
                            report.formatKey(key),
                            type,
                            page,
                            report.formatKey(previous),
                            report.formatPath()));
        } else if (index > 0 && order >= 0) {
            reportKeyOrder(
                    page,
                    String.format(
                            Locale.ROOT,
                            "key[%d]=(hex)%s on %s page(%d) needs to be > (found %s) than previous"
                                    + " element (hex)%s. Stack: %s",
                            index,
                            report.formatKey(key),
                            type,
                            page,
                            order > 0 ? "<" : "=",
                            report.formatKey(previous),
                            report.formatPath()));
        }
        if (maxExclusive != null && Arrays.compareUnsigned(key, maxExclusive) >= 0) {
            // The text speaks of the ancestor's key, but prints the previous key, as bbolt does.
            reportKeyOrder(
                    page,
                    String.format(
                            Locale.ROOT,
                            "key[%d]=(hex)%s on %s page(%d) needs to be < than key of the next"
                                    + " element in ancestor (hex)%s. Pages stack: %s",
                            index,
                            report.formatKey(key),
                            type,
                            page,
                            report.formatKey(previous),
                            report.formatPath()));
        }
    }

    private void reportKeyOrder(long page, String text) {
        report.add(Finding.Kind.KEY_ORDER, page, text);
    }
}
