package dev.plinth.server.clients.encoding;

import dev.plinth.mvcc.watch.PreviousPairs;
import dev.plinth.mvcc.watch.WatchEvents;
import java.util.ArrayList;
import java.util.List;

/**
 * A run of a watcher's events that go into one response together with their previous key-value
 * pairs ({@code prev_kv}). Its size is measured before any pair is copied, so that its memory can
 * be reserved first. Measuring costs one lookup for each event.
 *
 * @param from index of the first event
 * @param to index after the last one
 * @param bytes the events' size in the response. The real size is smaller if a compaction removes
 *     previous pairs before they are read
 */
public record WatchPart(int from, int to, long bytes) {
    /**
     * Returns the longest part that begins at {@code from} and is smaller than {@code bytesMax}. If
     * no part is that small, returns the shortest possible one.
     *
     * @param allowsFragments whether a part may end within a revision
     */
    public static WatchPart of(
            WatchEvents events,
            int from,
            boolean allowsFragments,
            int bytesMax,
            PreviousPairs pairs) {
        int to = from;
        long bytes = 0;
        while (to < events.size()) {
            long revision = events.get(to).modRevision();
            int next = to;
            long nextBytes = bytes;
            // Add the events up to the next place where a part may end.
            do {
                nextBytes += WatchBody.fieldSize(events.get(next++).sizeWithPrevious(pairs));
                if (to > from && nextBytes >= bytesMax) {
                    return new WatchPart(from, to, bytes);
                }
            } while (!allowsFragments
                    && next < events.size()
                    && events.get(next).modRevision() == revision);
            to = next;
            bytes = nextBytes;
        }
        return new WatchPart(from, to, bytes);
    }

    /**
     * The memory that sending this part takes. A part with several events counts twice, because
     * they are copied once more, into the connection's buffers.
     */
    public long memoryBytes() {
        return to - from == 1 ? bytes : 2 * bytes;
    }

    /**
     * Whether the response stays within protobuf's limit of 2 GiB, with room for its header and its
     * other fields.
     */
    public boolean fitsMessage() {
        return bytes < Integer.MAX_VALUE - 2 * EncodedResponse.HEADER_BYTES_MAX;
    }

    /** Copies the previous pairs, and returns the encoded events. */
    public List<byte[]> read(WatchEvents events, PreviousPairs pairs) {
        List<byte[]> encoded = new ArrayList<>(to - from);
        for (int i = from; i < to; i++) {
            encoded.add(events.get(i).encodedWithPrevious(pairs));
        }
        return encoded;
    }
}
