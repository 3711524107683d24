package dev.plinth.keyspaces.replica;

import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.Clock;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Limits the warnings of a member's replicas. A slow disk makes hundreds of replicas log the same
 * warning, and a tenant can cause a warning with each call. Either would bury the other lines of
 * the log. So in each period, a message is logged for at most {@link #KEYSPACES_MAX} keyspaces, and
 * {@link #LINES_MAX} times for each. Any thread.
 */
final class WarningLimit {
    private static final long PERIOD_SECONDS = 10;
    private static final int KEYSPACES_MAX = 5;
    private static final int LINES_MAX = 5;

    /**
     * How many different messages are counted in a period. Some contain numbers, so there can be
     * many. Further messages are not limited.
     */
    private static final int MESSAGES_MAX = 1000;

    /** The counts for one message: how often each keyspace has tried to log it in this period. */
    private static final class Counts {
        final Map<String, Integer> linesByKeyspace = new HashMap<>();
        boolean isLimitReported;
    }

    private final Clock clock;
    private final Log log;
    private final Map<String, Counts> countsByMessage = new HashMap<>();
    private long periodStartNanos;

    /**
     * Creates a limit whose first period begins now.
     *
     * @param log the member's own log, which is told when a warning reaches the limit
     */
    WarningLimit(Clock clock, Log log) {
        this.clock = clock;
        this.log = log;
        this.periodStartNanos = clock.monotonicNanos();
    }

    /** Counts a warning, and returns whether it exceeds the limit. */
    synchronized boolean countAndCheckExceeded(String keyspace, String message) {
        long now = clock.monotonicNanos();
        if (now - periodStartNanos >= TimeUnit.SECONDS.toNanos(PERIOD_SECONDS)) {
            periodStartNanos = now;
            countsByMessage.clear();
        }
        if (countsByMessage.size() >= MESSAGES_MAX && !countsByMessage.containsKey(message)) {
            return false;
        }
        Counts counts = countsByMessage.computeIfAbsent(message, _ -> new Counts());
        boolean isWithinKeyspaceLimit =
                counts.linesByKeyspace.size() < KEYSPACES_MAX
                        || counts.linesByKeyspace.containsKey(keyspace);
        if (isWithinKeyspaceLimit
                && counts.linesByKeyspace.merge(keyspace, 1, Integer::sum) <= LINES_MAX) {
            return false;
        }
        if (!counts.isLimitReported) {
            counts.isLimitReported = true;
            log.warn(
                    "keyspaces repeat a warning; the rest of it is logged at debug level",
                    "warning",
                    message,
                    "for-at-most",
                    PERIOD_SECONDS + "s");
        }
        return true;
    }
}
