package dev.plinth.server.backup;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.walio.io.Clock;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;

/**
 * The memory of the journals, in which the keyspaces keep their latest changes for the backup. A
 * journal takes pages as it grows. When the journals together hold more than the budget, old
 * entries are dropped first, and then the entries of the largest journals. Each journal is assured
 * of an equal share of half the budget, so a flood of writes in one keyspace never displaces the
 * latest changes of another. Any thread.
 */
final class JournalPool implements AutoCloseable {
    static final int PAGE_BYTES = 4 << 10;

    private static final int SLAB_PAGES = 64;

    /**
     * The age at which an entry counts as old. A leader has uploaded it by then, unless the
     * backup's target is failing.
     */
    private static final long OLD_MILLIS = 30_000;

    /**
     * The maximum size of the part of a journal that is saved for the next start. That start has to
     * read it from the keyspace's database.
     */
    private static final long SAVED_BYTES_MAX = 2 << 20;

    private record JournalUsage(Journal journal, long bytes) {}

    private final long budgetBytes;
    private final Clock clock;
    private final Set<Journal> journals = ConcurrentHashMap.newKeySet();
    private final ReentrantLock trimLock = new ReentrantLock();
    private final AtomicLong usedPages = new AtomicLong();

    // Guarded by this.
    private final Arena arena = Arena.ofShared();
    private final Deque<MemorySegment> free = new ArrayDeque<>();

    JournalPool(long budgetBytes, Clock clock) {
        this.budgetBytes = budgetBytes;
        this.clock = clock;
    }

    /**
     * Creates a keyspace's journal. Call {@link #enforceBudget} after each entry, and {@link
     * #remove} after the last one.
     */
    Journal add(Supplier<Backend> backend, KeyValueStore store) {
        Journal journal = new Journal(backend, store, clock, new PagedRing());
        journals.add(journal);
        return journal;
    }

    void remove(Journal journal) {
        journals.remove(journal);
        journal.clear();
    }

    long usedBytes() {
        return usedPages.get() * PAGE_BYTES;
    }

    private long assuredBytesPerJournal() {
        return budgetBytes / (2L * Math.max(1, journals.size()));
    }

    /** Makes room if necessary. The caller must not hold the lock of a journal. */
    void enforceBudget() {
        // The first and the last page of each journal are only partly used.
        if (usedBytes() > budgetBytes + 2L * PAGE_BYTES * journals.size() && trimLock.tryLock()) {
            try {
                makeRoom();
            } finally {
                trimLock.unlock();
            }
        }
    }

    private void makeRoom() {
        // Aim a little below the budget, so that the next entry does not need this again.
        long wantedBytes = budgetBytes - budgetBytes / 16;
        long excess = journals.stream().mapToLong(Journal::heldBytes).sum() - wantedBytes;
        long oldBeforeMillis = clock.wallMillis() - OLD_MILLIS;
        // First drop only old entries, beginning with the largest journal.
        for (JournalUsage usage : smallestFirst().reversed()) {
            if (excess > 0) {
                excess -=
                        usage.journal()
                                .trim(
                                        Math.max(assuredBytesPerJournal(), usage.bytes() - excess),
                                        oldBeforeMillis);
            }
        }
        if (excess <= 0) {
            return;
        }
        // Dropping old entries was not enough. So divide the budget equally. What a small journal
        // does not need goes to the larger ones.
        List<JournalUsage> usages = smallestFirst();
        long leftBytes = wantedBytes;
        for (int i = 0; i < usages.size(); i++) {
            JournalUsage usage = usages.get(i);
            long partBytes = leftBytes / (usages.size() - i);
            var _ = usage.journal().trim(partBytes, /* beforeMillis= */ Long.MAX_VALUE);
            leftBytes -= Math.min(partBytes, usage.bytes());
        }
    }

    private List<JournalUsage> smallestFirst() {
        return journals.stream()
                .map(journal -> new JournalUsage(journal, journal.heldBytes()))
                .sorted(Comparator.comparingLong(JournalUsage::bytes))
                .toList();
    }

    private synchronized MemorySegment takePage() {
        if (free.isEmpty()) {
            MemorySegment slab = arena.allocate((long) SLAB_PAGES * PAGE_BYTES);
            for (long at = 0; at < slab.byteSize(); at += PAGE_BYTES) {
                free.add(slab.asSlice(at, PAGE_BYTES));
            }
        }
        usedPages.incrementAndGet();
        return free.pop();
    }

    private synchronized void returnPage(MemorySegment page) {
        usedPages.decrementAndGet();
        free.push(page);
    }

    /** Frees the memory. Remove all journals first. */
    @Override
    public synchronized void close() {
        arena.close();
    }

    /**
     * A ring buffer of pages from the pool. Reads hold its lock too, because a page that is
     * released during a read could be reused by another keyspace.
     */
    private final class PagedRing implements RingBuffer {
        /**
         * The pages from {@link #firstPage} to below {@link #nextPage}. A page's number is its
         * position divided by the page size, and its index here is that number modulo the length.
         */
        private MemorySegment[] pages = new MemorySegment[2];

        private long firstPage;
        private long nextPage;
        private long end;

        @Override
        public long capacity() {
            return budgetBytes;
        }

        @Override
        public synchronized long expectedCapacity() {
            return Math.max(assuredBytesPerJournal(), (nextPage - firstPage) * PAGE_BYTES);
        }

        @Override
        public long savedBytesMax() {
            return Math.min(budgetBytes, SAVED_BYTES_MAX);
        }

        @Override
        public synchronized long end() {
            return end;
        }

        private MemorySegment page(long number) {
            return pages[(int) (number % pages.length)];
        }

        @Override
        public synchronized void append(MemorySegment source, long at, long length) {
            for (long done = 0; done < length; ) {
                long number = end / PAGE_BYTES;
                if (number == nextPage) {
                    addPage();
                }
                long offset = end % PAGE_BYTES;
                long bytes = Math.min(length - done, PAGE_BYTES - offset);
                MemorySegment.copy(source, at + done, page(number), offset, bytes);
                done += bytes;
                end += bytes;
            }
        }

        private void addPage() {
            if (nextPage - firstPage == pages.length) {
                MemorySegment[] larger = new MemorySegment[2 * pages.length];
                for (long number = firstPage; number < nextPage; number++) {
                    larger[(int) (number % larger.length)] = page(number);
                }
                pages = larger;
            }
            pages[(int) (nextPage++ % pages.length)] = takePage();
        }

        @Override
        public synchronized void read(long position, MemorySegment target, long length) {
            if (position < firstPage * PAGE_BYTES || position + length > nextPage * PAGE_BYTES) {
                // These bytes are no longer held. The target stays unchanged.
                return;
            }
            for (long done = 0; done < length; ) {
                long offset = (position + done) % PAGE_BYTES;
                long bytes = Math.min(length - done, PAGE_BYTES - offset);
                MemorySegment.copy(
                        page((position + done) / PAGE_BYTES), offset, target, done, bytes);
                done += bytes;
            }
        }

        @Override
        public synchronized void release(long position) {
            boolean isEmpty = position == end;
            long keptPage = isEmpty ? nextPage : position / PAGE_BYTES;
            while (firstPage < keptPage) {
                returnPage(page(firstPage++));
            }
            if (isEmpty) {
                firstPage = end / PAGE_BYTES;
                nextPage = firstPage;
            }
        }
    }
}
