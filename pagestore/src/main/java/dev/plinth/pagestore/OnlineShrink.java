package dev.plinth.pagestore;

import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.BucketHeader;
import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.tree.BucketPath;
import dev.plinth.pagestore.tree.Rearrangement;
import java.lang.foreign.MemorySegment;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * Makes a database file smaller while it is in use, which is how a member defragments without a
 * pause. Each step is a normal, short write transaction. It moves some pages from the end of the
 * file to free pages near the start, and merges half-empty leaves. Once the last pages are free and
 * no reader or checkpoint needs them, it truncates the file. Reading and writing continue in
 * between.
 *
 * <p>The search for pages to move runs in a read transaction, so it does not block the writer. A
 * step skips a page that has changed since the search.
 *
 * <p>Pages that readers or the last checkpoint can still see cannot be released. With {@link
 * Durability#AT_CHECKPOINT}, progress therefore requires a checkpoint between steps.
 *
 * <p>A step moves at most {@code pagesMax} pages and their parents. Use an object from one thread.
 */
public final class OnlineShrink {
    /**
     * How many pages at the end of the file one search covers, and how many merges of leaves it
     * finds at most. This limits the memory for the queued work.
     */
    private static final int SEARCH_PAGES_MAX = 100_000;

    /** How much to truncate at a time, because commits have to wait meanwhile. */
    private static final long TRUNCATE_BYTES_MAX = 8L << 20;

    /**
     * How many pages a step examines for each page that it may move. Not all pages fit elsewhere.
     */
    private static final int ATTEMPTS_PER_PAGE = 8;

    /**
     * The shrunken file keeps some free pages for the next commits: a tenth of the number of used
     * pages, plus this many. A tiny database keeps fewer, or most of its file would stay free.
     */
    private static final long SLACK_PAGES = 16;

    /**
     * A node of at least this many pages may move to any lower place, even one beyond {@link
     * #targetEnd}. There may not be enough adjacent free pages below {@code targetEnd}, and one
     * large value must not keep the file large.
     */
    private static final long LONG_RUN_PAGES = 8;

    /** How full a page of merged leaves becomes; the rest is room for changes. */
    private static final double FILL_FRACTION = 0.9;

    private final Database database;
    private final int searchPagesMax;
    private final long truncateBytesMax;
    private final Deque<Candidate> candidates = new ArrayDeque<>();

    /** Pages from here on have to move. */
    private long targetEnd;

    /** Whether the last search covered all pages beyond the size that the file should reach. */
    private boolean hasSearchedWholeTail;

    /** Whether the next step can use the result of the last search, even if that found nothing. */
    private boolean hasFreshSearch;

    private volatile long syncNanos;

    /**
     * A page to move, or adjacent leaves to merge, identified by their bucket and a key in them.
     *
     * @param path their bucket
     * @param leavesToMerge how many leaves to merge; 0 for a page to move
     * @param page where the page to move was found; 0 for leaves to merge
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    private record Candidate(BucketPath path, byte[] key, int leavesToMerge, long page) {}

    /** Creates a shrink; nothing happens before the first step. */
    public OnlineShrink(Database database) {
        this(database, SEARCH_PAGES_MAX, TRUNCATE_BYTES_MAX);
    }

    /** Creates a shrink with its own limit on how much to truncate at a time. */
    public OnlineShrink(Database database, long truncateBytesMax) {
        this(database, SEARCH_PAGES_MAX, truncateBytesMax);
    }

    /**
     * Creates a shrink with the given limits instead of the defaults.
     *
     * @param searchPagesMax how many pages at the end of the file one search covers
     * @param truncateBytesMax how much to truncate at a time
     */
    public OnlineShrink(Database database, int searchPagesMax, long truncateBytesMax) {
        this.database = database;
        this.searchPagesMax = searchPagesMax;
        this.truncateBytesMax = truncateBytesMax;
    }

    /**
     * The result of a step.
     *
     * @param movedPages number of pages written to another place, moved or merged
     * @param trimmedPages number of pages no longer part of the database
     * @param cut whether the file was truncated
     * @param fileBytes current size of the file
     * @param endsPass whether this step completed the work found by the last search
     * @param finished whether nothing is left to move; some pages may still wait for readers
     */
    public record Step(
            long movedPages,
            long trimmedPages,
            boolean cut,
            long fileBytes,
            boolean endsPass,
            boolean finished) {
        /**
         * @deprecated use the canonical constructor
         */
        @Deprecated(since = "0.2.0")
        @SuppressWarnings("InlineMeSuggester")
        public Step(
                long movedPages, long trimmedPages, boolean cut, long fileBytes, boolean finished) {
            this(movedPages, trimmedPages, cut, fileBytes, /* endsPass= */ finished, finished);
        }

        /** Whether the step moved pages or made the database or its file smaller. */
        public boolean hasProgressed() {
            return movedPages > 0 || trimmedPages > 0 || cut;
        }
    }

    /**
     * Finds work for the next steps, unless there is some left. This reads all trees. {@link #step}
     * does it if necessary, but a caller that holds a lock during its steps should search before it
     * takes the lock.
     */
    public void search() {
        if (candidates.isEmpty() && !hasFreshSearch) {
            findCandidates();
            hasFreshSearch = true;
        }
    }

    /**
     * Moves at most about {@code pagesMax} pages, then truncates a piece of the free end of the
     * file.
     */
    public Step step(int pagesMax) {
        database.commitWriter()
                .setMustReuseFreePages(
                        true); // commits now use free pages instead of growing the file
        search();
        hasFreshSearch = false;
        boolean isNothingToMove = candidates.isEmpty() && hasSearchedWholeTail;
        long moved = 0;
        long trimmed;
        try (WriteTransaction transaction = database.beginWrite()) {
            // Give up the free pages at the end, and make this commit use the lowest free pages.
            trimmed = transaction.trimAndPreferLowest();
            int attempts = pagesMax * ATTEMPTS_PER_PAGE;
            while (moved < pagesMax && attempts-- > 0 && !candidates.isEmpty()) {
                moved += moveOrMerge(transaction, candidates.removeFirst());
            }
            if (moved > 0 || trimmed > 0) {
                transaction.commit();
                // Only one thread runs steps; others just read the sum.
                long before = syncNanos;
                syncNanos = before + transaction.stats().syncNanos();
            }
        }
        boolean hasTruncated = truncate();
        boolean isDone = isNothingToMove && trimmed == 0 && !hasTruncated;
        database.commitWriter().setMustReuseFreePages(!isDone);
        return new Step(
                moved,
                trimmed,
                hasTruncated,
                database.pageFile().fileBytes(),
                /* endsPass= */ candidates.isEmpty(),
                isDone);
    }

    /**
     * Truncates a piece of the free end of the file, without moving pages. Returns false if there
     * is nothing to truncate.
     */
    public boolean truncate() {
        return database.truncate(truncateBytesMax);
    }

    /**
     * Total duration of the syncs in all steps so far, during which other commits had to wait. Any
     * thread may call this.
     */
    public long syncNanos() {
        return syncNanos;
    }

    /** Moves or merges pages. Returns how many it wrote; 0 if the candidate is outdated. */
    private long moveOrMerge(WriteTransaction transaction, Candidate candidate) {
        Bucket bucket = transaction.root();
        for (byte[] name : candidate.path.names()) {
            bucket = bucket.bucket(name);
            if (bucket == null) {
                return 0;
            }
        }
        Rearrangement rearrangement = new Rearrangement(bucket.tree());
        if (candidate.leavesToMerge > 0) {
            bucket.setFillPercent(FILL_FRACTION);
            return rearrangement.mergeLeaves(
                    candidate.key, candidate.leavesToMerge, transaction.pageSink());
        }
        // The lambda says whether a node of so many pages has room at a lower place.
        return rearrangement.relocate(
                candidate.key,
                targetEnd,
                pages ->
                        database.commitWriter()
                                .freelist()
                                .hasRunBelow(
                                        pages < LONG_RUN_PAGES ? targetEnd : candidate.page,
                                        pages));
    }

    // ---------------------------------------------------------------- what to move

    private void findCandidates() {
        try (ReadTransaction transaction = database.beginRead()) {
            Stats stats = database.stats();
            long end = transaction.sizeBytes() / database.pageSize();
            long used = end - stats.freePages() - stats.pendingPages();
            long wantedEnd = used + used / 10 + Math.min(SLACK_PAGES, used / 2);
            // The file can only be truncated once all pages at its end have moved. So if there is
            // too much for one search, the last pages come first.
            targetEnd = Math.max(wantedEnd, end - searchPagesMax);
            hasSearchedWholeTail = targetEnd == wantedEnd;
            new Search(transaction.pages()).run(transaction.state().meta().root());
        }
    }

    /**
     * Searches all trees of a state for pages to move (those from the target end on) and leaves to
     * merge.
     */
    private final class Search {
        private final Pages pages;
        private final MemorySegment map;
        private final LeafMergeFinder mergeFinder;
        private int mergesFound;

        /** The buckets that the search of the current tree has found. */
        private final List<Nested> found = new ArrayList<>();

        private record Nested(BucketPath path, long root) {}

        Search(Pages pages) {
            this.pages = pages;
            this.map = pages.map();
            this.mergeFinder = new LeafMergeFinder(pages, FILL_FRACTION);
        }

        void run(long root) {
            // Buckets nest too deep for the thread's stack.
            Deque<Nested> waiting = new ArrayDeque<>(List.of(new Nested(BucketPath.TOP, root)));
            while (!waiting.isEmpty()) {
                Nested bucket = waiting.pop();
                searchTree(bucket.path, bucket.root, new byte[0], /* depth= */ 0);
                found.reversed().forEach(waiting::push);
                found.clear();
            }
        }

        /**
         * Adds the candidates in the subtree at a page. A search for {@code key} leads to that
         * page.
         */
        private void searchTree(BucketPath path, long page, byte[] key, int depth) {
            if (depth > Pages.DEPTH_MAX) {
                throw pages.corrupted(page, "tree too deep: a cycle of pages");
            }
            long offset = pages.locate(page);
            boolean leaf = PageHeader.isLeaf(map, offset);
            int count = PageHeader.count(map, offset);
            if (page >= targetEnd) {
                candidates.add(new Candidate(path, key, /* leavesToMerge= */ 0, page));
            }
            if (!leaf && mergesFound < searchPagesMax) {
                mergeFinder.find(
                        offset, (first, leaves) -> addMergeCandidate(path, offset, first, leaves));
            }
            for (int i = 0; i < count; i++) {
                if (leaf) {
                    noteNestedBucket(path, page, LeafPage.element(offset, i));
                } else {
                    long child = BranchPage.child(map, BranchPage.element(offset, i));
                    searchTree(path, child, childKey(offset, i), depth + 1);
                }
            }
        }

        private void addMergeCandidate(BucketPath path, long branch, int first, int leaves) {
            mergesFound++;
            candidates.add(new Candidate(path, childKey(branch, first), leaves, /* page= */ 0));
        }

        private byte[] childKey(long branch, int index) {
            long element = BranchPage.element(branch, index);
            return Bytes.copy(
                    map, BranchPage.keyOffset(map, element), BranchPage.keySize(map, element));
        }

        private void noteNestedBucket(BucketPath path, long page, long element) {
            if (!LeafPage.isBucket(map, element)) {
                return;
            }
            if (LeafPage.valueSize(map, element) < BucketHeader.SIZE) {
                throw pages.corrupted(page, "bucket value is shorter than its header");
            }
            long root = BucketHeader.root(map, LeafPage.valueOffset(map, element));
            if (root != 0) { // otherwise, the bucket is stored in this page
                byte[] name =
                        Bytes.copy(
                                map,
                                LeafPage.keyOffset(map, element),
                                LeafPage.keySize(map, element));
                found.add(new Nested(path.child(name, root, pages), root));
            }
        }
    }
}
