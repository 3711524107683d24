package dev.plinth.server.queue;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.api.mvccpb.KeyValue;

/**
 * The queue of all clients that compete for a lock or an election, in the order in which their keys
 * were created. Contenders wait here until they are first, and others observe who is first. It
 * behaves like the queue in etcd's Go client.
 *
 * <p>Each waiting contender watches the one directly before it, not the first one. So when one
 * leaves, only one other wakes up.
 *
 * @param <E> what reading and watching may throw
 */
public final class ContenderQueue<E extends Exception> {
    /** Reads and watches keys. */
    public interface Store<E extends Exception> {
        RangeResponse range(RangeRequest request) throws E;

        /** Watches the keys from {@code key} to {@code end}. An empty end watches a single key. */
        Changes<E> watch(ByteString key, ByteString end, long startRevision)
                throws E, InterruptedException;
    }

    /** An open watch. */
    public interface Changes<E extends Exception> extends AutoCloseable {
        /** Waits for the next response of the server. */
        WatchResponse next() throws E, InterruptedException;

        @Override
        void close();
    }

    /** Is told who leads. */
    @FunctionalInterface
    public interface Observer<X extends Exception> {
        /**
         * Called for each new leader, and when the leader changes its value.
         *
         * @param leader contains only the leader's key
         */
        void leads(RangeResponse leader) throws X, InterruptedException;
    }

    private final ContenderKeys keys;
    private final Store<E> store;

    /** Creates the queue of the contenders with these keys. */
    public ContenderQueue(ContenderKeys keys, Store<E> store) {
        this.keys = keys;
        this.store = store;
    }

    /**
     * Waits until no contender is left whose key was created before a revision.
     *
     * @return the header of the response that confirmed it
     */
    public ResponseHeader awaitTurn(long createRevision) throws E, InterruptedException {
        RangeRequest newestBefore = keys.newestBefore(createRevision);
        while (true) {
            RangeResponse before = store.range(newestBefore);
            if (before.getKvsCount() == 0) {
                return before.getHeader();
            }
            awaitDeletion(before.getKvs(0).getKey(), before.getHeader().getRevision());
        }
    }

    /**
     * Waits until a key is deleted that existed at a revision. Like etcd's client, it watches from
     * that revision on and not from the next one, which makes no difference.
     */
    private void awaitDeletion(ByteString key, long revision) throws E, InterruptedException {
        try (Changes<E> changes = store.watch(key, ByteString.EMPTY, revision)) {
            while (true) {
                for (Event event : changes.next().getEventsList()) {
                    if (event.getType() == Event.EventType.DELETE) {
                        return;
                    }
                }
            }
        }
    }

    /** Reports the leaders until something fails or the thread is interrupted. */
    public <X extends Exception> void observe(Observer<X> observer)
            throws E, X, InterruptedException {
        while (true) {
            RangeResponse leader = leader();
            observer.leads(leader);
            follow(leader, observer);
        }
    }

    /** Returns the leader. Waits if there is none. */
    private RangeResponse leader() throws E, InterruptedException {
        RangeResponse oldest = store.range(keys.oldest());
        if (oldest.getKvsCount() > 0) {
            return oldest;
        }
        long revision = oldest.getHeader().getRevision();
        try (Changes<E> changes = store.watch(keys.prefix(), keys.end(), revision)) {
            while (true) {
                WatchResponse response = changes.next();
                for (Event event : response.getEventsList()) {
                    if (event.getType() == Event.EventType.PUT) {
                        return firstPut(response.getHeader(), event.getKv());
                    }
                }
            }
        }
    }

    /**
     * Returns the put's own revision: the response may also contain later changes, and {@link
     * #follow} must not miss them.
     */
    private static RangeResponse firstPut(ResponseHeader header, KeyValue leader) {
        return response(header.toBuilder().setRevision(leader.getModRevision()).build(), leader);
    }

    private static RangeResponse response(ResponseHeader header, KeyValue leader) {
        return RangeResponse.newBuilder().setHeader(header).addKvs(leader).build();
    }

    /** Reports each new value of the leader's key until the key is deleted. */
    private <X extends Exception> void follow(RangeResponse leader, Observer<X> observer)
            throws E, X, InterruptedException {
        ByteString key = leader.getKvs(0).getKey();
        long next = leader.getHeader().getRevision() + 1;
        try (Changes<E> changes = store.watch(key, ByteString.EMPTY, next)) {
            while (true) {
                WatchResponse response = changes.next();
                for (Event event : response.getEventsList()) {
                    if (event.getType() == Event.EventType.DELETE) {
                        return;
                    }
                    observer.leads(response(response.getHeader(), event.getKv()));
                }
            }
        }
    }
}
