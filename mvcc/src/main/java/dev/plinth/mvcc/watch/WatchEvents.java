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
     * The largest batch that {@link #joined} copies: twice what the hub reads from the history at a
     * time. A larger one comes from a single huge revision.
     */
    private static final int JOINED_BYTES_MAX = 2 << 20;

    private final List<WatchEvent> events;
    private final List<byte[]> encoded;
    private final long encodedBytes;
    private final long heapBytes;
    private final boolean isBulk;

    /** Two threads may both create this. They get the same result. */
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
     * Whether these come from the history, or from a commit for many watchers. Sending all of that
     * takes long, so it should not hold up a thread that has other duties.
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

    /** {@link WatchEvent#encoded} for each event. Shared. */
    public List<byte[]> encoded() {
        return encoded;
    }

    /**
     * All of {@link #encoded} as the events of a {@code WatchResponse}, so that each watcher needs
     * only one copy. Shared.
     *
     * @return null for a single event, and for very many
     */
    public byte @Nullable [] joined() {
        byte[] known = joined;
        if (known == null && encoded.size() > 1 && encodedBytes <= JOINED_BYTES_MAX) {
            known = EventEncoder.asResponseFields(encoded);
            joined = known;
        }
        return known;
    }

    /** {@link WatchEvent#encodedWithPrevious} for each event. */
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
        int left = addedBytesMax;
        for (int i = 0; i < all.length; i++) {
            byte[] both = events.get(i).encodedWithPrevious(pairs, left);
            if (both == null) {
                return null;
            }
            all[i] = both;
            left -= both.length - encoded.get(i).length;
        }
        return List.of(all);
    }

    /**
     * The form of {@code encodedWithPrevious} that older programs call. The build renames this
     * method to that name; see {@code OldMethods}.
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
