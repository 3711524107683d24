package dev.plinth.server.state.apply;

import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.Clock;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * The limit for the size of the database file, from {@code --quota-backend-bytes}.
 *
 * <p>A request is allowed if the size plus the request's charge is below the limit. The
 * <em>charge</em> estimates how many bytes a request adds. A request with no charge is always
 * allowed. Any thread may use this class.
 *
 * <p>Only the quotas of voters count. A learner must store whatever the voters accept, and its
 * alarm would stop their writes. So it only warns.
 */
public final class BackendQuota {
    public static final long DEFAULT_BYTES = 2L << 30;

    public static final long LEASE_CHARGE_BYTES = 64;

    private static final long PUT_OVERHEAD_BYTES = 256;
    private static final long WARNING_PAUSE_NANOS = TimeUnit.MINUTES.toNanos(10);

    private volatile long limitBytes;
    private final LongSupplier sizeBytes;
    private volatile BooleanSupplier isVoter = () -> true;
    private volatile Runnable warn = () -> {};

    /**
     * @param configuredBytes 0 for the default; negative for no limit
     */
    public BackendQuota(long configuredBytes, LongSupplier sizeBytes) {
        this.sizeBytes = sizeBytes;
        limitTo(configuredBytes);
    }

    /** Changes the limit. A NOSPACE alarm that was raised under the old limit stays active. */
    public void limitTo(long configuredBytes) {
        limitBytes = configuredBytes == 0 ? DEFAULT_BYTES : configuredBytes;
    }

    /** Makes the limit refuse requests only while this member votes. */
    public void enforceOnlyAsVoter(BooleanSupplier isVoter, Clock clock, Log log) {
        AtomicLong nextWarningNanos = new AtomicLong(clock.monotonicNanos());
        this.isVoter = isVoter;
        warn =
                () -> {
                    long now = clock.monotonicNanos();
                    long due = nextWarningNanos.get();
                    if (now - due >= 0
                            && nextWarningNanos.compareAndSet(due, now + WARNING_PAUSE_NANOS)) {
                        log.warn(
                                "the database exceeds its quota, and keeps growing because this"
                                        + " member has no vote",
                                "quota-size-bytes",
                                limitBytes,
                                "remedy",
                                "defragment this member, or give it the --quota-backend-bytes of"
                                        + " the voters");
                    }
                };
    }

    /** The limit in effect; negative if there is none. */
    public long limitBytes() {
        return limitBytes;
    }

    /** Whether a request with this charge is allowed. */
    public boolean admits(long chargeBytes) {
        long limit = limitBytes;
        if (limit < 0 || chargeBytes == 0 || sizeBytes.getAsLong() + chargeBytes < limit) {
            return true;
        }
        if (isVoter.getAsBoolean()) {
            return false;
        }
        warn.run();
        return true;
    }

    /** Whether not even the smallest put is allowed. */
    public boolean isFull() {
        return !admits(chargeOf(/* keyBytes= */ 1, /* valueBytes= */ 0));
    }

    public static long chargeOf(PutRequest request) {
        return chargeOf(request.getKey().size(), request.getValue().size());
    }

    static long chargeOf(int keyBytes, int valueBytes) {
        return PUT_OVERHEAD_BYTES + keyBytes + valueBytes;
    }

    /**
     * The charge for a transaction: that of its more expensive branch, including nested
     * transactions.
     */
    public static long chargeOf(TxnRequest request) {
        return Math.max(chargeOf(request.getSuccessList()), chargeOf(request.getFailureList()));
    }

    private static long chargeOf(List<RequestOp> branch) {
        long sum = 0;
        for (RequestOp op : branch) {
            if (op.hasRequestPut()) {
                sum += chargeOf(op.getRequestPut());
            } else if (op.hasRequestTxn()) {
                sum += chargeOf(op.getRequestTxn());
            }
        }
        return sum;
    }
}
