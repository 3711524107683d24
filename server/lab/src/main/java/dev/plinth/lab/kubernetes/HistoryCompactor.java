package dev.plinth.lab.kubernetes;

import dev.plinth.client.Bytes;
import dev.plinth.client.Cmp;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Put;
import dev.plinth.client.Range;
import dev.plinth.client.Txn;
import dev.plinth.client.TxnResult;

/**
 * Compacts the history as Kubernetes' API servers do. Each of them calls this every five minutes,
 * and the first one to write a shared key compacts everything up to its previous call. The others
 * see from the version of the key that it is done. Not thread-safe.
 */
public final class HistoryCompactor {
    private static final Bytes TURN = Bytes.of("compact_rev_key");

    private final PlinthClient client;

    /** The version of the shared key, as this object has last seen it. */
    private long turn;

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
                                Txn.when(Cmp.version(TURN).is(turn))
                                        .then(Put.of(TURN, Bytes.of(Long.toString(revision))))
                                        .orElse(Range.key(TURN)));
        long before = revision;
        revision = result.header().revision();
        if (!result.succeeded()) {
            turn = result.range(0).first().orElseThrow().version();
            return false;
        }
        turn++;
        if (before == 0) {
            return false;
        }
        client.kv().compact(before, false);
        return true;
    }
}
