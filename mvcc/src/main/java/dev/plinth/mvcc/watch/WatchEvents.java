package dev.plinth.mvcc.watch;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.codec.EventEncoder;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A batch of watch events for one response, sorted by revision, then by the order of changes in it.
 * Immutable and shared between watchers.
 */
public final class WatchEvents {
    /**
     * The largest batch that {@link #joined} copies: twice what {@link WatchHub} reads from the
     * history at a time. A larger batch comes from a single huge revision.
     */
    private static final int JOINED_BYTES_MAX = 2 << 20;

    private final List<WatchEvent> events;
    private final List<byte[]> encoded;
    private final long encodedBytes;
    private final long heapBytes;
    private final boolean isBulk;

    /**
     * Caches the result of {@link #joined()}. If two threads race to set it, both compute the same
     * bytes.
     */
    private volatile byte @Nullable [] joined;

    WatchEvents(List<WatchEvent> events, boolean isBulk) {
        this.isBulk = isBulk;
        if (events.size() == 1) {
            WatchEvent only = events.getFirst();
            this.events = List.of(only);
            this.encoded = List.of(only.encoded());
            this.encodedBytes = only.encoded().length;
            this.heapBytes = only.heapBytes();
            return;
        }
        this.events = List.copyOf(events);
        byte[][] all = new byte[events.size()][];
        long bytes = 0;
        long heap = 0;
        for (int i = 0; i < all.length; i++) {
            all[i] = events.get(i).encoded();
            bytes += all[i].length;
            heap += events.get(i).heapBytes();
        }
        this.encoded = List.of(all);
        this.encodedBytes = bytes;
        this.heapBytes = heap;
    }

    /**
     * Whether these events are part of a large delivery: they come from the history, or from a
     * commit for many watchers. Such a delivery takes long, so it should not hold up a thread that
     * has other duties.
     */
    public boolean isBulk() {
        return isBulk;
    }

    public int size() {
        return events.size();
    }

    public WatchEvent get(int i) {
        return events.get(i);
    }

    /**
     * Returns {@link WatchEvent#encoded} of each event. The arrays are shared, so do not change
     * them.
     */
    public List<byte[]> encoded() {
        return encoded;
    }

    /**
     * Returns all events in one array, encoded as the {@code events} fields of a {@code
     * WatchResponse}, so that a response takes them in one copy operation. The array is shared, so
     * do not change it.
     *
     * @return null for a single event, and for a batch of more than 2 MiB
     */
    public byte @Nullable [] joined() {
        byte[] known = joined;
        if (known == null && encoded.size() > 1 && encodedBytes <= JOINED_BYTES_MAX) {
            known = EventEncoder.asResponseFields(encoded);
            joined = known;
        }
        return known;
    }

    /** Returns {@link WatchEvent#encodedWithPrevious} of each event. */
    public List<byte[]> encodedWithPrevious(PreviousPairs pairs) {
        if (events.size() == 1) {
            return List.of(events.getFirst().encodedWithPrevious(pairs));
        }
        byte[][] all = new byte[events.size()][];
        for (int i = 0; i < all.length; i++) {
            all[i] = events.get(i).encodedWithPrevious(pairs);
        }
        return List.of(all);
    }

    /**
     * Each event with its {@code prev_kv}; null if the previous pairs would add more than {@code
     * addedBytesMax}. No more than that is copied.
     */
    public @Nullable List<byte[]> encodedWithPrevious(PreviousPairs pairs, int addedBytesMax) {
        if (events.size() == 1) {
            byte[] only = events.getFirst().encodedWithPrevious(pairs, addedBytesMax);
            return only == null ? null : List.of(only);
        }
        byte[][] all = new byte[events.size()][];
        int bytesLeft = addedBytesMax;
        for (int i = 0; i < all.length; i++) {
            byte[] withPrevious = events.get(i).encodedWithPrevious(pairs, bytesLeft);
            if (withPrevious == null) {
                return null;
            }
            all[i] = withPrevious;
            bytesLeft -= withPrevious.length - encoded.get(i).length;
        }
        return List.of(all);
    }

    /**
     * Keeps programs working that were compiled when {@code encodedWithPrevious} took a store. The
     * build removes {@code old$} from this method's name; see {@code OldMethods}.
     */
    List<byte[]> old$encodedWithPrevious(KeyValueStore store) {
        return encodedWithPrevious(store);
    }

    /** The sum of {@link WatchEvent#heapBytes}. */
    public long heapBytes() {
        return heapBytes;
    }

    /** Total size of {@link WatchEvent#encoded}. */
    public long encodedBytes() {
        return encodedBytes;
    }
}
