package dev.plinth.lab.load;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import com.google.protobuf.UnsafeByteOperations;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import io.grpc.MethodDescriptor;
import java.util.Random;

/**
 * The kinds of calls that the clients of a {@link ClosedLoop} make over and over. {@code bench
 * compare --workload} names them. The calls use a fixed set of keys; all values are the same.
 */
public enum Workload {
    PUT,
    /**
     * A put behind a comparison of the key's revision, as Kubernetes writes. The comparison is
     * always true.
     */
    TXN,
    /** Ten puts in one transaction. */
    TXN_10,
    GET,
    GET_SERIALIZABLE,
    RANGE_100,
    /** Each client renews its own lease on its own stream. */
    LEASE_KEEP_ALIVE;

    public MethodDescriptor<?, ?> method() {
        return switch (this) {
            case PUT -> KVGrpc.getPutMethod();
            case TXN, TXN_10 -> KVGrpc.getTxnMethod();
            case GET, GET_SERIALIZABLE, RANGE_100 -> KVGrpc.getRangeMethod();
            case LEASE_KEEP_ALIVE -> LeaseGrpc.getLeaseKeepAliveMethod();
        };
    }

    /**
     * Creates the request with this number. For {@link #LEASE_KEEP_ALIVE}, the number is the ID of
     * the lease.
     */
    public MessageLite request(Requests requests, long number) {
        return switch (this) {
            case PUT -> requests.put(number);
            case TXN -> requests.txn(number, /* puts= */ 1);
            case TXN_10 -> requests.txn(number, /* puts= */ 10);
            case GET -> requests.get(number, /* serializable= */ false);
            case GET_SERIALIZABLE -> requests.get(number, /* serializable= */ true);
            case RANGE_100 -> requests.range(number, /* limit= */ 100);
            case LEASE_KEEP_ALIVE -> LeaseKeepAliveRequest.newBuilder().setID(number).build();
        };
    }

    public boolean isRead() {
        return switch (this) {
            case PUT, TXN, TXN_10, LEASE_KEEP_ALIVE -> false;
            case GET, GET_SERIALIZABLE, RANGE_100 -> true;
        };
    }

    /**
     * Creates requests for a fixed set of keys. Each call builds its own request, as a real client
     * does.
     *
     * @param step sets the order of the keys: request {@code n} uses the key {@code n * step %
     *     keyCount}; 1 for ascending keys
     */
    public record Requests(int keyCount, ByteString value, long step) {
        /**
         * A prime larger than any key count, so its multiples visit every key once before they
         * repeat.
         */
        private static final long SCATTER_STEP = 2_654_435_761L;

        private static final ByteString PREFIX = ByteString.copyFromUtf8("bench/");
        private static final ByteString PREFIX_END = ByteString.copyFromUtf8("bench0");
        private static final int DIGITS_MIN = 8;

        /**
         * Requests for {@code keyCount} keys, in a scattered order, with a random value that does
         * not compress.
         */
        public static Requests of(int keyCount, int valueBytes) {
            byte[] value = new byte[valueBytes];
            new Random(1).nextBytes(value);
            return new Requests(keyCount, ByteString.copyFrom(value), SCATTER_STEP);
        }

        /** Returns requests for the same keys in ascending instead of scattered order. */
        public Requests inKeyOrder() {
            return new Requests(keyCount, value, /* step= */ 1);
        }

        public PutRequest put(long number) {
            return PutRequest.newBuilder().setKey(key(number)).setValue(value).build();
        }

        /**
         * Creates a transaction with this many puts, whose keys have consecutive numbers (see
         * {@link #key}). Its comparison, that a revision is greater than -1, is always true.
         */
        TxnRequest txn(long number, int puts) {
            TxnRequest.Builder txn =
                    TxnRequest.newBuilder()
                            .addCompare(
                                    Compare.newBuilder()
                                            .setKey(key(number))
                                            .setTarget(Compare.CompareTarget.MOD)
                                            .setResult(Compare.CompareResult.GREATER)
                                            .setModRevision(-1));
            for (int i = 0; i < puts; i++) {
                txn.addSuccess(RequestOp.newBuilder().setRequestPut(put(number * puts + i)));
            }
            return txn.build();
        }

        public RangeRequest get(long number, boolean serializable) {
            return RangeRequest.newBuilder()
                    .setKey(key(number))
                    .setSerializable(serializable)
                    .build();
        }

        /**
         * Creates a request for up to {@code limit} keys that begin with {@code bench/}, starting
         * at the key with this number.
         */
        public RangeRequest range(long number, int limit) {
            return RangeRequest.newBuilder()
                    .setKey(key(number))
                    .setRangeEnd(PREFIX_END)
                    .setLimit(limit)
                    .build();
        }

        public static WatchCreateRequest watchOfAllKeys(long revision) {
            return WatchCreateRequest.newBuilder()
                    .setKey(PREFIX)
                    .setRangeEnd(PREFIX_END)
                    .setStartRevision(revision)
                    .build();
        }

        /**
         * Returns {@code bench/} and at least eight digits. All numbers below {@code keyCount} give
         * different keys.
         */
        public ByteString key(long number) {
            // String.format would cost as much as the rest of a call.
            String digits = Long.toString(number % keyCount * step % keyCount);
            byte[] key = new byte[PREFIX.size() + Math.max(DIGITS_MIN, digits.length())];
            PREFIX.copyTo(key, 0);
            for (int at = key.length - 1, i = digits.length() - 1; at >= PREFIX.size(); at--, i--) {
                key[at] = (byte) (i < 0 ? '0' : digits.charAt(i));
            }
            return UnsafeByteOperations.unsafeWrap(key);
        }
    }
}
