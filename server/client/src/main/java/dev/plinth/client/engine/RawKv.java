package dev.plinth.client.engine;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;

/**
 * The base class of the client's {@code Kv}. It lets the recipes, such as locks and elections, send
 * etcd's protobuf messages directly. The methods are protected, so that they are not part of the
 * client's API.
 */
public abstract class RawKv {
    /** Runs a transaction whose keys already start with {@link #rawNamespace}. */
    protected abstract TxnResponse rawTxn(TxnRequest request);

    /** The prefix that the client adds to all keys; empty if it has none. */
    protected abstract ByteString rawNamespace();

    /** Lets other packages call the protected methods. */
    public record Access(RawKv kv) {
        public TxnResponse txn(TxnRequest request) {
            return kv.rawTxn(request);
        }

        public ByteString namespace() {
            return kv.rawNamespace();
        }
    }
}
