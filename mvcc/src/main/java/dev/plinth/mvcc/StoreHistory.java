package dev.plinth.mvcc;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.Generation;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.buffer.RevisionSegment;
import dev.plinth.mvcc.codec.KeyValueView;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.mvcc.watch.History;
import dev.plinth.mvcc.watch.WatchEvent;
import dev.plinth.pagestore.ByteView;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.UsedPages;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Reads past changes for watchers that have fallen behind. It reads them in order of revision,
 * first from the page store (the database file), then from the write buffer, which has the
 * revisions that are not flushed yet. A <em>main</em> revision numbers a transaction, and a
 * <em>sub</em>-revision a change within it.
 */
final class StoreHistory implements History {
    private final KeyValueStore store;

    StoreHistory(KeyValueStore store) {
        this.store = store;
    }

    @Override
    public Slice read(
            long from, Predicate<byte[]> wanted, int eventsMax, long bytesMax, int scannedMax) {
        Filter filter = (key, _) -> wanted.test(key);
        return Objects.requireNonNull(
                readWithin(from, filter, eventsMax, bytesMax, scannedMax, Long.MAX_VALUE));
    }

    /**
     * Reads whole revisions, starting at {@code from}, until it has reached one of the limits. It
     * stops before a revision whose events would take more than {@code revisionBytesMax} of heap,
     * and returns null if that is the first one.
     */
    @Override
    public @Nullable Slice readWithin(
            long from,
            Filter wanted,
            int eventsMax,
            long bytesMax,
            int scannedMax,
            long revisionBytesMax) {
        Backend backend = store.published().backend();
        // The pin keeps the memory and pages that we read from being reused.
        int ticket = backend.epochs().pin();
        try {
            PublishedState state = store.published();
            RevisionSegment[] segments = backend.revisions().segments();
            Generation generation = backend.generation();
            long compacted = store.compactRevision();
            // Return nothing if the start is compacted, or if a leader's snapshot has just replaced
            // the backend. In the second case, the caller will ask again.
            if (from < compacted || !KeyValueStore.isSame(state.backend(), backend)) {
                return new Slice(List.of(), from - 1, compacted);
            }
            Collector collector =
                    new Collector(
                            state.revision(),
                            wanted,
                            eventsMax,
                            bytesMax,
                            scannedMax,
                            revisionBytesMax);
            long lastReadRevision = collector.read(from, segments, generation);
            collector.usedPages.recheck(); // throws if a page that we have read is damaged
            if (collector.isRevisionTooLarge() && lastReadRevision < from) {
                return null;
            }
            return new Slice(collector.events, lastReadRevision, compacted);
        } finally {
            backend.epochs().unpin(ticket);
        }
    }

    /**
     * Adds up the heap that the events of one revision would take, without keeping them. Stops
     * counting above {@code bytesMax}. Returns 0 for a compacted revision.
     */
    @Override
    public long heapBytesOf(long revision, Filter wanted, long bytesMax) {
        Backend backend = store.published().backend();
        int ticket = backend.epochs().pin();
        try {
            PublishedState state = store.published();
            RevisionSegment[] segments = backend.revisions().segments();
            Generation generation = backend.generation();
            if (revision < store.compactRevision()
                    || !KeyValueStore.isSame(state.backend(), backend)) {
                return 0;
            }
            // Limits of 1 stop the collector after the first revision.
            Collector collector =
                    new Collector(
                            state.revision(),
                            wanted,
                            /* eventsMax= */ 1,
                            /* bytesMax= */ 1,
                            /* scannedMax= */ 1,
                            /* revisionBytesMax= */ bytesMax);
            collector.keepsEvents = false;
            var _ = collector.read(revision, segments, generation);
            collector.usedPages.recheck();
            return collector.revisionHeapBytes;
        } finally {
            backend.epochs().unpin(ticket);
        }
    }

    /** Turns the stored changes into watch events, for one read. */
    private static final class Collector {
        private final List<WatchEvent> events = new ArrayList<>();
        private final KeyValueView pair = new KeyValueView();
        private final UsedPages usedPages = new UsedPages();

        /** The store's revision, at which reading ends. */
        private final long currentRevision;

        private final Filter filter;
        private final int eventsMax;
        private final long bytesMax;
        private final int scannedMax;
        private final long revisionBytesMax;
        private boolean keepsEvents = true;
        private long totalEncodedBytes;
        private int scannedChanges;

