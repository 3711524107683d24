package dev.plinth.mvcc;

import dev.plinth.mvcc.error.MvccException;
import dev.plinth.mvcc.error.MvccException.Reason;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a revision readable for a response that is sent in several parts, so that a compaction in
 * the meantime does not cut it off.
 *
 * <p>Between two reads, it pins neither memory nor pages. It only delays the deletion of history,
 * for a limited time: see {@link HeldRevisions}. Any thread.
 */
public final class HeldRevision implements AutoCloseable {
    private final KeyValueStore store;
    private final HeldRevisions all;
    private final long revision;

    /**
     * The state to read from, if a leader's snapshot has replaced it with one that lacks this
     * revision.
     */
    private @Nullable PublishedState replaced;

    /** Keeps the memory and pages of {@link #replaced} from being reused. */
    private int replacedTicket;

    private boolean isOver;

    HeldRevision(KeyValueStore store, HeldRevisions all, long revision) {
        this.store = store;
        this.all = all;
        this.revision = revision;
    }

    public long revision() {
        return revision;
    }

    /**
     * Opens a view in which this revision is readable, even if it was compacted.
     *
     * @throws MvccException compacted, if the revision was held for too long
     */
    public synchronized ReadView read() {
        // Ending the hold takes the same lock. So nothing that the view needs is deleted before the
        // view has pinned it.
        if (isOver) {
            throw Reason.COMPACTED.exception();
        }
        PublishedState old = replaced;
        return old == null ? store.read(revision) : store.readReplaced(old, revision);
    }

    /**
     * Pins the old state and reads from it from now on, because a leader's snapshot that lacks this
     * revision is about to replace it.
     */
    synchronized void keep(PublishedState old) {
        if (!isOver && replaced == null) {
            replaced = old;
            replacedTicket = old.backend().epochs().pin();
        }
    }

    synchronized boolean isOfReplacedState() {
        return replaced != null;
    }

    synchronized void end() {
        PublishedState old = replaced;
        if (!isOver && old != null) {
            old.backend().epochs().unpin(replacedTicket);
        }
        isOver = true;
    }

    /** Call this when the response is complete or aborted. Closing twice does nothing. */
    @Override
    public void close() {
        end();
        all.released(this);
    }
}
