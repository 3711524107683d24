package dev.plinth.client.engine;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;

/**
 * Lets the recipes send the protocol's own messages through a view of the client. The methods are
 * protected, so that they are not part of the client's API.
 */
public abstract class RawKv {
    /** Runs a transaction whose keys already start with the view's namespace. */
    protected abstract TxnResponse rawTxn(TxnRequest request);

    protected abstract ByteString rawNamespace();

    /** Calls these methods from other packages. */
    public record Access(RawKv kv) {
        public TxnResponse txn(TxnRequest request) {
            return kv.rawTxn(request);
        }

        public ByteString namespace() {
            return kv.rawNamespace();
        }
    }
}
