package dev.plinth.mvcc;

import dev.plinth.mvcc.RangeQuery.KeysOnly;
import dev.plinth.mvcc.RangeQuery.SortOrder;
import dev.plinth.mvcc.RangeQuery.SortTarget;
import dev.plinth.mvcc.codec.KeyValueEncoder;
import dev.plinth.mvcc.error.MvccException;
import dev.plinth.mvcc.index.IndexReader;
import dev.plinth.mvcc.index.KeyState;
import dev.plinth.mvcc.quota.LiveKeys;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/**
 * Runs range queries on one state of the store. It follows etcd's behaviour exactly, even where it
 * is odd: if a request names a field to sort by but no order, the limit is applied before sorting.
 *
 * <p>A query with a limit needs memory in proportion to that limit, however many keys it examines.
 * It reads only the pairs that it returns, unless it sorts by value.
 */
final class RangeReader {
    private final IndexReader index;
    private final ValueLocator values;

    RangeReader(IndexReader index, ValueLocator values) {
        this.index = index;
        this.values = values;
    }

    /**
     * Runs a query.
     *
     * @param root the root node of the index as of {@code currentRevision}
     * @throws MvccException compacted or future revision
     */
    RangeResult range(RangeQuery query, int root, long currentRevision, long compactRevision) {
        return read(
                query,
                Long.MAX_VALUE,
                root,
                currentRevision,
                compactRevision,
                /* countsAllKeys= */ true);
    }

    /**
     * Runs a query. The pairs of a keys-only query are copied to the heap. Returns null if these
     * copies would exceed {@code copiedBytesMax}.
     */
    @Nullable RangeResult rangeWithinCopyLimit(
            RangeQuery query,
            long copiedBytesMax,
            int root,
            long currentRevision,
            long compactRevision) {
        RangeResult result =
                read(
                        query,
                        copiedBytesMax,
                        root,
                        currentRevision,
                        compactRevision,
                        /* countsAllKeys= */ true);
        return result.hasHitCopyLimit() ? null : result;
    }

    /**
     * Reads a part of a longer list. Unlike {@link #range}, it does not count the keys after the
     * point where the scan stops.
     */
    RangeResult rangePart(
            RangeQuery query,
            long copiedBytesMax,
            int root,
            long currentRevision,
            long compactRevision) {
        return read(
                query,
                copiedBytesMax,
                root,
                currentRevision,
                compactRevision,
                /* countsAllKeys= */ false);
    }

    LiveKeys liveKeys(int root, long currentRevision) {
        return new IndexedLiveKeys(index, values, root, currentRevision);
    }

    /**
     * Whether the value of {@code key} at {@code atRevision} comes from the put with revision
     * {@code main} and sub-revision {@code sub}.
     */
    boolean isLivePutAt(int root, byte[] key, long atRevision, long main, int sub) {
        KeyState found = new KeyState();
        return index.find(root, key, atRevision, found)
                && found.modRevision == main
                && found.subRevision == sub;
    }

    private RangeResult read(
            RangeQuery query,
            long copiedBytesMax,
            int root,
            long currentRevision,
            long compactRevision,
            boolean countsAllKeys) {
        if (query.revision() > currentRevision) {
            throw MvccException.Reason.FUTURE_REVISION.exception();
        }
        long atRevision = query.revision() <= 0 ? currentRevision : query.revision();
        if (atRevision < compactRevision) {
            throw MvccException.Reason.COMPACTED.exception();
        }
        RangeResult result = new RangeResult(currentRevision);
        if (query.countOnly()) {
            result.setCount(count(query, root, atRevision, currentRevision));
            return result;
        }
        Collector collector = new Collector(query, copiedBytesMax, result);
        index.scan(root, query.key(), query.end(), atRevision, collector);
        if (result.hasHitCopyLimit()) {
            result.setCount(result.size());
        } else if (collector.visitsAllKeys) {
            result.setCount(collector.visitedKeys);
        } else {
            result.setCount(
                    countsAllKeys
                            ? count(query, root, atRevision, currentRevision)
                            : result.size());
        }
        if (query.target() != SortTarget.KEY) {
            result.sort(query.target(), query.order() == SortOrder.DESCEND);
        } else if (query.order() == SortOrder.DESCEND) {
            result.reverse();
        }
        result.truncate(query.limit());
        if (collector.source == Source.PAIR_LATER) {
            result.locate(values);
        }
        if (query.keys() != KeysOnly.NO && collector.source != Source.INDEX) {
            result.clearValues(copiedBytesMax);
        }
        return result;
    }

