package dev.plinth.server.sim;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseRevokeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.sim.Operation.Kind;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Creates the clients' requests. Registers ({@code r…}) only get simple puts with unique values and
 * are never deleted. The other keys ({@code k…}) get all kinds of requests.
 */
public final class Workload {
    private static final int REGISTERS = 3;
    private static final long NUMBERS_EACH = 1_000_000;
    private static final int RENEWALS_PER_LEASE = 50;
    private static final long KEYS_PER_REQUEST_MAX = 6;
    private static final int VALUE_BYTES_MAX = 600;

    /** Makes values so long that the write buffer refers to their entries. */
    private static final int LONG_VALUE_FACTOR = 10;

    private static final ByteString[] REGISTER_KEYS = keys("r%d", REGISTERS);

    private final ByteString[] keys;
    private final History history;
    private final boolean isLikeKubernetes;
    private final List<Long> leases = new ArrayList<>();
    private long values;
    private long leaseIds = 1000;

    public Workload(SimulationOptions options, History history) {
        this(options, history, false);
    }

    /**
     * @param isLikeKubernetes whether there are values of several KiB, and guarded puts. That takes
     *     no extra random numbers
     */
    Workload(SimulationOptions options, History history, boolean isLikeKubernetes) {
        this.isLikeKubernetes = isLikeKubernetes;
        this.keys = keys("k%02d", options.keys());
        if (options.longKeyBytes() > 0) {
            String prefix = "k00" + ".".repeat(options.longKeyBytes());
            keys[0] = ByteString.copyFromUtf8(prefix + 0);
            keys[1] = ByteString.copyFromUtf8(prefix + 1);
        }
        this.history = history;
    }

    /** Makes its values and leases differ from those of workloads with other numbers. */
    public Workload numbered(int number) {
        values = number * NUMBERS_EACH;
        leaseIds += values;
        return this;
    }

    private static ByteString[] keys(String form, int count) {
        ByteString[] keys = new ByteString[count];
        for (int i = 0; i < count; i++) {
            keys[i] = ByteString.copyFromUtf8(form.formatted(i));
        }
        return keys;
    }

    /** No request takes more in the log. */
    static long entryBytesMax(SimulationOptions options) {
        long factor = options.isLikeKubernetes() ? LONG_VALUE_FACTOR : 1;
        return 3 * factor * VALUE_BYTES_MAX + KEYS_PER_REQUEST_MAX * options.longKeyBytes();
    }

    public static ByteString register(int number) {
        return REGISTER_KEYS[number];
    }

    static boolean isRegister(ByteString key) {
        return key.byteAt(0) == 'r';
    }

    private ByteString key(RandomGenerator random) {
        return keys[random.nextInt(keys.length)];
    }

    private ByteString value(RandomGenerator random) {
        String text = "v" + ++values;
        int padding = random.nextInt(4) == 0 ? random.nextInt(VALUE_BYTES_MAX) : 0;
        // Unlike dots, the text shows bytes that come from another value or offset.
        String rest =
                isLikeKubernetes
                        ? text.repeat(LONG_VALUE_FACTOR * padding / text.length())
                        : ".".repeat(padding);
        return ByteString.copyFromUtf8(text + rest);
    }

    Operation next(int client, RandomGenerator random, long now) {
        int draw = random.nextInt(100);
        if (draw < 18) {
            return new Operation(client, Kind.PUT, put(register(random)), now);
        }
        if (draw < 30) {
            return new Operation(
                    client,
                    Kind.RANGE,
                    RangeRequest.newBuilder().setKey(register(random)).build(),
                    now);
        }
        if (draw < 46) {
            return new Operation(client, Kind.PUT, put(random), now);
        }
        if (draw < 54) {
            return new Operation(client, Kind.DELETE, delete(random), now);
        }
        if (draw < 70) {
            return new Operation(client, Kind.TXN, txn(random), now);
        }
        if (draw < 80) {
            return new Operation(client, Kind.RANGE, range(random), now);
        }
        if (draw < 87) {
            return new Operation(
                    client,
                    Kind.SERIALIZABLE_RANGE,
                    range(random).toBuilder().setSerializable(true).build(),
                    now);
        }
        if (draw < 90) {
            return new Operation(client, Kind.COMPACT, compaction(random), now);
        }
        return lease(client, random, now);
    }

