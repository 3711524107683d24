package dev.plinth.mvcc;

import dev.plinth.mvcc.error.MvccException;
import dev.plinth.mvcc.quota.LiveKeys;
import org.jspecify.annotations.Nullable;

/**
 * Reads the store's state as of the call of {@link KeyValueStore#read}. The view <em>pins</em> that
 * version of the key index, write buffer and database file, so that later writes do not change it.
 * One thread at a time may use it; another one may close it.
 *
 * <p>While a view is open, no memory or page that it can see is reused, so close it soon. To read a
 * long list, read a chunk, close the view, and open the next one at the first chunk's revision. The
 * next read may then fail because that revision was compacted meanwhile.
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
     * Reads a range like {@link #range}, but limits the heap that a keys-only query takes. Only
     * such a query copies its pairs to the heap; complete pairs stay where they are stored.
     *
     * @param copiedBytesMax the limit for the total encoded size of these copies. The last copy may
     *     cross it
     * @return null if the query would have to hold more copies at a time than that limit allows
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
