package dev.plinth.client.recipes;

import dev.plinth.client.Bytes;
import dev.plinth.client.Cmp;
import dev.plinth.client.EtcdException;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Put;
import dev.plinth.client.Range;
import dev.plinth.client.RangeResult;
import dev.plinth.client.Txn;
import dev.plinth.client.WatchCursor;
import dev.plinth.client.WatchSignal;
import dev.plinth.client.WatchSpec;

/**
 * A barrier: all programs that wait at it block until it is released. It is closed while its key
 * exists, even after the program that closed it has ended.
 */
public final class Barrier {
    private final PlinthClient client;
    private final Bytes key;

    /** Creates a barrier; its name is also its key. */
    public Barrier(PlinthClient client, Bytes name) {
        this.client = client;
        this.key = name;
    }

    /**
     * Closes the barrier.
     *
     * @return true if this call has closed it, false if it was closed already
     */
    public boolean hold() {
        return client.kv()
                .txn(Txn.when(Cmp.absent(key)).then(Put.of(key, Bytes.EMPTY)))
                .succeeded();
    }

    /** Opens the barrier for everyone who waits. */
    public void release() {
        var _ = client.kv().delete(key);
    }

    /**
     * Waits until the barrier is open.
     *
     * @throws EtcdException if the cluster cannot be reached or the thread is interrupted
     */
    public void await() {
        while (true) {
            RangeResult now = client.kv().range(Range.key(key).keysOnly());
            if (now.items().isEmpty()) {
                return;
            }
            WatchSpec deletion = WatchSpec.key(key).from(now.header().revision() + 1).deletesOnly();
            try (WatchCursor watch = client.watches().open(deletion)) {
                while (true) {
                    if (watch.next() instanceof WatchSignal.Batch) {
                        return;
                    }
                }
            } catch (EtcdException.Compacted _) {
                // History was compacted: read the key again.
            }
        }
    }
}
