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
 * Finds the stored pair of a revision: recent ones in the write buffer, older ones in the page
 * store. Reuses internal objects, so it allocates nothing per lookup and belongs to one thread.
 */
final class ValueLocator {
    private final byte[] searchKey = new byte[RevisionKey.PUT_BYTES];
    private final ByteView view = new ByteView();
    private final RevisionSegment[] segments;
    private final Generation generation;

    // Where the last located pair is.
    MemorySegment memory = MemorySegment.NULL;
    long offset;
    int length;

    /** The caller must load the segments before the generation, and keep the epoch pinned. */
    ValueLocator(RevisionSegment[] segments, Generation generation) {
        this.segments = segments;
        this.generation = generation;
    }

    /**
     * Points to the pair of a put.
     *
     * @param used gets the pair's leaf. Its branches do not matter: a revision has only one pair
     * @throws StoreCorruptedException if the index contains the revision but the database does not
     */
    void locate(long main, int sub, UsedPages used) {
        for (int i = segments.length - 1; i >= 0; i--) {
            RevisionSegment segment = segments[i];
            if (segment.reaches(main, sub)) {
                int entry = segment.entry(main, sub);
                memory = segment.memory(entry);
                offset = segment.offset(entry);
                length = segment.length(entry);
                return;
            }
        }
        RevisionKey.write(searchKey, main, sub);
        Bucket pairs = generation.bucket(SchemaBucket.KEY);
        if (!pairs.get(searchKey, view, used)) {
            // If a damaged page hides the pair, this names it.
            var _ = pairs.cursor(used).seek(searchKey);
            used.recheck();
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
