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
 * watchers. Immutable, except for the <i>previous pair</i> (etcd's {@code prev_kv}), which is
 * looked up when a watcher first needs it.
 */
public final class WatchEvent {
    /**
     * If the previous pair is more than this many times as large as {@link #encoded}, then {@link
     * #withPrevious} is only a weak reference. A stream that waits for its client holds events, and
     * only {@code encoded} counts toward its memory limit. So large previous pairs would take heap
     * that no limit covers.
     */
    private static final int STRONG_CACHE_RATIO_MAX = 2;

    /** The heap for this object, the headers of its arrays, and the references to it in lists. */
    private static final int OVERHEAD_BYTES = 96;

    private final byte[] key;
    private final boolean delete;
    private final long createRevision;
    private final long modRevision;
    private final byte[] encoded;

    /**
     * Caches the encoded event with {@code prev_kv}, as a {@code byte[]} or a weak reference to
     * one. It is null until first needed. If two threads race to set it, both compute the same
     * bytes.
     */
    private volatile @Nullable Object withPrevious;

    private WatchEvent(
            byte[] key, boolean delete, long createRevision, long modRevision, byte[] encoded) {
        this.key = key;
        this.delete = delete;
        this.createRevision = createRevision;
        this.modRevision = modRevision;
        this.encoded = encoded;
    }

    /**
     * Creates the event for a put. Copies the encoded key-value pair, which has {@code length}
     * bytes at the offset {@code at} of {@code memory}.
     */
    public static WatchEvent put(
            byte[] key,
            long createRevision,
            long modRevision,
            MemorySegment memory,
            long at,
            int length) {
        return new WatchEvent(
                key,
                /* delete= */ false,
                createRevision,
                modRevision,
                EventEncoder.put(memory, at, length));
    }

    /**
     * Creates the event for change {@code i} of a transaction, which is a put, with a single copy
     * of its value.
     */
    static WatchEvent put(Changes changes, int i, long modRevision) {
        byte[] event = EventEncoder.putWithRoom(changes.length(i));
        changes.copyTo(i, event, event.length - changes.length(i));
        return new WatchEvent(
                changes.key(i), /* delete= */ false, changes.createRevision(i), modRevision, event);
    }

    /** Creates the event for a deletion. */
    public static WatchEvent delete(byte[] key, long modRevision) {
        return new WatchEvent(
                key,
                /* delete= */ true,
                /* createRevision= */ 0,
                modRevision,
                EventEncoder.delete(key, modRevision));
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
     * Returns the event with {@code prev_kv}, the pair before this revision. That field is missing
     * if the key is new or the previous pair was compacted. Watchers share the array. Do not call
     * this in the apply loop.
     */
    public byte[] encodedWithPrevious(PreviousPairs pairs) {
        return Objects.requireNonNull(encodedWithPrevious(pairs, Integer.MAX_VALUE));
    }

    /**
     * The event with {@code prev_kv}; null if the previous pair would add more than {@code
     * addedBytesMax}.
     */
    byte @Nullable [] encodedWithPrevious(PreviousPairs pairs, int addedBytesMax) {
        byte[] known = cachedWithPrevious();
        if (known != null) {
            return known.length - encoded.length <= addedBytesMax ? known : null;
        }
        byte[] found = pairs.withPrevious(encoded, key, modRevision, addedBytesMax);
        if (found != null) {
            boolean isHeldStrongly =
                    found.length - encoded.length <= STRONG_CACHE_RATIO_MAX * (long) encoded.length;
            withPrevious = isHeldStrongly ? found : new WeakReference<>(found);
        }
        return found;
    }

    /** The length of {@link #encodedWithPrevious}, without a copy of the pair. */
    public int sizeWithPrevious(PreviousPairs pairs) {
        byte[] known = cachedWithPrevious();
        return known != null ? known.length : pairs.sizeWithPrevious(encoded, key, modRevision);
    }

    private byte @Nullable [] cachedWithPrevious() {
        if (createRevision == modRevision) {
            return encoded; // the key is new, so it has no previous pair
        }
        Object known = withPrevious;
        return (byte[]) (known instanceof WeakReference<?> weak ? weak.get() : known);
    }

    /**
     * Keeps binary compatibility with the version of {@code encodedWithPrevious} that took a store.
     * The build removes {@code old$} from this method's name; see {@code OldMethods}.
     */
    byte[] old$encodedWithPrevious(KeyValueStore store) {
        return encodedWithPrevious(store);
    }
}
