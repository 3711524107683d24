package dev.plinth.server.locks;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.api.mvccpb.KeyValue;

/**
 * The base class for the {@link ContenderQueue.Store} of a lock or an election. It waits for the
 * other contenders with ordinary watches, as etcd's Go client does. It can also report the leaders
 * of an election. A subclass supplies the reads, transactions and watches.
 *
 * @param <E> what reading and watching may throw
 */
public abstract class WatchingStore<E extends Exception> implements ContenderQueue.Store<E> {
    /** An open watch. */
    public interface Changes<E extends Exception> extends AutoCloseable {
        /** Waits for the next response of the server. */
        WatchResponse next() throws E, InterruptedException;

        @Override
        void close();
    }

    /** Receives each new leader of an election, and each change of the leader's value. */
    @FunctionalInterface
    public interface Observer<X extends Exception> {
        /** Receives a response whose only entry is the leader's key, with its value. */
        void leads(RangeResponse leader) throws X, InterruptedException;
    }

    protected abstract RangeResponse range(RangeRequest request) throws E;

    /** Watches the keys from {@code key} to {@code end}. An empty end watches a single key. */
    protected abstract Changes<E> watch(ByteString key, ByteString end, long startRevision)
            throws E, InterruptedException;

    @Override
    public final boolean awaitDeletion(ByteString key, long revision)
            throws E, InterruptedException {
        this.<E>watchUntilDeleted(key, revision, _ -> {});
        return true;
    }

    /** Returns the leader of an election. The response has no key if there is none. */
    public final RangeResponse leader(ByteString name) throws E {
        return range(new ContenderQueue<>(name, this).oldest());
    }

    /** Reports the leaders of an election until something fails or the thread is interrupted. */
    public final <X extends Exception> void observe(ByteString name, Observer<X> observer)
            throws E, X, InterruptedException {
        RangeRequest oldestKeyRequest = new ContenderQueue<>(name, this).oldest();
        while (true) {
            RangeResponse leader = awaitLeader(oldestKeyRequest);
            observer.leads(leader);
            // Drop the value before waiting: it may be large, and the wait long.
            leader = withoutValue(leader);
            watchUntilDeleted(
                    leader.getKvs(0).getKey(), leader.getHeader().getRevision() + 1, observer);
        }
    }

    /**
     * Returns the leader without its value. The key is copied, because it may share an array with
     * the value, and would keep that in memory.
     */
    private static RangeResponse withoutValue(RangeResponse leader) {
        ByteString key = ByteString.copyFrom(leader.getKvs(0).getKey().asReadOnlyByteBuffer());
        return response(leader.getHeader(), KeyValue.newBuilder().setKey(key).build());
    }

    private RangeResponse awaitLeader(RangeRequest oldestKeyRequest)
            throws E, InterruptedException {
        RangeResponse present = range(oldestKeyRequest);
        if (present.getKvsCount() > 0) {
            return present;
        }
        long revision = present.getHeader().getRevision();
        try (Changes<E> changes =
                watch(oldestKeyRequest.getKey(), oldestKeyRequest.getRangeEnd(), revision)) {
            while (true) {
                WatchResponse response = changes.next();
                for (Event event : response.getEventsList()) {
                    if (event.getType() == Event.EventType.PUT) {
                        // Report the revision of this put, not the header's. The caller watches
                        // from there, and so does not skip later changes in this response.
                        long putRevision = event.getKv().getModRevision();
                        return response(
                                response.getHeader().toBuilder().setRevision(putRevision).build(),
                                event.getKv());
                    }
                }
            }
        }
    }

    /**
     * Reports each new value of a key, from the revision {@code from} on, until the key is deleted.
     */
    private <X extends Exception> void watchUntilDeleted(
            ByteString key, long from, Observer<X> observer) throws E, X, InterruptedException {
        try (Changes<E> changes = watch(key, ByteString.EMPTY, from)) {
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

    private static RangeResponse response(ResponseHeader header, KeyValue leader) {
        return RangeResponse.newBuilder().setHeader(header).addKvs(leader).build();
    }
}
