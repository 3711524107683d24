package dev.plinth.server.diagnostics;

import dev.plinth.mvcc.usage.PrefixLevels;
import dev.plinth.server.diagnostics.latency.SlowCallReport;
import dev.plinth.server.observability.SafeText;
import org.jspecify.annotations.Nullable;

/**
 * The JSON request of {@code plinth ctl du}, {@code top} or {@code doctor}, which says what to
 * measure. A field that is absent or 0 has its default.
 *
 * @param prefix the key prefix to look at, escaped as {@link SafeText}; by default all keys
 * @param depth how many levels below the prefix to tell apart; by default {@value #DEFAULT_DEPTH}
 * @param limit how many rows to return; by default {@value #DEFAULT_LIMIT}
 * @param millis how long {@code top} observes the calls; by default {@value #DEFAULT_MILLIS}
 * @param recentSeconds how far {@code doctor} looks back for slow calls; by default {@value
 *     SlowCallReport#DEFAULT_SECONDS}
 */
public record InsightRequest(
        @Nullable String prefix, int depth, int limit, int millis, int recentSeconds) {
    /**
     * With two levels, each kind of Kubernetes object gets a row, such as {@code /registry/pods/}.
     */
    public static final int DEFAULT_DEPTH = 2;

    /** This many rows fit on a screen. */
    public static final int DEFAULT_LIMIT = 20;

    public static final int LIMIT_MAX = 10_000;

    public static final int DEFAULT_MILLIS = 2000;

    public static final int MILLIS_MIN = 100;

    public static final int MILLIS_MAX = 60_000;

    /** The prefix is limited, because each row of the result repeats it. */
    static final int PREFIX_BYTES_MAX = 1024;

    /** Fills in the defaults. */
    public InsightRequest {
        depth = depth == 0 ? DEFAULT_DEPTH : depth;
        limit = limit == 0 ? DEFAULT_LIMIT : limit;
        millis = millis == 0 ? DEFAULT_MILLIS : millis;
        recentSeconds = recentSeconds == 0 ? SlowCallReport.DEFAULT_SECONDS : recentSeconds;
    }

    /** A request for {@code du} or {@code top}. */
    public InsightRequest(@Nullable String prefix, int depth, int limit, int millis) {
        this(prefix, depth, limit, millis, /* recentSeconds= */ 0);
    }

    public byte[] prefixBytes() {
        return SafeText.unescape(prefix == null ? "" : prefix);
    }

    /**
     * Checks all fields, and returns how to group the keys.
     *
     * @throws IllegalArgumentException if a field is out of its range
     */
    public PrefixLevels validateAndGetLevels() {
        requireInRange("the limit", limit, 1, LIMIT_MAX);
        requireInRange("the interval in ms", millis, MILLIS_MIN, MILLIS_MAX);
        requireInRange(
                "the period in seconds",
                recentSeconds,
                SlowCallReport.SECONDS_MIN,
                SlowCallReport.SECONDS_MAX);
        byte[] bytes = prefixBytes();
        requireInRange("the length of the prefix", bytes.length, 0, PREFIX_BYTES_MAX);
        return new PrefixLevels(bytes, depth);
    }

    private static void requireInRange(String what, int value, int min, int max) {
        if (value < min || value > max) {
            throw new IllegalArgumentException(
                    what + " must be between " + min + " and " + max + ", not " + value);
        }
    }
}