    private long count(RangeQuery query, int root, long atRevision, long currentRevision) {
        return atRevision == currentRevision
                ? index.countNewest(root, query.key(), query.end())
                : index.countAt(root, query.key(), query.end(), atRevision);
    }

    /** Where the bytes of an entry come from. */
    private enum Source {
        /** A pair without a value, which is built from the index alone. */
        INDEX,
        /** The stored pair, which is looked up during the scan. */
        PAIR_NOW,
        /** The stored pair, which is looked up only after the limit has been applied. */
        PAIR_LATER;

        static Source of(RangeQuery query) {
            if (query.target() == SortTarget.VALUE) {
                // Sorting by value needs the values, even if they are not returned.
                return PAIR_NOW;
            }
            return query.keys() == KeysOnly.FROM_INDEX ? INDEX : PAIR_LATER;
        }
    }

    /** Adds the keys of a scan to a result, except those that the filter or the limit excludes. */
    private final class Collector implements IndexReader.Visitor {
        private final RangeQuery query;
        private final RangeResult result;
        private final Source source;

        /** One more than the limit; 0 if there is no limit. */
        private final int entriesToCollect;

        private final boolean stopsEarly;

        /** When the result has this many entries, those beyond the limit are dropped. */
        private final long heldEntriesMax;

        private final long copiedBytesMax;
        private long copiedBytes;

        /** Number of keys visited, including those that the filter rejects. */
        private long visitedKeys;

        /** Becomes false when the limit ends the scan early. */
        private boolean visitsAllKeys = true;

        Collector(RangeQuery query, long copiedBytesMax, RangeResult result) {
            this.query = query;
            this.copiedBytesMax = copiedBytesMax;
            this.result = result;
            this.source = Source.of(query);
            this.entriesToCollect = query.entriesToCollect();
            this.stopsEarly = query.stopsEarly();
            this.heldEntriesMax = query.heldKeysMax();
        }

        /** Handles the next key of the scan. Returns whether to continue. */
        @Override
        public boolean visit(IndexReader reader, KeyState state) {
            visitedKeys++;
            if (!query.filter().accepts(state.createRevision, state.modRevision)) {
                return true;
            }
            if (copiedBytes > copiedBytesMax) {
                result.markCopyLimitHit(); // the copies would take too much memory
                return false;
            }
            add(reader, state);
            if (entriesToCollect > 0 && stopsEarly) {
                visitsAllKeys = result.size() < entriesToCollect;
            } else if (entriesToCollect > 0
                    && result.size() > entriesToCollect
                    && result.size() >= heldEntriesMax) {
                dropSurplus();
            }
            return visitsAllKeys;
        }

        private void add(IndexReader reader, KeyState state) {
            switch (source) {
                case INDEX -> {
                    byte[] pair =
                            KeyValueEncoder.keyOnly(
                                    reader.currentKey(),
                                    state.createRevision,
                                    state.modRevision,
                                    state.version);
                    result.add(state, MemorySegment.ofArray(pair), 0, pair.length);
                    copiedBytes += pair.length;
                }
                case PAIR_NOW -> {
                    values.locate(state.modRevision, state.subRevision, result.usedPages());
                    result.add(state, values.memory, values.offset, values.length);
                }
                case PAIR_LATER -> result.addUnlocated(state);
            }
        }

        /**
         * Drops the collected entries that the limit will cut off anyway. Sorting is stable, so
         * equal entries stay in key order, as if all were sorted at once.
         */
        private void dropSurplus() {
            if (query.target() == SortTarget.KEY) {
                // The order is descending, because an ascending scan would have stopped early.
                result.keepLast(entriesToCollect);
            } else {
                result.sort(query.target(), query.order() == SortOrder.DESCEND);
                result.truncate(entriesToCollect);
            }
            copiedBytes = 0;
            for (int i = 0; source == Source.INDEX && i < result.size(); i++) {
                copiedBytes += result.encodedSize(i);
            }
        }
    }
}