        /** The revision of the change that was read last. */
        private long lastRevision = -1;

        /** How much heap the events of {@link #lastRevision} take. */
        private long revisionHeapBytes;

        Collector(
                long currentRevision,
                Filter filter,
                int eventsMax,
                long bytesMax,
                int scannedMax,
                long revisionBytesMax) {
            this.revisionBytesMax = revisionBytesMax;
            this.currentRevision = currentRevision;
            this.filter = filter;
            this.eventsMax = eventsMax;
            this.bytesMax = bytesMax;
            this.scannedMax = scannedMax;
        }

        /**
         * Collects the events, starting at revision {@code from}. Returns the last revision that
         * was read completely.
         */
        long read(long from, RevisionSegment[] segments, Generation generation) {
            boolean hasReadAll =
                    readPageStore(from, segments, generation) && readBuffer(from, segments);
            if (isRevisionTooLarge()) {
                events.removeIf(event -> event.modRevision() == lastRevision);
                return lastRevision - 1;
            }
            return hasReadAll ? currentRevision : lastRevision;
        }

        boolean isRevisionTooLarge() {
            return revisionHeapBytes > revisionBytesMax;
        }

        /**
         * Reads the revisions that are only in {@code generation}, the page store's state after a
         * flush. Returns false if a limit has stopped it.
         */
        private boolean readPageStore(
                long from, RevisionSegment[] segments, Generation generation) {
            Cursor cursor = generation.bucket(SchemaBucket.KEY).cursor(usedPages);
            ByteView key = new ByteView();
            ByteView value = new ByteView();
            byte[] start = RevisionKey.encode(from, /* sub= */ 0, /* tombstone= */ false);
            for (boolean more = cursor.seek(start); more; more = cursor.next()) {
                cursor.key(key);
                RevisionKey.check(key.segment(), key.offset(), key.length());
                long main = RevisionKey.main(key.segment(), key.offset());
                int sub = RevisionKey.sub(key.segment(), key.offset());
                // During a flush, the same revisions may be in the buffer too. Read them there.
                boolean buffered = segments.length > 0 && segments[0].startsAtOrBefore(main, sub);
                if (main > currentRevision || buffered) {
                    return true;
                }
                if (mustStopBefore(main)) {
                    return false;
                }
                cursor.value(value);
                boolean tombstone =
                        RevisionKey.isTombstone(key.segment(), key.offset(), key.length());
                add(main, tombstone, value.segment(), value.offset(), value.length());
            }
            return true;
        }

        /**
         * Reads on in the write buffer. Returns false if it stopped early, because we have read
         * enough.
         */
        private boolean readBuffer(long from, RevisionSegment[] segments) {
            for (RevisionSegment segment : segments) {
                int end = segment.entryCountUpTo(currentRevision);
                for (int entry = segment.firstEntryFrom(from); entry < end; entry++) {
                    long main = segment.mainRevision(entry);
                    if (mustStopBefore(main)) {
                        return false;
                    }
                    add(
                            main,
                            segment.isTombstone(entry),
                            segment.memory(entry),
                            segment.offset(entry),
                            segment.length(entry));
                }
            }
            return true;
        }

        /**
         * Whether to stop before a change of revision {@code main}: either the revision being read
         * is too large, or we have read enough and {@code main} starts a new one.
         */
        private boolean mustStopBefore(long main) {
            if (isRevisionTooLarge()) {
                return true;
            }
            return main != lastRevision
                    && (events.size() >= eventsMax
                            || totalEncodedBytes >= bytesMax
                            || scannedChanges >= scannedMax);
        }

        private void add(long main, boolean tombstone, MemorySegment memory, long at, int length) {
            if (main != lastRevision) {
                revisionHeapBytes = 0;
            }
            lastRevision = main;
            scannedChanges++;
            pair.wrap(memory, at, length);
            byte[] key = pair.key();
            if (!filter.wants(key, tombstone)) {
                return;
            }
            WatchEvent event =
                    tombstone
                            ? WatchEvent.delete(key, main)
                            : WatchEvent.put(key, pair.create(), main, memory, at, length);
            if (keepsEvents) {
                events.add(event);
            }
            totalEncodedBytes += length;
            revisionHeapBytes += event.heapBytes();
        }
    }
}
