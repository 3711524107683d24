package dev.plinth.mvcc.watch;

import org.jspecify.annotations.Nullable;

/**
 * Looks up the key-value pair that a change has replaced, for watchers that ask for {@code
 * prev_kv}. The store implements it.
 */
public interface PreviousPairs {
    /**
     * Adds the pair that the key had before {@code modRevision} to an event. Any thread except the
     * apply thread, whose changes this may have to wait for.
     *
     * @param event an encoded {@code mvccpb.Event} without {@code prev_kv}
     * @return a copy with {@code prev_kv}; {@code event} itself if there was no such pair or it was
     *     compacted
     */
    byte[] withPrevious(byte[] event, byte[] key, long modRevision);

    /**
     * Adds the previous pair to an event, but returns null if that would add more than {@code
     * addedBytesMax}. The store then copies nothing.
     */
    default byte @Nullable [] withPrevious(
            byte[] event, byte[] key, long modRevision, int addedBytesMax) {
        byte[] both = withPrevious(event, key, modRevision);
        return both.length - event.length <= addedBytesMax ? both : null;
    }

    /** The length of the event with its previous pair. The store copies nothing for this. */
    default int sizeWithPrevious(byte[] event, byte[] key, long modRevision) {
        return withPrevious(event, key, modRevision).length;
    }
}
