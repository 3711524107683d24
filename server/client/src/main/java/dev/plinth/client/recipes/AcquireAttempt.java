package dev.plinth.client.recipes;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.client.Bytes;
import dev.plinth.client.Cmp;
import dev.plinth.client.EtcdException;
import dev.plinth.client.WatchCursor;
import dev.plinth.client.WatchItem;
import dev.plinth.client.WatchSignal;
import dev.plinth.client.WatchSpec;
import dev.plinth.client.engine.RawKv;
import dev.plinth.server.locks.ContenderQueue;
import dev.plinth.server.locks.ContenderQueue.Entry;
import dev.plinth.server.locks.ContenderQueue.Place;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * One attempt of a session to take a lock or to lead an election, from the call that waits for it
 * until it is released. {@link Mutex} and {@link Election} are built on this. The session waits in
 * a {@link ContenderQueue}, where all its attempts for the same name share one key, which is called
 * its place.
 */
final class AcquireAttempt implements ContenderQueue.Store<RuntimeException> {
    private final Session session;
    private final Bytes name;
    private final RawKv.Access kv;
    private final ContenderQueue<RuntimeException> queue;

    /** When to stop waiting, as a value of {@link System#nanoTime}; null for no deadline. */
    private final @Nullable Long deadlineNanos;

    /** Whether the deadline has passed during a wait. */
    private boolean hasTimedOut;

    private final QueueKeyRefCounts.SharedKey sharedKey;
    private final AtomicBoolean isOpen = new AtomicBoolean(true);

    /** Null until the session has entered the queue. */
    private volatile @Nullable Place place;

    private AcquireAttempt(Session session, Bytes name, @Nullable Long deadlineNanos) {
        this.session = session;
        this.name = name;
        this.deadlineNanos = deadlineNanos;
        this.kv = new RawKv.Access(session.client().kv());
        this.queue = new ContenderQueue<>(kv.namespace().concat(toByteString(name)), this);
        this.sharedKey = session.queueKeys().addUser(name);
    }

    /**
     * Waits until it is the session's turn.
     *
     * @param leaderValue the value for an election; null for a lock
     * @return empty if the deadline passed
     * @throws SessionLostException if the session is lost meanwhile
     */
    static Optional<AcquireAttempt> acquire(
            Session session,
            Bytes name,
            @Nullable Bytes leaderValue,
            @Nullable Long deadlineNanos) {
        AcquireAttempt attempt = new AcquireAttempt(session, name, deadlineNanos);
        try {
            Entry entry = attempt.enter(leaderValue == null ? Bytes.EMPTY : leaderValue);
            if (leaderValue != null && !entry.response().getSucceeded()) {
                // The key existed already and has kept its old value, so set the new one.
                // proclaim() only needs the key to exist, not the session to lead.
                attempt.proclaim(leaderValue);
            }
            if (entry.isFirst() || attempt.awaitTurn()) {
                return Optional.of(attempt);
            }
        } catch (RuntimeException e) {
            try {
                attempt.endAttempt(/* deletesKey= */ session.isAlive());
            } catch (EtcdException second) {
                e.addSuppressed(second);
            }
            throw e;
        }
        attempt.release();
        return Optional.empty();
    }

    private static ByteString toByteString(Bytes bytes) {
        return ByteString.copyFrom(bytes.toByteArray());
    }

    Bytes key() {
        return name.concat("/" + Long.toString(session.lease(), 16));
    }

    /** Joins the queue. A session that is already in it keeps its place. */
    private Entry enter(Bytes value) {
        try {
            Entry entry = queue.enter(session.lease(), toByteString(value));
            place = entry.place();
            publishPlace(sharedKey, entry.place());
            return entry;
        } catch (EtcdException.Cancelled | EtcdException.OutcomeUnknown e) {
            // The key may have been created. Remember the value, so that deleteKey() can find out.
            synchronized (sharedKey) {
                sharedKey.uncertainValue = value;
            }
            throw e;
        }
    }

    /** Tells the session's other attempts about a place, unless they know a newer one. */
    private static void publishPlace(QueueKeyRefCounts.SharedKey state, Place seen) {
        synchronized (state) {
            if (state.place == null || state.place.createRevision() < seen.createRevision()) {
                state.place = seen;
            }
        }
    }

    Place place() {
        return Objects.requireNonNull(place);
    }

    /** Changes the session's value. */
    void proclaim(Bytes value) {
        if (!isOpen.get()
                || !queue.proclaim(place(), session.lease(), toByteString(value)).getSucceeded()) {
            throw new IllegalStateException("election: not leader");
        }
    }

