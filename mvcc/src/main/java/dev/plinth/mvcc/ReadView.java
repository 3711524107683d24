package dev.plinth.mvcc;

import dev.plinth.mvcc.error.MvccException;
import dev.plinth.mvcc.quota.LiveKeys;
import org.jspecify.annotations.Nullable;

/**
 * The store's state at the time of {@link KeyValueStore#read}: a pinned version of the index, write
 * buffer and database file. One thread at a time may use it; another one may close it.
 *
 * <p>While a view is open, nothing that it can see is reused, so keep it short. To read a long
 * list, read a chunk, close the view, and open the next one at the first chunk's revision. That may
 * then fail because the revision was compacted.
 */
public sealed interface ReadView extends AutoCloseable permits PinnedView, WriteView {

    /** The current revision in this view. */
    long revision();

    /** The compaction revision in this view; -1 if there was no compaction. */
    long compactRevision();

    /**
     * Reads a range.
     *
     * @throws MvccException {@link MvccException.Reason#COMPACTED} or {@link
     *     MvccException.Reason#FUTURE_REVISION}
     */
    RangeResult range(RangeQuery query);

    /**
     * Reads a part of a longer list. Like {@link #range}, but does not count the keys after the
     * limit. At an older revision, counting would have to visit all of them.
     *
     * @throws MvccException like {@link #range}
     */
    RangeResult piece(RangeQuery query);

    /**
     * Like {@link #range}, but limits the heap for a keys-only query. Its pairs are copies on the
     * heap, while complete pairs stay where they are stored.
     *
     * @param copiedBytesMax the encoded size of these copies, which the last one may exceed
     * @return null if the query has to hold more of them at a time
     */
    @Nullable RangeResult rangeWithin(RangeQuery query, long copiedBytesMax);

    /**
     * Like {@link #piece}, but a keys-only query ends once its copied pairs exceed {@code
     * copiedBytesMax}. {@link RangeResult#more} tells whether others follow. Only for queries in
     * key order.
     */
    RangeResult pieceWithin(RangeQuery query, long copiedBytesMax);

    /** The live keys in this view. Valid while the view is open; one thread at a time. */
    LiveKeys liveKeys();

    /**
     * Releases everything that the view pins. Do not use its results afterwards. Closing twice does
     * nothing.
     */
    @Override
    void close();
}
