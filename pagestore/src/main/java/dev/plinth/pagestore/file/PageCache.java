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
 * quickly, but evicts useful pages once it is full. So we allow it for a limited number of faults.
 * After that, we ask for exactly the pages that we need before we touch them. {@code MADV_RANDOM}
 * would also stop the read-ahead, but newer kernels then no longer notice which pages are in use.
 */
public final class PageCache {
    /**
     * {@link #limitSupplier} is only called once the file is larger than this, because finding out
     * how much memory there is takes a while.
     */
    private static final long SMALL_FILE_BYTES = 64 << 20;

    /** The kernel may ignore the rest of a longer request. */
    private static final long REQUEST_BYTES_MAX = 128 << 10;

    /** An estimate of what a fault loads. Most devices are set to less. */
    private static final long FAULT_BYTES = 512 << 10;

    /** {@link #recent} is cleared after this many calls of {@link #checksExpired}. */
    private static final int RECENT_EXPIRIES = 30;

    private final PageFile pageFile;
    private final AtomicLong faults = new AtomicLong();

    /**
     * The first pages of the runs (a page with its overflow pages) that were read lately. They are
     * probably still cached, so no system call asks about them. {@link CheckedPages} serves as a
     * plain set here.
     */
    private final CheckedPages recent = new CheckedPages();

    private int expiries;

    /** Gives {@link #limitBytes}; null once it has been called. */
    private @Nullable LongSupplier limitSupplier;

    private volatile long limitBytes = Long.MAX_VALUE;

    PageCache(PageFile pageFile) {
        this.pageFile = pageFile;
    }

    /** Sets the size up to which the file fits into the memory. */
    public synchronized void limit(LongSupplier bytes) {
        limitSupplier = bytes;
        fileGrew();
    }

    /** Asks for the limit once the file is large enough, and makes room in {@link #recent}. */
    synchronized void fileGrew() {
        if (limitSupplier != null && pageFile.fileBytes() > SMALL_FILE_BYTES) {
            limitBytes = limitSupplier.getAsLong();
            limitSupplier = null;
        }
        if (isTooSmall()) {
            recent.ensureCapacity(pageFile.fileBytes() / pageFile.pageSize());
        }
    }

    /**
     * Clears the set of recently read pages at every 30th call. The database calls this at regular
     * times, whenever it makes all pages need a new validation.
     */
    public synchronized void checksExpired() {
        if (++expiries % RECENT_EXPIRIES == 0) {
            recent.clear();
        }
    }

    /** Whether the file is larger than the memory that can cache it. */
    boolean isTooSmall() {
        return pageFile.fileBytes() > limitBytes;
    }

    /**
     * Whether a reader should {@link #fetch} the run that begins at a page, or just touch it. It
     * should fetch a page that is not cached, once the read-ahead of earlier faults may have filled
     * the cache.
     */
    boolean needsFetch(long page) {
        if (!isTooSmall() || recent.contains(page)) {
            return false;
        }
        recent.add(page);
        long offset = page * pageFile.pageSize();
        return !missing(offset, offset + 1).isEmpty()
                && faults.incrementAndGet() > limitBytes / FAULT_BYTES;
    }

    /** The parts between two offsets that would have to be read from the device. */
    List<Mapping.Range> missing(long from, long to) {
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
        try {
            pageFile.mapping().advise(Advice.DONT_NEED, range.offset(), range.length());
            pageFile.file().dropCache(range.offset(), range.length());
        } catch (IOException _) {
            // The kernel evicts the pages when it needs their memory.
        }
    }
}