    /**
     * Waits until the session is first in the queue. Returns false if the deadline passed before.
     */
    private boolean awaitTurn() {
        if (deadlineNanos != null && deadlineNanos - System.nanoTime() <= 0) {
            return false;
        }
        try {
            // Null means that the deadline has passed, or that the key is gone with the lease.
            if (queue.awaitTurn(place()) == null && !hasTimedOut) {
                throw new SessionLostException();
            }
            return !hasTimedOut;
        } catch (InterruptedException e) {
            throw new AssertionError("the client reports interrupts as cancelled calls", e);
        } catch (EtcdException e) {
            throw session.isAlive() ? e : new SessionLostException();
        }
    }

    @Override
    public TxnResponse txn(TxnRequest request) {
        return kv.txn(request);
    }

    /**
     * Waits until the key ahead in the queue, or the session's own key, is deleted. Returns false
     * if the deadline passed before.
     */
    @Override
    public boolean awaitDeletion(ByteString key, long revision) {
        Bytes ahead = Bytes.copyOf(key.substring(kv.namespace().size()).toByteArray());
        WatchCursor watch =
                session.watch(WatchSpec.prefix(name.concat("/")).from(revision + 1).deletesOnly());
        try {
            while (true) {
                WatchSignal signal =
                        deadlineNanos == null
                                ? watch.next()
                                : watch.next(Duration.ofNanos(deadlineNanos - System.nanoTime()))
                                        .orElse(null);
                if (signal == null) {
                    hasTimedOut = true;
                    return false;
                }
                if (signal instanceof WatchSignal.Batch(var _, var changes)
                        && changes.stream()
                                .map(WatchItem::key)
                                .anyMatch(gone -> gone.equals(ahead) || gone.equals(key()))) {
                    return true;
                }
            }
        } catch (EtcdException.Compacted _) {
            // The deletion may already have happened; the queue is read again.
            return true;
        } finally {
            session.closeWatch(watch);
        }
    }

    /**
     * Makes sure that only one attempt holds the session's leadership, so that a session that has
     * campaigned several times needs to resign only once. If an earlier attempt still holds the
     * same place, this releases itself and returns that attempt. Otherwise, it releases any earlier
     * attempt and returns itself.
     */
    AcquireAttempt asLeadership() {
        AcquireAttempt kept = this;
        AcquireAttempt redundant;
        synchronized (sharedKey) {
            redundant = sharedKey.leadership;
            // The places differ if someone has deleted the key and this campaign created it again.
            if (redundant != null && redundant.isOpen.get() && redundant.place().equals(place)) {
                kept = redundant;
                redundant = this;
            }
            sharedKey.leadership = kept;
        }
        if (redundant != null) {
            redundant.release();
        }
        return kept;
    }

    boolean isHeld() {
        return isOpen.get() && session.isAlive();
    }

    /**
     * Ends this attempt, and deletes the key unless other attempts share it. Calling this again
     * repeats the deletion, which may have failed.
     */
    void release() {
        endAttempt(/* deletesKey= */ true);
    }

    private void endAttempt(boolean deletesKey) {
        // The first call has already removed this attempt from the key's users. A repeated call
        // adds it again, to retry the deletion.
        QueueKeyRefCounts.SharedKey keyState =
                isOpen.getAndSet(false) ? sharedKey : session.queueKeys().addUser(name);
        Place own = place;
        if (own != null) {
            publishPlace(keyState, own);
        }
        // An interrupt must not prevent the deletion, because other sessions would wait until the
        // session ends.
        session.queueKeys()
                .removeUser(
                        name,
                        keyState,
                        deletesKey
                                ? () -> Uninterruptibly.run(() -> deleteKey(keyState))
                                : () -> {});
    }

    /** Deletes the session's key from the queue. */
    private void deleteKey(QueueKeyRefCounts.SharedKey keyState) {
        Place placeToLeave;
        Bytes uncertainValue;
        synchronized (keyState) {
            placeToLeave = keyState.place;
            uncertainValue = keyState.uncertainValue;
        }
        if (uncertainValue != null) {
            // Find the key with a write, which is ordered after the request whose outcome is
            // unknown. A read could overtake that request.
            placeToLeave = queue.enter(session.lease(), toByteString(uncertainValue)).place();
        }
        if (placeToLeave != null) {
            var _ = queue.leave(placeToLeave);
        }
        synchronized (keyState) {
            keyState.uncertainValue = null;
        }
    }

    /** A transaction condition that holds while the session keeps this place in the queue. */
    Cmp stillInQueue() {
        return Cmp.createRevision(key()).is(place().createRevision());
    }
}
