package dev.plinth.mvcc.watch;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.buffer.Changes;
import dev.plinth.mvcc.codec.EventEncoder;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/**
 * A change as watchers see it. It is encoded once as {@code mvccpb.Event} and shared between
 * watchers. Immutable, except for the previous pair, which is looked up when a watcher first needs
 * it.
 */
public final class WatchEvent {
    private final byte[] key;
    private final boolean delete;
    private final long createRevision;
    private final long modRevision;
    private final byte[] encoded;

    /** Two threads may both look this up. They get the same result. */
    private volatile byte @Nullable [] encodedWithPrevious;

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
     * or the previous pair was compacted. Looked up once. Any thread except the apply thread.
     */
    public byte[] encodedWithPrevious(PreviousPairs pairs) {
        if (createRevision == modRevision) {
            return encoded;
        }
        byte[] known = encodedWithPrevious;
        if (known == null) {
            known = pairs.withPrevious(encoded, key, modRevision);
            encodedWithPrevious = known;
        }
        return known;
    }

    /** The build renames this to {@code encodedWithPrevious}; see {@code OldMethods}. */
    byte[] old$encodedWithPrevious(KeyValueStore store) {
        return encodedWithPrevious(store);
    }
}
