package dev.plinth.mvcc.watch;

import org.jspecify.annotations.Nullable;

/**
 * Looks up the key-value pair that a change has replaced, for watchers that ask for {@code
 * prev_kv}. The store implements it.
 */
public interface PreviousPairs {
    /**
     * Adds the pair that the key had before {@code modRevision} to an event. Do not call this on
     * the apply loop, because it may have to wait for that loop's changes.
     *
     * @param event an encoded {@code mvccpb.Event} without {@code prev_kv}
     * @return a copy with {@code prev_kv}; {@code event} itself if there was no such pair or it was
     *     compacted
     */
    byte[] withPrevious(byte[] event, byte[] key, long modRevision);

    /**
     * Adds the previous pair to an event, but returns null if that would add more than {@code
     * addedBytesMax}. The default copies the pair first and checks afterwards; the store overrides
     * it to check before it copies.
     */
    default byte @Nullable [] withPrevious(
            byte[] event, byte[] key, long modRevision, int addedBytesMax) {
        byte[] eventWithPrevious = withPrevious(event, key, modRevision);
        return eventWithPrevious.length - event.length <= addedBytesMax ? eventWithPrevious : null;
    }

    /**
     * Returns the length of the event with its previous pair. The default builds that event; the
     * store overrides it to copy nothing.
     */
    default int sizeWithPrevious(byte[] event, byte[] key, long modRevision) {
        return withPrevious(event, key, modRevision).length;
    }
}
