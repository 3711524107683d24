package dev.plinth.pagestore.file;

import dev.plinth.walio.io.Advice;
import dev.plinth.walio.io.Mapping;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Steers the kernel's page cache once the database file is too large to stay in memory: it tells
 * the kernel which pages to read and which to drop. Any thread may call it.
 *
 * <p>On a page fault, the kernel reads 128 KiB or more around the page. That warms the cache up
 * quickly, but evicts useful pages once the cache is full. So we allow this read-ahead for a
 * limited number of faults. After that, we ask for exactly the pages that we need before we touch
 * them. {@code MADV_RANDOM} would also stop the read-ahead, but newer kernels then no longer notice
 * which pages are in use.
 */
public final class PageCache {
    /**
     * {@link #limitSupplier} is only called once the file is larger than this, because finding out
     * how much memory there is takes a while.
     */
    private static final long SMALL_FILE_BYTES = 64 << 20;

    /** The kernel may ignore the rest of a longer request. */
    private static final long REQUEST_BYTES_MAX = 128 << 10;

    /** An estimate of how much a page fault loads. The read-ahead of most devices is smaller. */
    private static final long FAULT_BYTES = 512 << 10;

    /** {@link #recentlyRead} is cleared after this many calls of {@link #onChecksExpired}. */
    private static final int EXPIRIES_PER_CLEAR = 30;

    private final PageFile pageFile;
    private final AtomicLong faults = new AtomicLong();

    /**
     * The first page of each run (a page with its overflow pages) that was read lately. These pages
     * are probably still cached, so we save the system call that would check that. {@link
     * CheckedPages} serves as a plain set here.
     */
    private final CheckedPages recentlyRead = new CheckedPages();

    private int expiries;

    /** Gives {@link #limitBytes}; null once it has been called. */
    private @Nullable LongSupplier limitSupplier;

    private volatile long limitBytes = Long.MAX_VALUE;

    PageCache(PageFile pageFile) {
        this.pageFile = pageFile;
    }

    /** Sets the size up to which the file fits into the memory. */
    public synchronized void setLimit(LongSupplier bytes) {
        limitSupplier = bytes;
        fileGrew();
    }

    /**
     * Asks for the limit once the file is large enough, and makes room in {@link #recentlyRead}.
     */
    synchronized void fileGrew() {
        if (limitSupplier != null && pageFile.fileBytes() > SMALL_FILE_BYTES) {
            limitBytes = limitSupplier.getAsLong();
            limitSupplier = null;
        }
        if (isFileTooLarge()) {
            recentlyRead.ensureCapacity(pageFile.fileBytes() / pageFile.pageSize());
        }
    }

    /**
     * Clears the set of recently read pages at every 30th call. The database calls this at regular
     * times, whenever it makes all pages need a new validation.
     */
    public synchronized void onChecksExpired() {
        if (++expiries % EXPIRIES_PER_CLEAR == 0) {
            recentlyRead.clear();
        }
    }

    /** Whether the file is larger than the memory that can cache it. */
    boolean isFileTooLarge() {
        return pageFile.fileBytes() > limitBytes;
    }

    /**
     * Whether a reader should {@link #fetch} the run that begins at a page, instead of letting a
     * page fault load it. That is so if the page is not cached, and there have been so many faults
     * that their read-ahead may have filled the cache.
     */
    boolean needsFetch(long page) {
        if (!isFileTooLarge() || recentlyRead.contains(page)) {
            return false;
        }
        recentlyRead.add(page);
        long offset = page * pageFile.pageSize();
        return !uncachedRanges(offset, offset + 1).isEmpty()
                && faults.incrementAndGet() > limitBytes / FAULT_BYTES;
    }

    /** The parts between two offsets that would have to be read from the device. */
    List<Mapping.Range> uncachedRanges(long from, long to) {
        Mapping mapping = pageFile.mapping();
        long start = Math.max(0, from);
        long end = Math.min(to, Math.min(pageFile.fileBytes(), mapping.segment().byteSize()));
        return start < end ? mapping.uncached(start, end - start) : List.of();
    }

    /** Starts to read a range, and nothing around it. */
    void fetch(long offset, long length) {
        try {
            for (long done = 0; done < length; done += REQUEST_BYTES_MAX) {
                pageFile.mapping()
                        .advise(
                                Advice.WILL_NEED,
                                offset + done,
                                Math.min(REQUEST_BYTES_MAX, length - done));
            }
        } catch (IOException _) {
            // The access that follows reads the range, or reports why it cannot.
        }
    }

    /** Frees the memory of a range. The kernel keeps pages that are not on the device yet. */
    void drop(Mapping.Range range) {
        pageFile.loader().forget(range);
        try {
            pageFile.mapping().advise(Advice.DONT_NEED, range.offset(), range.length());
            pageFile.file().dropCache(range.offset(), range.length());
        } catch (IOException _) {
            // The kernel evicts the pages when it needs their memory.
        }
    }
}
