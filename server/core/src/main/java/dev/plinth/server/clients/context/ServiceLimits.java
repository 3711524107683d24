package dev.plinth.server.clients.context;

/**
 * The limits of the client services.
 *
 * @param requestBytesMax maximum size of a request's log entry
 * @param txnOperationsMax maximum number of compares, and of operations per branch, in a
 *     transaction
 * @param watchProgressIntervalNanos time between progress notifications for idle watchers
 * @param electionTimeoutNanos raft's election timeout. Streams that require a leader are checked at
 *     this interval
 * @param requestTimeoutNanos how long a call may wait for this member to apply the entry that
 *     created the caller's token
 */
public record ServiceLimits(
        int requestBytesMax,
        int txnOperationsMax,
        long watchProgressIntervalNanos,
        long electionTimeoutNanos,
        long requestTimeoutNanos) {
    /** How much gRPC's framing and headers may add to a request. */
    public static final int MESSAGE_OVERHEAD_BYTES = 512 << 10;

    /** Minimum interval for progress notifications. */
    public static final long WATCH_PROGRESS_INTERVAL_NANOS_MIN = 100_000_000L;

    /** etcd's defaults: 1.5 MiB, 128 operations, 10 min, 1 s, 7 s. */
    public static final ServiceLimits DEFAULT =
            new ServiceLimits(1_572_864, 128, 600_000_000_000L, 1_000_000_000L, 7_000_000_000L);

    /** Checks the limits, and raises a progress interval that is too short to the minimum. */
    public ServiceLimits {
        if (requestBytesMax < 0 || txnOperationsMax < 0 || electionTimeoutNanos <= 0) {
            throw new IllegalArgumentException("negative limit, or no election timeout");
        }
        watchProgressIntervalNanos =
                Math.max(watchProgressIntervalNanos, WATCH_PROGRESS_INTERVAL_NANOS_MIN);
    }

    public int messageBytesMax() {
        return requestBytesMax + MESSAGE_OVERHEAD_BYTES;
    }
}
