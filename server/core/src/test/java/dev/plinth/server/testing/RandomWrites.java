package dev.plinth.server.testing;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import com.google.protobuf.UnknownFieldSet;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;
import dev.plinth.mvcc.quota.NamespaceQuotas;
import java.util.Random;

/**
 * Makes puts and guarded writes of the keys a, b and c. Most are simple. The others differ from a
 * simple one in one detail, and some of those are invalid.
 */
public final class RandomWrites {
    /** No value is longer than this, except for those of {@link #LONG_VALUE_BYTES}. */
    private static final int SHORT_VALUE_BYTES_MAX = 300;

    /** The store keeps a value of this size in its log entry. */
    public static final int LONG_VALUE_BYTES = 3000;

    private final Random random;

    public RandomWrites(Random random) {
        this.random = random;
    }

    /** A request that means the same, but is not simple, because it has an unknown field. */
    public static Message notSimple(Message write) {
        UnknownFieldSet.Field field = UnknownFieldSet.Field.newBuilder().addVarint(1).build();
        return write.toBuilder()
                .setUnknownFields(UnknownFieldSet.newBuilder().addField(99, field).build())
                .build();
    }

    /** A {@link PutRequest}, or a {@link TxnRequest} whose compare often holds in the store. */
    public Message next(KeyValueStore store) {
        ByteString key = key();
        if (random.nextInt(3) == 0) {
            return put(key);
        }
        TxnRequest.Builder txn = TxnRequest.newBuilder().addCompare(compare(mostly(key), store));
        if (random.nextInt(5) == 0) {
            txn.addSuccessBuilder()
                    .setRequestDeleteRange(
                            DeleteRangeRequest.newBuilder().setKey(key).setPrevKv(rarely()));
        } else {
            txn.addSuccessBuilder().setRequestPut(put(key));
        }
        if (random.nextBoolean()) {
            RangeRequest.Builder get =
                    RangeRequest.newBuilder().setKey(mostly(key)).setKeysOnly(rarely());
            txn.addFailure(RequestOp.newBuilder().setRequestRange(get));
        }
        return txn.build();
    }

    private boolean rarely() {
        return random.nextInt(30) == 0;
    }

    private ByteString mostly(ByteString key) {
        return rarely() ? key() : key;
    }

    private ByteString key() {
        String key = String.valueOf((char) ('a' + random.nextInt(3)));
        return ByteString.copyFromUtf8(
                rarely() ? "" : rarely() ? NamespaceQuotas.SPACE + key : key);
    }

    private PutRequest put(ByteString key) {
        int bytes =
                random.nextInt(4) == 0
                        ? LONG_VALUE_BYTES
                        : random.nextInt(2) * random.nextInt(SHORT_VALUE_BYTES_MAX);
        byte[] value = new byte[bytes];
        random.nextBytes(value);
        return PutRequest.newBuilder()
                .setKey(key)
                .setValue(ByteString.copyFrom(value))
                .setLease(random.nextBoolean() ? 0 : random.nextInt(3) - 1)
                .setPrevKv(rarely())
                .setIgnoreLease(rarely())
                .build();
    }

    private Compare compare(ByteString key, KeyValueStore store) {
        long revision = 0;
        if (!key.isEmpty()) {
            try (ReadView view = store.read()) {
                RangeResult now = view.range(RangeQuery.ofKey(key.toByteArray()));
                if (now.size() > 0) {
                    revision = random.nextBoolean() ? now.modRevision(0) : now.createRevision(0);
                }
            }
        }
        Compare.Builder compare = Compare.newBuilder().setKey(key);
        if (random.nextBoolean()) {
            compare.setTarget(Compare.CompareTarget.MOD).setModRevision(revision);
        } else {
            compare.setTarget(Compare.CompareTarget.CREATE).setCreateRevision(revision);
        }
        return compare.setResultValue(rarely() ? random.nextInt(4) : 0)
                .setTargetValue(rarely() ? random.nextInt(5) : compare.getTargetValue())
                .build();
    }
}
