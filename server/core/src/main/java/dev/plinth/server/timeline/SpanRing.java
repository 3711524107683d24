package dev.plinth.server.timeline;

import java.lang.invoke.VarHandle;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * A ring buffer of the latest time spans in which a member did one kind of work, such as syncing
 * the log. It is one track of a {@link Timeline}. Times are monotonic nanoseconds.
 *
 * <p>One thread at a time writes, in the order of the spans' ends. That costs four stores and no
 * allocation. Any thread may read, and never delays the writer: after reading each span, a reader
 * checks that the writer has not overwritten that span.
 *
 * <p>The ring begins small, and doubles while it would otherwise lose a span of the last minute.
 */
public final class SpanRing {
    /** The value of a span that has not ended. */
    public static final long RUNNING = Long.MAX_VALUE;

    /** The value of {@link #runningSinceNanos} while no span runs. */
    private static final long IDLE = Long.MIN_VALUE;

    private static final int WORDS_PER_SPAN = 3;
    private static final int FIRST_CAPACITY = 16;
    private static final long KEPT_NANOS = 60_000_000_000L;

    /**
     * A piece of work, or a moment if it has no length.
     *
     * @param value a number whose meaning depends on the track, such as an index of the log
     */
    public record Span(long value, long beginNanos, long endNanos) {
        /** How many nanoseconds of this span lie between two times. */
        public long nanosWithin(long fromNanos, long toNanos) {
            return overlap(beginNanos, endNanos, fromNanos, toNanos);
        }
    }

    /**
     * The memory for the spans from {@code firstNumber} on. Spans are numbered from 0, and each
     * takes three words: its value, its begin and its end.
     */
    private static final class Ring {
        final int capacity;
        final long firstNumber;
        final long[] words;

        Ring(int capacity, long firstNumber) {
            this.capacity = capacity;
            this.firstNumber = firstNumber;
            this.words = new long[WORDS_PER_SPAN * capacity];
        }

        int offsetOf(long number) {
            return WORDS_PER_SPAN * (int) (number & (capacity - 1));
        }
    }

    private final int capacityMax;

    /**
     * A reader must read {@link #count} before this field. Otherwise it might get an outgrown ring,
     * which lacks the newest spans.
     */
    private volatile Ring ring;

    private volatile long count;
    private volatile long runningSinceNanos = IDLE;

    /**
     * @param capacityBits the ring keeps at most {@code 2^capacityBits - 1} spans
     */
    public SpanRing(int capacityBits) {
        capacityMax = 1 << capacityBits;
        ring = new Ring(Math.min(FIRST_CAPACITY, capacityMax), /* firstNumber= */ 0);
    }

    public void add(long value, long beginNanos, long endNanos) {
        long number = count;
        Ring target = ringFor(number, endNanos);
        long[] words = target.words;
        int at = target.offsetOf(number);
        words[at] = value;
        words[at + 1] = beginNanos;
        words[at + 2] = endNanos;
        count = number + 1;
    }

    /**
     * Returns the ring in which to write the span with this number. Doubles the ring first if it
     * would otherwise lose a recent span.
     */
    private Ring ringFor(long number, long nowNanos) {
        Ring old = ring;
        // Adding the new span evicts this older one: its slot is then the next to be overwritten,
        // so readers can no longer trust it.
        long evictedNumber = number + 1 - old.capacity;
        if (old.capacity == capacityMax
                || evictedNumber < old.firstNumber
                || nowNanos - old.words[old.offsetOf(evictedNumber) + 2] > KEPT_NANOS) {
            return old;
        }
        Ring larger = new Ring(2 * old.capacity, evictedNumber);
        for (long each = evictedNumber; each < number; each++) {
            System.arraycopy(
                    old.words,
                    old.offsetOf(each),
                    larger.words,
                    larger.offsetOf(each),
                    WORDS_PER_SPAN);
        }
        ring = larger;
        return larger;
    }

    /** Adds a span of length zero. */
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
    public void endOrCancel(boolean hasWorked, long nanos) {
        if (hasWorked) {
            end(/* value= */ 0, nanos);
        } else {
            cancel();
        }
    }

    /** Forgets the running span. */
    public void cancel() {
        runningSinceNanos = IDLE;
    }

    /**
     * The spans that overlap a period, oldest first. A running span is returned as if it ended at
     * {@code toNanos}.
     */
    public List<Span> between(long fromNanos, long toNanos) {
        long since = runningSinceNanos;
        List<Span> found = new ArrayList<>();
        long newest = count - 1;
        Ring seen = ring;
        long[] words = seen.words;
        for (long number = newest; number >= seen.firstNumber; number--) {
            int at = seen.offsetOf(number);
            long value = words[at];
            long begin = words[at + 1];
            long end = words[at + 2];
            if (isOverwritten(seen, number) || end < fromNanos) {
                break;
            }
            if (begin <= toNanos) {
                found.add(new Span(value, begin, end));
            }
        }
        // The running span may have ended since this method read it.
        boolean isRunningSpanListed = !found.isEmpty() && found.getFirst().beginNanos() == since;
        Collections.reverse(found);
        if (since != IDLE && since <= toNanos && !isRunningSpanListed) {
            found.add(new Span(RUNNING, since, toNanos));
        }
        return found;
    }

    /** How much of a period the spans cover. */
    public long nanosWithin(long fromNanos, long toNanos) {
        long since = runningSinceNanos;
        long nanos = 0;
        long newest = count - 1;
        Ring seen = ring;
        long[] words = seen.words;
        for (long number = newest; number >= seen.firstNumber; number--) {
            int at = seen.offsetOf(number);
            long begin = words[at + 1];
            long end = words[at + 2];
            if (isOverwritten(seen, number) || end < fromNanos) {
                break;
            }
            if (begin == since && end > begin) {
                since = IDLE; // The running span has ended meanwhile, and is counted here.
            }
            nanos += overlap(begin, end, fromNanos, toNanos);
        }
        return since == IDLE ? nanos : nanos + overlap(since, toNanos, fromNanos, toNanos);
    }

    private static long overlap(long beginNanos, long endNanos, long fromNanos, long toNanos) {
        return Math.max(0, Math.min(endNanos, toNanos) - Math.max(beginNanos, fromNanos));
    }

    /** Whether the ring still has all spans since a time. */
    public boolean hasAllSpansSince(long nanos) {
        long counted = count;
        Ring seen = ring;
        long oldest = Math.max(seen.firstNumber, counted - seen.capacity + 1);
        return oldest <= 0 || seen.words[seen.offsetOf(oldest) + 2] < nanos;
    }

    private boolean isOverwritten(Ring seen, long number) {
        VarHandle.acquireFence();
        return count - number >= seen.capacity;
    }
}
