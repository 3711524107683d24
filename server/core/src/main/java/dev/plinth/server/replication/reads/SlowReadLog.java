package dev.plinth.server.replication.reads;

import dev.plinth.server.observability.Log;
import dev.plinth.text.GoDuration;
import java.util.function.LongSupplier;

/**
 * Warns of linearizable reads that wait long for their confirmation, in etcd's words. It looks at
 * counters from time to time, so that the raft loop does not have to write log lines. One thread.
 */
public final class SlowReadLog {
    private final LongSupplier slowRounds;
    private final LongSupplier failedReaders;
    private final long timeoutNanos;
    private final Log log;
    private long slowBefore;
    private long failedBefore;

    /**
     * @param slowRounds how many requests for a confirmation had to be repeated so far
     * @param failedReaders how many reads have timed out so far
     */
    public SlowReadLog(
            LongSupplier slowRounds, LongSupplier failedReaders, long timeoutNanos, Log log) {
        this.slowRounds = slowRounds;
        this.failedReaders = failedReaders;
        this.timeoutNanos = timeoutNanos;
        this.log = log;
    }

    /** Logs how much the counters have grown since the last call. */
    public void logNewWarnings() {
        long slow = slowRounds.getAsLong() - slowBefore;
        long failed = failedReaders.getAsLong() - failedBefore;
        slowBefore += slow;
        failedBefore += failed;
        if (slow > 0) {
            log.warn(
                    "waiting for ReadIndex response took too long, retrying",
                    "retry-timeout",
                    GoDuration.format(ReadIndexRounds.RETRY_NANOS),
                    "count",
                    slow);
        }
        if (failed > 0) {
            log.warn(
                    "timed out waiting for read index response (local node might have slow network)",
                    "timeout",
                    GoDuration.format(timeoutNanos),
                    "count",
                    failed);
        }
    }
}
