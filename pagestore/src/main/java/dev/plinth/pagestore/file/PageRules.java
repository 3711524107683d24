package dev.plinth.pagestore.file;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.Locale;

/**
 * Validates the bytes of pages for one committed state of the database, whether they are in the
 * mapping or in a buffer. A run is a page with its overflow pages. Invalid bytes cause a {@link
 * DatabaseException.Corrupted}, never an access outside the run. The texts that begin with
 * "assertion failed" are bbolt's. Immutable.
 */
public final class PageRules {
    private final Path file;
    private final int pageSize;
    private final long highWaterMark;
    private final long pagesInFile;
    private final PageSums checksums;
    private final boolean verifyKeyOrder;

    /**
     * Creates the rules for a state.
     *
     * @param highWaterMark number of pages that the state has
     * @param pagesInFile number of complete pages that the file has
     */
    PageRules(
            Path file,
            int pageSize,
            long highWaterMark,
            long pagesInFile,
            PageSums checksums,
            boolean verifyKeyOrder) {
        this.checksums = checksums;
        this.file = file;
        this.pageSize = pageSize;
        this.highWaterMark = highWaterMark;
        this.pagesInFile = pagesInFile;
        this.verifyKeyOrder = verifyKeyOrder;
    }

    /** The first page after the end of the state or the file. */
    public long readableEnd() {
        return Math.min(pagesInFile, Math.max(0, highWaterMark));
    }

    /** Checks that the page is inside the state and the file. */
    public void requireReadable(long page) {
        if (page < 0 || page >= highWaterMark) {
            throw corrupted(
                    page,
                    "page beyond the high water mark " + Long.toUnsignedString(highWaterMark));
        }
        if (page >= pagesInFile) {
            throw corrupted(page, "page beyond the end of the file");
        }
    }

    /**
     * Checks only the page header: the page must have the right id, and its run must end inside the
     * state and the file.
     */
    public void requireValidHeader(MemorySegment bytes, long offset, long page) {
        long id = PageHeader.id(bytes, offset);
        if (id != page) {
            // Here and below: if the checksum does not match either, report that instead.
            checksums.requireMatch(page, /* count= */ 1, bytes, offset);
            throw corrupted(
                    page,
                    "assertion failed: Page expected to be: "
                            + page
                            + ", but self identifies as "
                            + Long.toUnsignedString(id));
        }
        long overflow = PageHeader.overflow(bytes, offset);
        if (overflow >= readableEnd() - page) {
            checksums.requireMatch(page, /* count= */ 1, bytes, offset);
            throw corrupted(
                    page, overflow + " overflow pages reach beyond page " + (readableEnd() - 1));
        }
    }

    /**
     * Checks that the run at this offset matches its checksums and is a branch or a leaf, with
     * every element inside it.
     */
    public void requireTreePage(MemorySegment bytes, long offset, long page) {
        requireValidHeader(bytes, offset, page);
        int flags = PageHeader.flags(bytes, offset);
        long pageCount = PageHeader.overflow(bytes, offset) + 1;
        checksums.requireMatch(page, pageCount, bytes, offset);
        long end = offset + pageCount * pageSize;
        if (flags == PageHeader.LEAF) {
            requireLeaf(bytes, offset, end, page);
        } else if (flags == PageHeader.BRANCH) {
            requireBranch(bytes, offset, end, page);
        } else {
            throw corrupted(
                    page,
                    String.format(
                            Locale.ROOT,
                            "assertion failed: page %d: has unexpected type/flags: %x",
                            page,
                            flags));
        }
    }

    /** Checks that an inline bucket is a leaf page of at most {@code length} bytes. */
    public void requireInline(MemorySegment bytes, long offset, long length, long page) {
        if (length < PageHeader.SIZE) {
            throw corrupted(page, "inline bucket of " + length + " bytes has no page header");
        }
        int flags = PageHeader.flags(bytes, offset);
        if (flags != PageHeader.LEAF) {
            throw corrupted(
                    page,
                    String.format(
                            Locale.ROOT, "inline bucket has unexpected type/flags: %x", flags));
        }
        requireLeaf(bytes, offset, offset + length, page);
    }

    private void requireLeaf(MemorySegment bytes, long offset, long end, long page) {
        int count = PageHeader.count(bytes, offset);
        requireElementsFit(page, offset, count, end);
        for (int i = 0; i < count; i++) {
            long element = LeafPage.element(offset, i);
            long keySize = LeafPage.keySize(bytes, element);
            long valueSize = LeafPage.valueSize(bytes, element);
            long key = LeafPage.keyOffset(bytes, element);
            if (keySize < 0 || valueSize < 0 || key + keySize + valueSize > end) {
                throw corrupted(page, elementOutsideMessage(i, key - offset, keySize, valueSize));
            }
        }
        if (verifyKeyOrder) {
            for (int i = 1; i < count; i++) {
                long left = LeafPage.element(offset, i - 1);
                long right = LeafPage.element(offset, i);
                requireAscendingKeys(
                        bytes,
                        page,
                        i,
                        LeafPage.keyOffset(bytes, left),
                        LeafPage.keySize(bytes, left),
                        LeafPage.keyOffset(bytes, right),
                        LeafPage.keySize(bytes, right));
            }
        }
    }

    private void requireBranch(MemorySegment bytes, long offset, long end, long page) {
        int count = PageHeader.count(bytes, offset);
        if (count == 0) {
            throw corrupted(page, "branch page without elements");
        }
        requireElementsFit(page, offset, count, end);
        for (int i = 0; i < count; i++) {
            long element = BranchPage.element(offset, i);
            long keySize = BranchPage.keySize(bytes, element);
            long key = BranchPage.keyOffset(bytes, element);
            if (keySize < 0 || key + keySize > end) {
                throw corrupted(
                        page, elementOutsideMessage(i, key - offset, keySize, /* valueSize= */ 0));
            }
            if (BranchPage.child(bytes, element) == page) {
                throw corrupted(page, "element " + i + " leads back to the page itself");
            }
        }
        if (verifyKeyOrder) {
            for (int i = 1; i < count; i++) {
                long left = BranchPage.element(offset, i - 1);
                long right = BranchPage.element(offset, i);
                requireAscendingKeys(
                        bytes,
                        page,
                        i,
                        BranchPage.keyOffset(bytes, left),
                        BranchPage.keySize(bytes, left),
                        BranchPage.keyOffset(bytes, right),
                        BranchPage.keySize(bytes, right));
            }
        }
    }

    /**
     * Checks that the array of elements fits into the run. This also works for branches, whose
     * elements have the same size as those of leaves.
     */
    private void requireElementsFit(long page, long offset, int count, long end) {
        if (offset + PageHeader.SIZE + (long) count * LeafPage.ELEMENT_SIZE > end) {
            throw corrupted(page, count + " elements do not fit into " + (end - offset) + " bytes");
        }
    }

    private void requireAscendingKeys(
            MemorySegment bytes,
            long page,
            int index,
            long left,
            int leftSize,
            long right,
            int rightSize) {
        if (Bytes.compare(bytes, left, leftSize, bytes, right, rightSize) >= 0) {
            throw corrupted(page, "key " + index + " is not above the key before it");
        }
    }

    private static String elementOutsideMessage(
            int index, long position, long keySize, long valueSize) {
        return "element "
                + index
                + " reaches outside of its page: key at "
                + position
                + ", key size "
                + keySize
                + ", value size "
                + valueSize;
    }

    DatabaseException.Corrupted corrupted(long page, String finding) {
        return new DatabaseException.Corrupted(file, page, finding);
    }
}
