package dev.plinth.mvcc;

import dev.plinth.mvcc.backend.Generation;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.buffer.RevisionSegment;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.ByteView;
import dev.plinth.pagestore.UsedPages;
import java.lang.foreign.MemorySegment;
import java.util.Locale;

/**
 * Finds the key-value pair that a put has stored, given the revision of that put. Recent pairs are
 * in the write buffer, and older ones in the page store (the database file). Reuses internal
 * objects, so it allocates nothing per lookup and belongs to one thread.
 */
final class ValueLocator {
    private final byte[] searchKey = new byte[RevisionKey.PUT_BYTES];
    private final ByteView view = new ByteView();

    /** The parts of the write buffer, oldest first. */
    private final RevisionSegment[] segments;

    /** The page store's state after the last flush. */
    private final Generation generation;

    private final boolean mayWait;

    // Where the last located pair is.
    MemorySegment memory = MemorySegment.NULL;
    long offset;
    int length;

    /**
     * The caller must load the segments before the generation. In the other order, a flush between
     * the two loads could leave a pair in neither of them. The caller must also keep an epoch
     * pinned, so that their memory is not reused.
     *
     * @param mayWait whether to wait for a page that is not cached, instead of throwing
     */
    ValueLocator(RevisionSegment[] segments, Generation generation, boolean mayWait) {
        this.mayWait = mayWait;
        this.segments = segments;
        this.generation = generation;
    }

    /**
     * Sets {@link #memory}, {@link #offset} and {@link #length} to the pair of the put with
     * revision {@code main} and sub-revision {@code sub}.
     *
     * @param usedPages gets the leaf page with the pair, so that the caller can check it for damage
     *     after reading. The branch pages need no check: a revision has only one pair, so a wrong
     *     path cannot find another one
     * @throws StoreCorruptedException if the index contains the revision but the database does not
     */
    void locate(long main, int sub, UsedPages usedPages) {
        for (int i = segments.length - 1; i >= 0; i--) {
            RevisionSegment segment = segments[i];
            // The newest segment that begins at or before the revision contains it.
            if (segment.startsAtOrBefore(main, sub)) {
                int entry = segment.entry(main, sub);
                memory = segment.memory(entry);
                offset = segment.offset(entry);
                length = segment.length(entry);
                return;
            }
        }
        RevisionKey.write(searchKey, main, sub);
        Bucket pairs = generation.bucket(SchemaBucket.KEY);
        boolean isFound =
                mayWait
                        ? pairs.get(searchKey, view, usedPages)
                        : pairs.getIfCached(searchKey, view, usedPages);
        if (!isFound) {
            // Search again, and check every page on the path. If a damaged page hides the pair,
            // that throws an error which names the page.
            var _ = pairs.cursor(usedPages).seek(searchKey);
            usedPages.recheck();
            throw new StoreCorruptedException(
                    String.format(
                            Locale.ROOT,
                            "revision %d.%d is in the index but not in bucket key",
                            main,
                            sub));
        }
        memory = view.segment();
        offset = view.offset();
        length = view.length();
    }
}
