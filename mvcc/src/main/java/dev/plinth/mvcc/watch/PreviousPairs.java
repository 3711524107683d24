package dev.plinth.mvcc.watch;

import org.jspecify.annotations.Nullable;

/** Looks up the pairs that changes replaced. The store implements it. */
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
     * The same if the copy is at most {@code addedBytesMax} longer than the event; otherwise null.
     * The store then copies nothing.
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
