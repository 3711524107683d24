package dev.plinth.mvcc.watch;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.buffer.Changes;
import dev.plinth.mvcc.codec.EventEncoder;
import java.lang.foreign.MemorySegment;
import java.lang.ref.WeakReference;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A change as watchers see it. It is encoded once as {@code mvccpb.Event} and shared between
 * watchers. Immutable, except for the previous pair, which is looked up when a watcher first needs
 * it.
 */
public final class WatchEvent {
    /**
     * An event keeps its form with the previous pair only if that pair is at most this many times
     * as large as {@link #encoded}, and otherwise holds it weakly. Streams that wait for their
     * clients hold events, but only {@code encoded} counts toward their memory limit.
     */
    private static final int KEPT_RATIO_MAX = 2;

    /** This object, the headers of its arrays, and its places in lists. */
    private static final int OVERHEAD_BYTES = 96;

    private final byte[] key;
    private final boolean delete;
    private final long createRevision;
    private final long modRevision;
    private final byte[] encoded;

    /** The array, or a weak reference to it. Two threads that look it up get the same result. */
    private volatile @Nullable Object withPrevious;

    private WatchEvent(
            byte[] key, boolean delete, long createRevision, long modRevision, byte[] encoded) {
        this.key = key;
        this.delete = delete;
        this.createRevision = createRevision;
        this.modRevision = modRevision;
        this.encoded = encoded;
    }

    /** Creates the event for a put. Copies the stored pair at {@code at}. */
    public static WatchEvent put(
            byte[] key,
            long createRevision,
            long modRevision,
            MemorySegment memory,
            long at,
            int length) {
        return new WatchEvent(
                key, false, createRevision, modRevision, EventEncoder.put(memory, at, length));
    }

    /** Creates the event for one of a transaction's puts, with a single copy of its value. */
    static WatchEvent put(Changes changes, int i, long modRevision) {
        byte[] event = EventEncoder.putWithRoom(changes.length(i));
        changes.copyTo(i, event, event.length - changes.length(i));
        return new WatchEvent(changes.key(i), false, changes.create(i), modRevision, event);
    }

    /** Creates the event for a deletion. */
    public static WatchEvent delete(byte[] key, long modRevision) {
        return new WatchEvent(key, true, 0, modRevision, EventEncoder.delete(key, modRevision));
    }

    /** The key. The array is shared, so do not change it. */
    public byte[] key() {
        return key;
    }

    /** An estimate of the heap that the event takes, without a previous pair. */
    public long heapBytes() {
        return (long) OVERHEAD_BYTES + key.length + encoded.length;
    }

    public boolean isDelete() {
        return delete;
    }

    public long modRevision() {
        return modRevision;
    }

    /**
     * The event as a canonical {@code mvccpb.Event} without {@code prev_kv}. The array is shared,
     * so do not change it.
     */
    public byte[] encoded() {
        return encoded;
    }

    /**
     * The event with {@code prev_kv}, the pair before this revision. Without it if the key is new
     * or the previous pair was compacted. Watchers share the array. Any thread except the apply
     * thread.
     */
    public byte[] encodedWithPrevious(PreviousPairs pairs) {
        return Objects.requireNonNull(encodedWithPrevious(pairs, Integer.MAX_VALUE));
    }

    /**
     * The event with {@code prev_kv}; null if the previous pair would add more than {@code
     * addedBytesMax}.
     */
    byte @Nullable [] encodedWithPrevious(PreviousPairs pairs, int addedBytesMax) {
        byte[] known = knownWithPrevious();
        if (known != null) {
            return known.length - encoded.length <= addedBytesMax ? known : null;
        }
        byte[] found = pairs.withPrevious(encoded, key, modRevision, addedBytesMax);
        if (found != null) {
            boolean isKept =
                    found.length - encoded.length <= KEPT_RATIO_MAX * (long) encoded.length;
            withPrevious = isKept ? found : new WeakReference<>(found);
        }
        return found;
    }

    /** The length of {@link #encodedWithPrevious}, without a copy of the pair. */
    public int sizeWithPrevious(PreviousPairs pairs) {
        byte[] known = knownWithPrevious();
        return known != null ? known.length : pairs.sizeWithPrevious(encoded, key, modRevision);
    }

    private byte @Nullable [] knownWithPrevious() {
        if (createRevision == modRevision) {
            return encoded;
        }
        Object known = withPrevious;
        return (byte[]) (known instanceof WeakReference<?> weak ? weak.get() : known);
    }

    /**
     * The form of {@code encodedWithPrevious} that older programs call. The build renames this
     * method to that name; see {@code OldMethods}.
     */
    byte[] old$encodedWithPrevious(KeyValueStore store) {
        return encodedWithPrevious(store);
    }
}
