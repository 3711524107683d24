package dev.plinth.client.recipes;

import dev.plinth.client.Bytes;
import dev.plinth.client.Cmp;
import dev.plinth.client.Delete;
import dev.plinth.client.EtcdException;
import dev.plinth.client.KeyValue;
import dev.plinth.client.Op;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Put;
import dev.plinth.client.Range;
import dev.plinth.client.RangeResult;
import dev.plinth.client.Txn;
import dev.plinth.client.TxnResult;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/**
 * Software transactional memory. A function reads and writes keys as if it were alone; it runs
 * again until no concurrent change interferes. All its writes are applied atomically at the end, or
 * none.
 *
 * <p>The function may run several times, so it must have no side effects other than reads and
 * writes through its argument.
 */
public final class Stm {
    private final PlinthClient client;
    private final Isolation isolation;

    /** Creates a runner for transactions with this isolation. */
    public Stm(PlinthClient client, Isolation isolation) {
        this.client = client;
        this.isolation = isolation;
    }

    /**
     * Runs a function until it completes without interference.
     *
     * @throws EtcdException if a call fails; {@link EtcdException.OutcomeUnknown} if the writes may
     *     have been applied
     */
    public <T> T transact(Function<Tx, T> body) {
        Map<Bytes, Optional<KeyValue>> prefetched = Map.of();
        long revision = 0;
        while (true) {
            Tx tx = new Tx(prefetched, revision);
            T result = body.apply(tx);
            TxnResult commitResult = tx.commit();
            if (commitResult.succeeded()) {
                return result;
            }
            prefetched = tx.prefetchedFrom(commitResult);
            revision = prefetched.isEmpty() ? 0 : commitResult.header().revision();
        }
    }

    /** Whether the isolation requires that all reads see one revision. */
    private boolean readsOneRevision() {
        return isolation == Isolation.SERIALIZABLE_SNAPSHOT || isolation == Isolation.SERIALIZABLE;
    }

    /** The function's view of the store. Use it from one thread only. */
    public final class Tx {
        /**
         * The keys that the previous run of the function read, as they were when its commit failed.
         * They save a call if the function reads them again.
         */
        private final Map<Bytes, Optional<KeyValue>> prefetched;

        private final Map<Bytes, Optional<KeyValue>> reads = new LinkedHashMap<>();

        /** Values to write; empty for keys to delete. */
        private final Map<Bytes, Optional<Bytes>> writes = new LinkedHashMap<>();

        /**
         * The revision of all reads, if they must see the same one. It is the revision of the
         * prefetched keys. If there are none, it is 0 until the first read sets it.
         */
        private long revision;

        private Tx(Map<Bytes, Optional<KeyValue>> prefetched, long revision) {
            this.prefetched = prefetched;
            this.revision = revision;
        }

        /** Returns the value of a key, including writes of this transaction. */
        public Optional<Bytes> get(Bytes key) {
            Optional<Bytes> own = writes.get(key);
            return own != null ? own : read(key).map(KeyValue::value);
        }

        /**
         * Returns the revision of the key's last change in the store; 0 if the key does not exist.
         */
        public long revision(Bytes key) {
            return read(key).map(KeyValue::modRevision).orElse(0L);
        }

        /** Writes a key when the transaction ends. */
        public void put(Bytes key, Bytes value) {
            writes.put(key, Optional.of(value));
        }

        /** Deletes a key when the transaction ends. */
        public void delete(Bytes key) {
            writes.put(key, Optional.empty());
        }

        private Optional<KeyValue> read(Bytes key) {
            Optional<KeyValue> known = reads.get(key);
            if (known == null) {
                known = prefetched.get(key);
                known = known == null ? fetch(key) : known;
                reads.put(key, known);
            }
            return known;
        }

        private Optional<KeyValue> fetch(Bytes key) {
            Range range = Range.key(key);
            if (!readsOneRevision()) {
                return client.kv().range(range.serializable()).first();
            }
            // This read is linearizable. With a serializable one, a member that has fallen behind
            // would reject a revision that it does not have yet.
            RangeResult result = client.kv().range(range.at(revision));
            if (revision == 0) {
                revision = result.header().revision();
            }
            return result.first();
        }

        /**
         * Applies the writes, unless a concurrent write conflicts with this transaction. In that
         * case, if all reads must see one revision, the result has the current state of the keys
         * that were read.
         */
        private TxnResult commit() {
            List<Cmp> conditions = new ArrayList<>();
            if (isolation != Isolation.READ_COMMITTED) {
                reads.forEach((key, item) ->
                        conditions.add(
                                Cmp.modRevision(key)
                                        .is(item.map(KeyValue::modRevision).orElse(0L))));
            }
            if (isolation == Isolation.SERIALIZABLE_SNAPSHOT && revision != 0) {
                // No written key may have changed after the revision of the reads.
                writes.keySet()
                        .forEach(key ->
                                conditions.add(Cmp.modRevision(key).isLessThan(revision + 1)));
            }
            List<Op> ops = new ArrayList<>();
            writes.forEach((key, value) ->
                    ops.add(value.isPresent() ? Put.of(key, value.get()) : Delete.key(key)));
            List<Op> rereads = new ArrayList<>();
            if (readsOneRevision()) {
                reads.keySet().forEach(key -> rereads.add(Range.key(key)));
            }
            return client.kv().txn(new Txn(conditions, ops, rereads));
        }

        /** After a conflict, returns the current state of the keys read, for the next run. */
        private Map<Bytes, Optional<KeyValue>> prefetchedFrom(TxnResult failed) {
            Map<Bytes, Optional<KeyValue>> fresh = new LinkedHashMap<>();
            if (readsOneRevision()) {
                int index = 0;
                for (Bytes key : reads.keySet()) {
                    fresh.put(key, failed.range(index).first());
                    index++;
                }
            }
            return fresh;
        }
    }
}
