package dev.plinth.server.locks;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeRequest.SortOrder;
import dev.plinth.api.etcdserverpb.RangeRequest.SortTarget;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.server.key.KeyBytes;
import org.jspecify.annotations.Nullable;

/**
 * The queue of all clients that compete for a lock or an election, with the same keys as in etcd's
 * Go client. Each contender has the key {@code name/lease}, with the lease in hexadecimal. The key
 * that was created first belongs to the holder or leader.
 *
 * <p>Each contender waits for the one directly before it, not for the first one. So when one
 * leaves, only one other reads the queue again.
 *
 * @param <E> what the store may throw
 */
public final class ContenderQueue<E extends Exception> {
    /**
     * The store that has the queue's keys: a member itself, or a client's connection to a cluster.
     */
    public interface Store<E extends Exception> {
        TxnResponse txn(TxnRequest request) throws E;

        /**
         * Waits for the deletion of a key, which existed at {@code revision}. May return earlier.
         *
         * @return false to give up waiting
         */
        boolean awaitDeletion(ByteString key, long revision) throws E, InterruptedException;
    }

    /**
     * A contender's place in the queue. If its key is deleted and created again, that is another
     * place.
     */
    public record Place(ByteString key, long createRevision) {}

    /**
     * The result of {@link #enter}.
     *
     * @param isFirst whether it is the contender's turn
     * @param response the result of the transaction. It has succeeded if it created the key, and
     *     failed if the key existed already
     */
    public record Entry(Place place, boolean isFirst, TxnResponse response) {}

    private final ByteString prefix;
    private final Store<E> store;

    public ContenderQueue(ByteString name, Store<E> store) {
        this.prefix = name.concat(ByteString.copyFromUtf8("/"));
        this.store = store;
    }

    /** A request for the contender that was created first. Its range covers the whole queue. */
    public RangeRequest oldest() {
        return RangeRequest.newBuilder()
                .setKey(prefix)
                .setRangeEnd(KeyBytes.prefixEnd(prefix))
                .setLimit(1)
                .setSortTarget(SortTarget.CREATE)
                .setSortOrder(SortOrder.ASCEND)
                .build();
    }

    /** Joins the queue. A lease that is already in it keeps its place and its value. */
    public Entry enter(long lease, ByteString value) throws E {
        // Like etcd, this writes a negative id with a minus sign.
        ByteString key = prefix.concat(ByteString.copyFromUtf8(Long.toString(lease, 16)));
        TxnResponse entered =
                store.txn(
                        ifCreateRevisionMatches(new Place(key, /* createRevision= */ 0))
                                .addSuccess(put(key, value, lease))
                                .addSuccess(read(oldest()))
                                .addFailure(read(key))
                                .addFailure(read(oldest()))
                                .build());
        long created =
                entered.getSucceeded()
                        ? entered.getHeader().getRevision()
                        : rangeResponseAt(entered, 0).getKvs(0).getCreateRevision();
        RangeResponse oldest = rangeResponseAt(entered, 1);
        boolean isFirst =
                oldest.getKvsCount() == 0 || oldest.getKvs(0).getCreateRevision() == created;
        return new Entry(new Place(key, created), isFirst, entered);
    }

    /**
     * Waits until all earlier contenders have left.
     *
     * @return a response with the contender's own key; null if the contender has lost its place, as
     *     when its lease has ended, or if the store gave up waiting
     */
    public @Nullable RangeResponse awaitTurn(Place place) throws E, InterruptedException {
        RangeRequest predecessor =
                oldest().toBuilder()
                        .setSortOrder(SortOrder.DESCEND)
                        .setMaxCreateRevision(place.createRevision() - 1)
                        .setKeysOnly(true)
                        .build();
        TxnRequest check =
                ifCreateRevisionMatches(place)
                        .addSuccess(read(predecessor))
                        .addSuccess(read(place.key()))
                        .build();
        while (true) {
            TxnResponse response = store.txn(check);
            if (!response.getSucceeded()) {
                return null;
            }
            if (rangeResponseAt(response, 0).getKvsCount() == 0) {
                return rangeResponseAt(response, 1).toBuilder()
                        .setHeader(response.getHeader())
                        .build();
            }
            ByteString predecessorKey = rangeResponseAt(response, 0).getKvs(0).getKey();
            // Drop the responses before waiting: the contender's own value may be large, and the
            // wait long.
            response = response.toBuilder().clearResponses().build();
            if (!store.awaitDeletion(predecessorKey, response.getHeader().getRevision())) {
                return null;
            }
        }
    }

    /** Changes a contender's value. The transaction succeeds unless the place is lost. */
    public TxnResponse proclaim(Place place, long lease, ByteString value) throws E {
        return store.txn(
                ifCreateRevisionMatches(place).addSuccess(put(place.key(), value, lease)).build());
    }

    /** Leaves the queue, unless the place is already lost. So it does no harm to repeat this. */
    public TxnResponse leave(Place place) throws E {
        DeleteRangeRequest.Builder deletion = DeleteRangeRequest.newBuilder().setKey(place.key());
        return store.txn(
                ifCreateRevisionMatches(place)
                        .addSuccess(RequestOp.newBuilder().setRequestDeleteRange(deletion))
                        .build());
    }

    /**
     * Begins a transaction that succeeds only if the key still has the place's create revision.
     * With the revision 0, it succeeds only if the key does not exist.
     */
    private static TxnRequest.Builder ifCreateRevisionMatches(Place place) {
        return TxnRequest.newBuilder()
                .addCompare(
                        Compare.newBuilder()
                                .setKey(place.key())
                                .setTarget(Compare.CompareTarget.CREATE)
                                .setResult(Compare.CompareResult.EQUAL)
                                .setCreateRevision(place.createRevision()));
    }

    private static RequestOp put(ByteString key, ByteString value, long lease) {
        return RequestOp.newBuilder()
                .setRequestPut(PutRequest.newBuilder().setKey(key).setValue(value).setLease(lease))
                .build();
    }

    private static RequestOp read(ByteString key) {
        return read(RangeRequest.newBuilder().setKey(key).build());
    }

    private static RequestOp read(RangeRequest request) {
        return RequestOp.newBuilder().setRequestRange(request).build();
    }

    private static RangeResponse rangeResponseAt(TxnResponse response, int index) {
        return response.getResponses(index).getResponseRange();
    }
}
