package dev.plinth.mvcc;

import dev.plinth.mvcc.error.MvccException;
import dev.plinth.mvcc.error.MvccException.Reason;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a revision readable for a response that is sent in several parts, so that a compaction in
 * the meantime does not cut it off.
 *
 * <p>Between two reads, it pins neither memory nor pages. It only delays the deletion of history,
 * for a limited time: see {@link HeldRevisions}. Any thread may use it.
 */
public final class HeldRevision implements AutoCloseable {
    private final KeyValueStore store;
    private final HeldRevisions holds;
    private final long revision;

    /**
     * The store's former state, if a leader's snapshot has replaced it with one that lacks this
     * revision. Reads then use this former state.
     */
    private @Nullable PublishedState replacedState;

    /**
     * Identifies the pin that keeps the memory and pages of {@link #replacedState} from being
     * reused.
     */
    private int pinTicket;

    private boolean isEnded;

    HeldRevision(KeyValueStore store, HeldRevisions holds, long revision) {
        this.store = store;
        this.holds = holds;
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
        if (isEnded) {
            throw Reason.COMPACTED.exception();
        }
        PublishedState old = replacedState;
        return old == null ? store.read(revision) : store.readReplaced(old, revision);
    }

    /**
     * Pins the old state and reads from it from now on, because a leader's snapshot that lacks this
     * revision is about to replace it.
     */
    synchronized void pinReplacedState(PublishedState old) {
        if (!isEnded && replacedState == null) {
            replacedState = old;
            pinTicket = old.backend().epochs().pin();
        }
    }

    synchronized boolean readsReplacedState() {
        return replacedState != null;
    }

    /** Makes further reads fail, and unpins the replaced state if there is one. */
    synchronized void end() {
        PublishedState old = replacedState;
        if (!isEnded && old != null) {
            old.backend().epochs().unpin(pinTicket);
        }
        isEnded = true;
    }

    /** Call this when the response is complete or aborted. Closing twice does nothing. */
    @Override
    public void close() {
        end();
        holds.release(this);
    }
}
