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
 * five minutes, and the first one to write a shared key compacts everything up to the revision at
 * its previous call. The others see from the version of the key that it is done. Not thread-safe.
 */
public final class HistoryCompactor {
    private static final Bytes SHARED_KEY = Bytes.of("compact_rev_key");

    private final PlinthClient client;

    /** The version of the shared key, as this object has last seen it. */
    private long seenVersion;

    /** The store's revision at the previous call; 0 before the first call. */
    private long revision;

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
                                        .then(Put.of(SHARED_KEY, Bytes.of(Long.toString(revision))))
                                        .orElse(Range.key(SHARED_KEY)));
        long before = revision;
        revision = result.header().revision();
        if (!result.succeeded()) {
            seenVersion = result.range(0).first().orElseThrow().version();
            return false;
        }
        seenVersion++;
        if (before == 0) {
            return false;
        }
        client.kv().compact(before, /* physical= */ false);
        return true;
    }
}
