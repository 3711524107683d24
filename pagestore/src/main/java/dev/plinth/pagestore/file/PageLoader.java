package dev.plinth.pagestore.file;

import dev.plinth.pagestore.error.NotCachedException;
import dev.plinth.walio.io.Advice;
import dev.plinth.walio.io.Mapping;
import java.io.IOException;
import java.util.LinkedHashSet;
import java.util.SequencedSet;

/**
 * Brings pages into memory with a system call, before Java code touches them. A thread that waits
 * in a page fault cannot reach a safepoint, so the next garbage collection would stop all threads
 * until the device answers. A thread in a system call stops nobody else.
 *
 * <p>One call of {@code mincore} tells which of 64 adjacent pages are cached, and the answer holds
 * until {@link #forgetAll}. A page that the kernel evicts before then still causes a fault.
 *
 * <p>It does nothing until it is {@linkplain #enable enabled}. Any thread may call it.
 */
public final class PageLoader {
    private static final int GROUP_PAGES = Long.SIZE;

    private final PageFile pageFile;

    /** The pages that were seen in the cache. {@link CheckedPages} serves as a plain set here. */
    private final CheckedPages cached = new CheckedPages();

    /** The numbers of the loads in progress, oldest first. Guarded by its own lock. */
    private final SequencedSet<Long> loads = new LinkedHashSet<>();

    private long lastLoad;
    private volatile long oldestLoad;
    private volatile boolean isEnabled;

    PageLoader(PageFile pageFile) {
        this.pageFile = pageFile;
    }

    public void enable() {
        isEnabled = true;
        makeRoomFor(pageFile.fileBytes() / pageFile.pageSize());
    }

    /** Lets the set of cached pages hold all pages below {@code highWaterMark}. */
    synchronized void makeRoomFor(long highWaterMark) {
        if (isEnabled) {
            cached.ensureCapacity(highWaterMark);
        }
    }

    /** The pages that count as cached. */
    public CheckedPages cachedPages() {
        return cached;
    }

    /** Makes each page need another look at its next use. */
    synchronized void forgetAll() {
        cached.clear();
    }

    /** Notes that a range of the file is about to leave the cache. */
    void forget(Mapping.Range range) {
        if (isEnabled) {
            long end = Math.ceilDiv(range.offset() + range.length(), pageFile.pageSize());
            for (long page = range.offset() / pageFile.pageSize(); page < end; page++) {
                cached.remove(page);
                // A reader does not ask for a page that counts as validated.
                pageFile.checkedPages().remove(page);
            }
        }
    }

    /** A number for the load that has been in progress for longest; 0 if none is. */
    public long oldestLoad() {
        return oldestLoad;
    }

    /**
     * Waits until these pages of the file are in memory.
     *
     * @throws NotCachedException if they are not, and the caller may not wait
     */
    void require(long first, long count, boolean mayWait) {
        if (isEnabled && !areCached(first, count)) {
            if (!mayWait) {
                throw new NotCachedException();
            }
            load(first, count);
        }
    }

    boolean isEnabled() {
        return isEnabled;
    }

    private boolean areCached(long first, long count) {
        for (long page = first; page < first + count; page++) {
            if (!cached.contains(page) && (askKernel(page) & 1L << page) == 0) {
                return false;
            }
        }
        return true;
    }

    /** Returns one bit for each page in this page's group, which is set if it is cached. */
    private long askKernel(long page) {
        int pageSize = pageFile.pageSize();
        long first = page - page % GROUP_PAGES;
        long end = first + GROUP_PAGES;
        long bits = -1L;
        for (Mapping.Range gap :
                pageFile.cache().uncachedRanges(first * pageSize, end * pageSize)) {
            long gapEnd = Math.min(end, Math.ceilDiv(gap.offset() + gap.length(), pageSize));
            for (long absent = Math.max(first, gap.offset() / pageSize);
                    absent < gapEnd;
                    absent++) {
                bits &= ~(1L << absent);
            }
        }
        cached.addGroup(first, bits);
        return bits;
    }

    private void load(long first, long count) {
        Long load;
        synchronized (loads) {
            load = ++lastLoad;
            loads.add(load);
            oldestLoad = loads.getFirst();
        }
        try {
            int pageSize = pageFile.pageSize();
            pageFile.mapping().advise(Advice.POPULATE_READ, first * pageSize, count * pageSize);
            for (long page = first; page < first + count; page++) {
                cached.add(page);
            }
        } catch (IOException _) {
            // The access that follows reads the pages, or reports why it cannot.
        } finally {
            synchronized (loads) {
                loads.remove(load);
                oldestLoad = loads.isEmpty() ? 0 : loads.getFirst();
            }
        }
    }
}