    Operation largePut(int client, RandomGenerator random, long now) {
        return largePut(client, key(random), VALUE_BYTES_MAX, now);
    }

    public Operation largePut(int client, ByteString key, int bytes, long now) {
        String text = "v" + ++values + ".".repeat(bytes);
        Message put =
                PutRequest.newBuilder().setKey(key).setValue(ByteString.copyFromUtf8(text)).build();
        return new Operation(client, Kind.PUT, put, now);
    }

    public Operation registerPut(int client, long now) {
        return new Operation(client, Kind.PUT, put(register(0)), now);
    }

    public static Operation registerGet(int client, long now) {
        Message get = RangeRequest.newBuilder().setKey(register(0)).build();
        return new Operation(client, Kind.RANGE, get, now);
    }

    public Operation grant(int client, long ttlSeconds, long now) {
        Message grant = LeaseGrantRequest.newBuilder().setID(++leaseIds).setTTL(ttlSeconds).build();
        return new Operation(client, Kind.GRANT, grant, now);
    }

    /** Retries a failed request. A put gets a new value, to tell the two apart. */
    Operation again(Operation failed, long now) {
        Message request =
                failed.request instanceof PutRequest put
                        ? put.toBuilder().setValue(ByteString.copyFromUtf8("v" + ++values)).build()
                        : failed.request;
        return new Operation(failed.client, failed.kind, request, now);
    }

    /**
     * The next request of a lock's holder. It renews its lease until that fails, then leaves it to
     * expire and takes a new one.
     */
    Operation hold(int client, @Nullable Operation last, RandomGenerator random, long now) {
        if (last != null && last.response != null && random.nextInt(RENEWALS_PER_LEASE) != 0) {
            return renewal(client, last, now);
        }
        return grant(client, 1, now);
    }

    /** Renews the lease that another request was about. */
    public static Operation renewal(int client, Operation other, long now) {
        long lease =
                other.request instanceof LeaseRevokeRequest revoke ? revoke.getID() : other.lease();
        return renewal(client, lease, now);
    }

    public static Operation renewal(int client, long lease, long now) {
        Message renewal = LeaseKeepAliveRequest.newBuilder().setID(lease).build();
        return new Operation(client, Kind.RENEW, renewal, now);
    }

    private ByteString register(RandomGenerator random) {
        return register(random.nextInt(REGISTERS));
    }

    private PutRequest put(ByteString register) {
        return PutRequest.newBuilder()
                .setKey(register)
                .setValue(ByteString.copyFromUtf8("v" + ++values))
                .build();
    }

    private PutRequest put(RandomGenerator random) {
        PutRequest.Builder put =
                PutRequest.newBuilder()
                        .setKey(key(random))
                        .setValue(value(random))
                        .setPrevKv(random.nextInt(3) == 0);
        if (!leases.isEmpty() && random.nextInt(4) == 0) {
            put.setLease(anyLease(random));
        }
        return put.build();
    }

    private DeleteRangeRequest delete(RandomGenerator random) {
        DeleteRangeRequest.Builder delete =
                DeleteRangeRequest.newBuilder()
                        .setKey(key(random))
                        .setPrevKv(random.nextInt(3) == 0);
        if (random.nextInt(4) == 0) {
            delete.setRangeEnd(ByteString.copyFromUtf8("k" + (char) ('0' + random.nextInt(10))));
        }
        return delete.build();
    }

    private RangeRequest range(RandomGenerator random) {
        RangeRequest.Builder range = RangeRequest.newBuilder().setKey(key(random));
        if (random.nextInt(2) == 0) {
            range.setKey(ByteString.copyFromUtf8("k"))
                    .setRangeEnd(ByteString.copyFromUtf8("l"))
                    .setLimit(random.nextInt(3) == 0 ? 1 + random.nextInt(4) : 0)
                    .setCountOnly(random.nextInt(8) == 0)
                    .setKeysOnly(random.nextInt(8) == 0);
        }
        if (random.nextInt(3) == 0) {
            range.setRevision(Math.max(1, history.highestRevision() - random.nextInt(40)));
        }
        return range.build();
    }

