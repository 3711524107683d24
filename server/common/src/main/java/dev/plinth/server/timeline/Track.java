package dev.plinth.server.timeline;

import java.lang.invoke.VarHandle;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * The latest spans of one kind of work, in a ring. Times are monotonic nanoseconds.
 *
 * <p>One thread at a time writes, in the order of the spans' ends. That costs four stores and no
 * allocation. Any thread may read, and never delays the writer: it checks after each span that the
 * writer has not come round to it.
 */
public final class Track {
    /** The value of a span that has not ended. */
    public static final long RUNNING = Long.MAX_VALUE;

    private static final long IDLE = Long.MIN_VALUE;
    private static final int WORDS = 3;

    /**
     * A piece of work, or a moment if it has no length.
     *
     * @param value what the track says about it, such as an index of the log
     */
    public record Span(long value, long beginNanos, long endNanos) {
        /** How much of it lies between two times. */
        public long nanosWithin(long fromNanos, long toNanos) {
            return overlap(beginNanos, endNanos, fromNanos, toNanos);
        }
    }

    private final int capacity;
    private final long[] words;
    private volatile long count;
    private volatile long runningSinceNanos = IDLE;

    /**
     * @param capacityBits it keeps 2 to the power of this many spans, less one
     */
    public Track(int capacityBits) {
        capacity = 1 << capacityBits;
        words = new long[WORDS * capacity];
    }

    public void add(long value, long beginNanos, long endNanos) {
        long number = count;
        int at = place(number);
        words[at] = value;
        words[at + 1] = beginNanos;
        words[at + 2] = endNanos;
        count = number + 1;
    }

    /** Adds a moment. */
    public void mark(long value, long nanos) {
        add(value, nanos, nanos);
    }

    /** Begins a span that readers see while it runs. */
    public void begin(long nanos) {
        runningSinceNanos = nanos;
    }

    /** Ends the running span, if there is one. */
    public void end(long value, long nanos) {
        long since = runningSinceNanos;
        if (since != IDLE) {
            add(value, since, nanos);
            cancel();
        }
    }

    /** Ends the running span, and keeps it only if it has done any work. */
    public void endIf(boolean hasWorked, long nanos) {
        if (hasWorked) {
            end(0, nanos);
        } else {
            cancel();
        }
    }

    /** Forgets the running span. */
    public void cancel() {
        runningSinceNanos = IDLE;
    }

    /** The spans that touch a period, oldest first. A running one ends with the period. */
    public List<Span> between(long fromNanos, long toNanos) {
        long since = runningSinceNanos;
        List<Span> found = new ArrayList<>();
        for (long number = count - 1; number >= 0; number--) {
            int at = place(number);
            long value = words[at];
            long begin = words[at + 1];
            long end = words[at + 2];
            if (isOverwritten(number) || end < fromNanos) {
                break;
            }
            if (begin <= toNanos) {
                found.add(new Span(value, begin, end));
            }
        }
        // It may have ended since the first line.
        boolean isFound = !found.isEmpty() && found.getFirst().beginNanos() == since;
        Collections.reverse(found);
        if (since != IDLE && since <= toNanos && !isFound) {
            found.add(new Span(RUNNING, since, toNanos));
        }
        return found;
    }

    /** How much of a period the spans cover. */
    public long nanosWithin(long fromNanos, long toNanos) {
        long since = runningSinceNanos;
        long nanos = 0;
        for (long number = count - 1; number >= 0; number--) {
            int at = place(number);
            long begin = words[at + 1];
            long end = words[at + 2];
            if (isOverwritten(number) || end < fromNanos) {
                break;
            }
            if (begin == since && end > begin) {
                since = IDLE; // it has ended since the first line
            }
            nanos += overlap(begin, end, fromNanos, toNanos);
        }
        return since == IDLE ? nanos : nanos + overlap(since, toNanos, fromNanos, toNanos);
    }

    private static long overlap(long beginNanos, long endNanos, long fromNanos, long toNanos) {
        return Math.max(0, Math.min(endNanos, toNanos) - Math.max(beginNanos, fromNanos));
    }

    /** Whether the ring still has all spans since a time. */
    public boolean reaches(long nanos) {
        long oldest = count - capacity + 1;
        return oldest <= 0 || words[place(oldest) + 2] < nanos;
    }

    private boolean isOverwritten(long number) {
        VarHandle.acquireFence();
        return count - number >= capacity;
    }

    private int place(long number) {
        return WORDS * (int) (number & (capacity - 1));
    }
}
