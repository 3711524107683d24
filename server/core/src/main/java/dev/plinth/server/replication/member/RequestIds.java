package dev.plinth.server.replication.member;

import java.util.concurrent.atomic.AtomicLong;

/**
 * Generates request ids that are unique across members and across restarts.
 *
 * <pre>
 *  63      48 47                      8 7       0
 *  +----------+-------------------------+---------+
 *  | member   | start, ms since 1970    | counter |
 *  | low 16   | low 40 bits             |         |
 *  +----------+-------------------------+---------+
 * </pre>
 *
 * <p>When the counter overflows, it carries into the time. A restart still begins above all earlier
 * ids, unless there were more than 256 requests per millisecond on average. Any thread.
 */
public final class RequestIds {
    private static final long SUFFIX_MASK = (1L << 48) - 1;

    private final long prefix;
    private final AtomicLong suffix;

    /**
     * Creates a generator whose first id is derived from the given time.
     *
     * @param memberId only the low 16 bits are used
     * @param nowMillis wall-clock time of the start
     */
    public RequestIds(long memberId, long nowMillis) {
        this.prefix = memberId << 48;
        this.suffix = new AtomicLong((nowMillis & ((1L << 40) - 1)) << 8);
    }

    public long next() {
        return prefix | (suffix.incrementAndGet() & SUFFIX_MASK);
    }
}
