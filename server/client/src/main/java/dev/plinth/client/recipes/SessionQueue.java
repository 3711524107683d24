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
import dev.plinth.server.queue.ContenderQueue;
import dev.plinth.server.queue.ContenderQueue.Entry;
import dev.plinth.server.queue.ContenderQueue.Place;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** Connects one call of a session to the {@link ContenderQueue} of a lock or an election. */
final class SessionQueue implements ContenderQueue.Store<RuntimeException> {
    private final Session session;
    private final Bytes name;
    private final RawKv.Access kv;
    private final ContenderQueue<RuntimeException> queue;

    /** Compared with {@link System#nanoTime}; null for no deadline. */
    private final @Nullable Long deadlineNanos;

    private boolean hasGivenUp;

    SessionQueue(Session session, Bytes name, @Nullable Long deadlineNanos) {
        this.session = session;
        this.name = name;
        this.deadlineNanos = deadlineNanos;
        this.kv = new RawKv.Access(session.client().kv());
        this.queue = new ContenderQueue<>(kv.namespace().concat(raw(name)), this);
    }

    private static ByteString raw(Bytes bytes) {
        return ByteString.copyFrom(bytes.toByteArray());
    }

    /** The session's key in the queue. */
    Bytes key() {
        return name.concat("/" + Long.toString(session.lease(), 16));
    }

    /** Joins the queue. A session that is already in it keeps its place. */
    Entry enter(Bytes value) {
        return queue.enter(session.lease(), raw(value));
    }

    /** Changes the session's value. Returns false if the place is lost. */
    boolean proclaim(Place place, Bytes value) {
        return queue.proclaim(place, session.lease(), raw(value)).getSucceeded();
    }

    /**
     * Waits until it is the session's turn. Otherwise the session leaves the queue.
     *
     * @return false if the deadline passed
     * @throws SessionLostException if the session was lost meanwhile
     */
    boolean awaitTurn(Place place) {
        try {
            if (queue.awaitTurn(place) != null) {
                return true;
            }
            if (!hasGivenUp) {
                throw new SessionLostException();
            }
            leave(place);
            return false;
        } catch (InterruptedException e) {
            throw new AssertionError("the client reports interrupts as cancelled calls", e);
        } catch (EtcdException e) {
            if (!session.isAlive()) {
                throw new SessionLostException();
            }
            try {
                leave(place);
            } catch (EtcdException second) {
                e.addSuppressed(second);
            }
            throw e;
        }
    }

    @Override
    public TxnResponse txn(TxnRequest request) {
        return kv.txn(request);
    }

    /** Watches the whole queue, because the session's own key may be deleted first. */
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
                    hasGivenUp = true;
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
            session.end(watch);
        }
    }

    /**
     * Leaves the queue, unless the place was already lost. An interrupt does not prevent that,
     * because others would then wait until the session ends. The thread stays interrupted.
     */
    void leave(Place place) {
        Uninterrupted.run(() -> queue.leave(place));
    }

    Cmp stillThere(Place place) {
        return Cmp.createRevision(key()).is(place.createRevision());
    }
}
