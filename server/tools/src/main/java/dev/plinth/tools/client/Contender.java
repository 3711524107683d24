package dev.plinth.tools.client;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.server.queue.ContenderKeys;
import dev.plinth.server.queue.ContenderQueue;
import java.util.function.UnaryOperator;

/**
 * A client that competes for a lock or an election. It has a key below a common prefix, and the
 * owner of the oldest key has the lock or leads. The key belongs to a lease, so it disappears if
 * the client dies. Use this from one thread; only {@link #leave} may be called from any.
 */
public final class Contender {
    private final EtcdClient client;
    private final ContenderKeys keys;
    private final ByteString key;
    private final long createRevision;
    private long headerRevision;

    private Contender(
            EtcdClient client,
            ContenderKeys keys,
            ByteString key,
            long createRevision,
            long headerRevision) {
        this.client = client;
        this.keys = keys;
        this.key = key;
        this.createRevision = createRevision;
        this.headerRevision = headerRevision;
    }

    /**
     * Creates the key, or takes over the one that this lease already has.
     *
     * @param name the prefix, without the final slash
     */
    public static Contender enter(EtcdClient client, ByteString name, long lease, ByteString value)
            throws CallFailure {
        ContenderKeys keys = new ContenderKeys(name);
        ByteString key = keys.key(lease);
        TxnRequest entry = ContenderKeys.entry(key, value, lease).build();
        TxnResponse entered = client.call(KVGrpc.getTxnMethod(), entry, null);
        long created = ContenderKeys.createRevision(entered);
        long revision = entered.getHeader().getRevision();
        return new Contender(client, keys, key, created, revision);
    }

    /** The contender's key. */
    public ByteString key() {
        return key;
    }

    /** Revision of the response which showed that this contender is the first. */
    public long headerRevision() {
        return headerRevision;
    }

    /** Waits until all earlier contenders have left. */
    public void awaitTurn() throws CallFailure, InterruptedException {
        ResponseHeader header =
                new ContenderQueue<>(keys, new QueueStore(client, UnaryOperator.identity()))
                        .awaitTurn(createRevision);
        headerRevision = Math.max(headerRevision, header.getRevision());
    }

    /** Reads the contender's key. */
    public RangeResponse read() throws CallFailure {
        return client.call(
                KVGrpc.getRangeMethod(), RangeRequest.newBuilder().setKey(key).build(), null);
    }

    /** Deletes the key. The next contender then gets the lock or leads. */
    public void leave() throws CallFailure {
        client.call(
                KVGrpc.getDeleteRangeMethod(),
                DeleteRangeRequest.newBuilder().setKey(key).build(),
                null);
    }
}
