package dev.plinth.lab.kubernetes;

import dev.plinth.client.Bytes;
import dev.plinth.client.Cmp;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Put;
import dev.plinth.client.Range;
import dev.plinth.client.Txn;
import dev.plinth.client.TxnResult;

/**
 * Compacts the history as Kubernetes' API servers do. Each of them calls {@link #compact} every
 * five minutes, and tries to update a shared key. The server that succeeds compacts up to the
 * revision that it saw at its previous call. The others see that the key's version has changed, and
 * do not compact. Not thread-safe.
 */
public final class HistoryCompactor {
    private static final Bytes SHARED_KEY = Bytes.of("compact_rev_key");

    private final PlinthClient client;

    /** The version of the shared key, as this object has last seen it. */
    private long seenVersion;

    /** The store's revision at the previous call; 0 before the first call. */
    private long seenRevision;

    /** The caller closes the client. */
    public HistoryCompactor(PlinthClient client) {
        this.client = client;
    }

    /**
     * Compacts the history unless another API server has done so. The first call only learns the
     * current revision.
     *
     * @return whether it has compacted
     */
    public boolean compact() {
        TxnResult result =
                client.kv()
                        .txn(
                                Txn.when(Cmp.version(SHARED_KEY).is(seenVersion))
                                        .then(
                                                Put.of(
                                                        SHARED_KEY,
                                                        Bytes.of(Long.toString(seenRevision))))
                                        .orElse(Range.key(SHARED_KEY)));
        long previousRevision = seenRevision;
        seenRevision = result.header().revision();
        if (!result.succeeded()) {
            seenVersion = result.range(0).first().orElseThrow().version();
            return false;
        }
        seenVersion++;
        if (previousRevision == 0) {
            return false;
        }
        client.kv().compact(previousRevision, /* physical= */ false);
        return true;
    }
}