    private TxnRequest txn(RandomGenerator random) {
        ByteString key = key(random);
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        Compare.Builder compare = Compare.newBuilder().setKey(key);
        switch (random.nextInt(4)) {
            case 0 ->
                    compare.setTarget(Compare.CompareTarget.VERSION).setVersion(random.nextInt(3));
            case 1 ->
                    compare.setTarget(Compare.CompareTarget.MOD)
                            .setModRevision(
                                    random.nextInt(2) == 0 ? 0 : history.lastModification(key));
            case 2 -> compare.setTarget(Compare.CompareTarget.CREATE).setCreateRevision(0);
            default -> compare.setTarget(Compare.CompareTarget.LEASE).setLease(0);
        }
        compare.setResult(
                switch (random.nextInt(3)) {
                    case 0 -> Compare.CompareResult.GREATER;
                    case 1 -> Compare.CompareResult.NOT_EQUAL;
                    default -> Compare.CompareResult.EQUAL;
                });
        txn.addCompare(compare);
        // No put of a key within the deleted range: such transactions are refused before the log.
        txn.addSuccess(RequestOp.newBuilder().setRequestPut(put(random).toBuilder().setKey(key)));
        txn.addSuccess(RequestOp.newBuilder().setRequestRange(currentRange(random)));
        if (random.nextBoolean()) {
            txn.addSuccess(
                    RequestOp.newBuilder()
                            .setRequestPut(
                                    PutRequest.newBuilder()
                                            .setKey(key.concat(ByteString.copyFromUtf8("+")))
                                            .setValue(value(random))));
        }
        txn.addFailure(RequestOp.newBuilder().setRequestRange(range(random)));
        if (random.nextBoolean()) {
            txn.addFailure(RequestOp.newBuilder().setRequestDeleteRange(delete(random)));
        }
        return isLikeKubernetes && compare.getResult() == Compare.CompareResult.EQUAL
                ? guardedPut(txn.getCompare(0), txn.getSuccess(0).getRequestPut())
                : txn.build();
    }

    private static TxnRequest guardedPut(Compare compare, PutRequest put) {
        RangeRequest get = RangeRequest.newBuilder().setKey(put.getKey()).build();
        return TxnRequest.newBuilder()
                .addCompare(compare)
                .addSuccess(RequestOp.newBuilder().setRequestPut(put.toBuilder().clearPrevKv()))
                .addFailure(RequestOp.newBuilder().setRequestRange(get))
                .build();
    }

    private RangeRequest currentRange(RandomGenerator random) {
        return range(random).toBuilder().setRevision(0).build();
    }

    private CompactionRequest compaction(RandomGenerator random) {
        return CompactionRequest.newBuilder()
                .setRevision(Math.max(1, history.highestRevision() - random.nextInt(30)))
                .build();
    }

    private long anyLease(RandomGenerator random) {
        return leases.get(Math.max(0, leases.size() - 1 - random.nextInt(6)));
    }

    private Operation lease(int client, RandomGenerator random, long now) {
        int draw = random.nextInt(10);
        if (leases.isEmpty() || draw < 3) {
            leases.add(++leaseIds);
            return new Operation(
                    client,
                    Kind.GRANT,
                    LeaseGrantRequest.newBuilder()
                            .setID(leaseIds)
                            .setTTL(1 + random.nextInt(5))
                            .build(),
                    now);
        }
        if (draw < 4) {
            return new Operation(
                    client,
                    Kind.REVOKE,
                    LeaseRevokeRequest.newBuilder().setID(anyLease(random)).build(),
                    now);
        }
        return new Operation(
                client,
                Kind.RENEW,
                LeaseKeepAliveRequest.newBuilder().setID(anyLease(random)).build(),
                now);
    }
}
