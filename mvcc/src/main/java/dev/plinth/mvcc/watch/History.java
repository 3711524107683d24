package dev.plinth.mvcc.watch;

import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Reads past changes for watchers that have fallen behind. The store implements it; tests of {@link
 * WatchHub} use a fake.
 */
public interface History {

    /** Selects changes. */
    @FunctionalInterface
    interface Filter {
        boolean wants(byte[] key, boolean isDelete);
    }

    /**
     * A part of the history.
     *
     * @param events the requested events in ascending order
     * @param upTo {@code events} is complete up to this revision
     * @param compactRevision if the requested start is below this, nothing was read
     */
    record Slice(List<WatchEvent> events, long upTo, long compactRevision) {}

    /**
     * Reads complete revisions starting at {@code from}, until it reaches the current one or has
     * done about the given amount of work.
     *
     * @param wanted selects the keys
     * @param eventsMax stop at the end of a revision after this many events
     * @param bytesMax stop at the end of a revision after this many encoded bytes
     * @param scannedMax stop at the end of a revision after examining this many changes
     */
    Slice read(long from, Predicate<byte[]> wanted, int eventsMax, long bytesMax, int scannedMax);

    /**
     * Reads as {@link #read} does, but may stop before a revision whose events would take too much
     * heap. The default ignores that limit; the store overrides it to enforce the limit.
     *
     * @param revisionBytesMax the limit for the sum of {@link WatchEvent#heapBytes} in one revision
     * @return null if the revision {@code from} itself is above the limit
     */
    default @Nullable Slice readWithin(
            long from,
            Filter wanted,
            int eventsMax,
            long bytesMax,
            int scannedMax,
            long revisionBytesMax) {
        return read(from, keysOf(wanted), eventsMax, bytesMax, scannedMax);
    }

    /**
     * Returns the sum of {@link WatchEvent#heapBytes} of the wanted events in one revision, or 0 if
     * the revision is compacted. The default reads all these events into the heap. The store
     * overrides it to keep none of them, and to stop counting above {@code bytesMax}.
     */
    default long heapBytesOf(long revision, Filter wanted, long bytesMax) {
        // Limits of 1 make the read stop at the end of its first revision.
        return read(
                        revision,
                        keysOf(wanted),
                        /* eventsMax= */ 1,
                        /* bytesMax= */ 1,
                        /* scannedMax= */ 1)
                .events()
                .stream()
                .filter(event -> wanted.wants(event.key(), event.isDelete()))
                .mapToLong(WatchEvent::heapBytes)
                .sum();
    }

    private static Predicate<byte[]> keysOf(Filter filter) {
        return key ->
                filter.wants(key, /* isDelete= */ false) || filter.wants(key, /* isDelete= */ true);
    }
}
