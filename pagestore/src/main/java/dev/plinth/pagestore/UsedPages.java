package dev.plinth.pagestore;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.PageFile;
import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.tree.BucketTree;
import java.util.Arrays;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The pages that a reader has used, so that it can verify their checksums once it has copied their
 * bytes.
 *
 * <p>A check before the copy is not enough: at any moment, the kernel may evict a page and load it
 * from the device again. So read, copy, call {@link #recheck}, and only then pass the copy on.
 *
 * <p>An object serves one transaction, and one thread at a time. It does nothing if the database
 * has no checksums. It needs eight bytes per leaf.
 */
public final class UsedPages {
    /**
     * Up to this many pages are always checked again. For more pages, it is cheaper to ask the
     * kernel first whether it has read from the device at all.
     */
    private static final int ALWAYS_RECHECKED_PAGES_MAX = 8;

    private static final int[] EMPTY = {};

    private @Nullable Transaction transaction;

    /**
     * The count of reads from the device at a moment before the pages were first checked: when the
     * file's earlier checks last expired. If the count has not changed since, the kernel has loaded
     * no page again.
     */
    private long deviceReadsBefore;

    // Many gets in one bucket share a listener, so that they allocate nothing.
    private @Nullable BucketTree lastTree;
    private @Nullable LongConsumer lastListener;

    /** The first page and the length of each run, which is a page with its overflow pages. */
    private int[] runs = EMPTY;

    /** How many elements of {@link #runs} are in use. */
    private int size;

    private long pageCount;

    /** Creates an empty list. */
    public UsedPages() {}

    /**
     * Returns a listener that takes the offset of a bucket's page and adds that page, or null if
     * pages have no checksums. Call this before the transaction looks at a page.
     */
    @Nullable LongConsumer listenerFor(Bucket bucket) {
        if (!bindIfChecksummed(bucket.transaction())) {
            return null;
        }
        BucketTree tree = bucket.tree();
        if (!tree.equals(lastTree)) {
            lastTree = tree;
            lastListener = offset -> add(tree, offset);
        }
        return lastListener;
    }

    /**
     * Binds this object to a transaction, and returns true. If the database has no checksums, it
     * only returns false.
     */
    private boolean bindIfChecksummed(Transaction reading) {
        PageFile file = reading.database().pageFile();
        if (file.checksums().isEmpty()) {
            return false;
        }
        if (transaction == null) {
            transaction = reading;
            deviceReadsBefore = file.deviceReadsAtExpiry();
        } else if (!transaction.equals(reading)) {
            throw new IllegalArgumentException("the used pages belong to another transaction");
        }
        return true;
    }

    /** Adds the page of a tree that begins at an offset, with its overflow pages. */
    private void add(BucketTree tree, long offset) {
        int pageSize = tree.pageSize();
        int first = Math.toIntExact(offset / pageSize);
        int count = Math.toIntExact(Math.ceilDiv(tree.endOfPage(offset), pageSize) - first);
        if (size > 0 && runs[size - 2] == first && runs[size - 1] == count) {
            return;
        }
        if (size == runs.length) {
            runs = Arrays.copyOf(runs, Math.max(2, 2 * size));
        }
        runs[size++] = first;
        runs[size++] = count;
        pageCount += count;
    }

    /**
     * Checks the pages that were used since the last call. Their transaction must still be open.
     *
     * @throws DatabaseException.Corrupted if one of them does not match its checksum
     */
    public void recheck() {
        int end = size;
        boolean areFew = pageCount <= ALWAYS_RECHECKED_PAGES_MAX;
        size = 0;
        pageCount = 0;
        if (transaction == null || end == 0) {
            return;
        }
        if (!areFew && !transaction.database().pageFile().mayHaveReloaded(deviceReadsBefore)) {
            return; // each page still has the bytes that its first reader has checked
        }
        Pages pages = transaction.pages();
        for (int i = 0; i < end; i += 2) {
            pages.recheck(runs[i], runs[i + 1]);
        }
    }
}
