package dev.plinth.lab.bench;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.EtcdClient;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Runs reads and writes as one atomic transaction and retries it until it commits. It records all
 * reads and buffers all writes. Except with {@link Isolation#READ_COMMITTED}, the commit fails if a
 * key that was read has changed. For one thread.
 */
final class SoftwareTransaction {
    /** Which changes by others a transaction may see. */
    enum Isolation {
        /** Reads see committed data. Others may change it before the commit. */
        READ_COMMITTED,
        /** Keys that were read must not change until the commit. */
        REPEATABLE_READS,
        /** Also, all reads see the same revision. */
        SERIALIZABLE,
        /** Also, written keys must not have changed since that revision. */
        SERIALIZABLE_SNAPSHOT;

        boolean readsOneRevision() {
            return this == SERIALIZABLE || this == SERIALIZABLE_SNAPSHOT;
        }
    }

    /** The reads and writes of a transaction. */
    @FunctionalInterface
    interface Body {
        void run(SoftwareTransaction transaction) throws CallFailure;
    }

    /** A key as it was read. The modRevision is 0 if the key does not exist. */
    private record Seen(ByteString value, long modRevision) {}

    private final EtcdClient client;
    private final Isolation isolation;
    private final Map<ByteString, Seen> reads = new LinkedHashMap<>();
    private final Map<ByteString, ByteString> writes = new LinkedHashMap<>();

    /** What the last failed commit returned, for the first reads of the next attempt. */
    private final Map<ByteString, Seen> fetched = new LinkedHashMap<>();

    /** The revision of all reads, if the isolation demands a common one; 0 before the first. */
    private long revision;

    private SoftwareTransaction(EtcdClient client, Isolation isolation) {
        this.client = client;
        this.isolation = isolation;
    }

    /** Repeats the body until it commits. */
    static void commit(EtcdClient client, Isolation isolation, Body body) throws CallFailure {
        SoftwareTransaction transaction = new SoftwareTransaction(client, isolation);
        do {
            transaction.reads.clear();
            transaction.writes.clear();
            body.run(transaction);
        } while (!transaction.isCommitted());
    }

    /**
     * The value of a key, including this transaction's own writes. Empty if the key does not exist.
     */
    ByteString get(ByteString key) throws CallFailure {
        ByteString written = writes.get(key);
        return written != null ? written : seen(key).value();
    }

    private Seen seen(ByteString key) throws CallFailure {
        Seen known = isolation == Isolation.READ_COMMITTED ? null : reads.get(key);
        if (known == null) {
            Seen fresh = fetched.remove(key);
            known = fresh == null ? fetch(key) : fresh;
            reads.put(key, known);
        }
        return known;
    }

    private Seen fetch(ByteString key) throws CallFailure {
        // If this read determines the revision of the others, it must be up to date. Otherwise, any
        // member may answer with the data that it has.
        boolean isFirst = isolation.readsOneRevision() && revision == 0;
        RangeRequest request =
                RangeRequest.newBuilder()
                        .setKey(key)
                        .setSerializable(!isFirst)
                        .setRevision(isolation.readsOneRevision() ? revision : 0)
                        .build();
        RangeResponse response = client.call(KVGrpc.getRangeMethod(), request, null);
        if (isFirst) {
            revision = response.getHeader().getRevision();
        }
        return seen(response);
    }

    private static Seen seen(RangeResponse response) {
        return response.getKvsCount() == 0
                ? new Seen(ByteString.EMPTY, 0)
                : new Seen(response.getKvs(0).getValue(), response.getKvs(0).getModRevision());
    }

    /** Buffers a write until the commit. */
    void put(ByteString key, ByteString value) {
        writes.put(key, value);
    }

    private boolean isCommitted() throws CallFailure {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        if (isolation != Isolation.READ_COMMITTED) {
            reads.forEach((key, seen) ->
                    txn.addCompare(modified(key, Compare.CompareResult.EQUAL, seen.modRevision())));
        }
        writes.forEach((key, value) -> {
            if (isolation == Isolation.SERIALIZABLE_SNAPSHOT && revision > 0) {
                txn.addCompare(modified(key, Compare.CompareResult.LESS, revision + 1));
            }
            txn.addSuccess(
                    RequestOp.newBuilder()
                            .setRequestPut(PutRequest.newBuilder().setKey(key).setValue(value)));
        });
        if (isolation.readsOneRevision()) {
            reads.keySet()
                    .forEach(key ->
                            txn.addFailure(
                                    RequestOp.newBuilder()
                                            .setRequestRange(
                                                    RangeRequest.newBuilder().setKey(key))));
        }
        TxnResponse response = client.call(KVGrpc.getTxnMethod(), txn.build(), null);
        if (!response.getSucceeded()) {
            prepareNext(response);
        }
        return response.getSucceeded();
    }

    /**
     * A failed commit returns the current state of all keys that were read. The next attempt starts
     * with that.
     */
    private void prepareNext(TxnResponse response) {
        fetched.clear();
        revision = 0;
        if (isolation.readsOneRevision()) {
            int at = 0;
            for (ByteString key : reads.keySet()) {
                fetched.put(key, seen(response.getResponses(at++).getResponseRange()));
            }
            revision = fetched.isEmpty() ? 0 : response.getHeader().getRevision();
        }
    }

    private static Compare modified(ByteString key, Compare.CompareResult result, long limit) {
        return Compare.newBuilder()
                .setKey(key)
                .setTarget(Compare.CompareTarget.MOD)
                .setResult(result)
                .setModRevision(limit)
                .build();
    }
}
