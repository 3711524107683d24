package dev.plinth.lab.torture;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Checks during a torture round that a member's memory stays within its limits. It reads from the
 * member's metrics how much memory the key index, the raft log and the write buffer take, and how
 * much its calls have charged to the memory budget. A metric that the member lacks counts as 0, so
 * etcd always passes. Not thread-safe.
 */
final class MemoryCheck {
    private static final double MEBIBYTE = 1 << 20;

    /**
     * The size that this check allows for the key index. No flag of the member sets such a limit.
     * It is ample, because no kind of traffic has more than 3 MiB of keys.
     */
    private static final double INDEX_BYTES_MAX = 64 * MEBIBYTE;

    /**
     * The limit for the write buffer: sixteen times the size at which a member flushes it to the
     * database file.
     */
    private static final double BUFFERED_BYTES_MAX = 16 * MEBIBYTE;

    /**
     * The charged memory may be this many times the memory budget, because the limits for its uses
     * add up to more than the budget: all of it for large requests, all of it for large responses,
     * two thirds for the first bytes of waiting requests, and a quarter for data that waits for
     * slow clients.
     */
    private static final int CHARGED_TO_BUDGET_RATIO_MAX = 3;

    /**
     * A limit must be exceeded in this many samples in a row. A member frees memory with some
     * delay, and the metrics of one sample are not read at the same instant.
     */
    private static final int SAMPLES_IN_A_ROW = 8;

    private final double logBytesMax;
    private final int entryBytesMax;
    private final Consumer<String> onExcess;

    /** For each metric, in how many samples in a row it has exceeded its limit. */
    private final Map<String, Integer> consecutiveExcesses = new HashMap<>();

    private final Set<String> reportedMetrics = new HashSet<>();
    private double lastApplied;

    /**
     * Creates the check of one member.
     *
     * @param catchUpMebibytes how much of its log the member keeps in memory for slow followers
     * @param entryBytesMax the size of the largest log entry of the traffic
     * @param clients the number of clients, each of which may have an uncommitted entry in the log
     * @param onExcess gets a message when a limit is exceeded, at most once for each limit
     */
    MemoryCheck(int catchUpMebibytes, int entryBytesMax, int clients, Consumer<String> onExcess) {
        // The factor 1.5 is a margin: the member keeps an eighth more than its flag says, and trims
        // the log in steps.
        this.logBytesMax = 1.5 * catchUpMebibytes * MEBIBYTE + (double) clients * entryBytesMax;
        this.entryBytesMax = entryBytesMax;
        this.onExcess = onExcess;
    }

    /** Takes the next sample: the value of each metric, summed over its labels. */
    void sample(Map<String, Double> metrics) {
        checkLimit(metrics, "plinth_mvcc_index_memory_bytes", INDEX_BYTES_MAX, /* inARow= */ 1);
        double applied = value(metrics, "etcd_server_proposals_applied_total");
        if (applied == lastApplied) {
            // A member that applies nothing has no occasion to free anything.
            return;
        }
        lastApplied = applied;
        double unapplied =
                Math.max(0, value(metrics, "etcd_server_proposals_committed_total") - applied);
        checkLimit(
                metrics,
                "plinth_raft_log_memory_bytes",
                logBytesMax + unapplied * entryBytesMax,
                SAMPLES_IN_A_ROW);
        checkLimit(
                metrics,
                "plinth_disk_backend_buffered_bytes",
                BUFFERED_BYTES_MAX,
                SAMPLES_IN_A_ROW);
        double budget = value(metrics, "plinth_memory_budget_bytes");
        if (budget > 0) {
            checkLimit(
                    metrics,
                    "plinth_memory_charged_bytes",
                    CHARGED_TO_BUDGET_RATIO_MAX * budget,
                    SAMPLES_IN_A_ROW);
        }
    }

    private static double value(Map<String, Double> metrics, String name) {
        return metrics.getOrDefault(name, 0.0);
    }

    private void checkLimit(Map<String, Double> metrics, String name, double limit, int inARow) {
        double held = value(metrics, name);
        if (held <= limit) {
            consecutiveExcesses.remove(name);
        } else if (consecutiveExcesses.merge(name, 1, Integer::sum) >= inARow
                && reportedMetrics.add(name)) {
            onExcess.accept(
                    String.format(
                            Locale.ROOT,
                            "%s is %.1f MiB; at most %.1f MiB are explained",
                            name,
                            held / MEBIBYTE,
                            limit / MEBIBYTE));
        }
    }
}
