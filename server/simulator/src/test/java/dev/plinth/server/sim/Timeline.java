package dev.plinth.server.sim;

import java.util.PriorityQueue;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Simulated time: a queue of events, ordered by time and then by the order in which they were
 * scheduled. Keeps a hash of everything that happened and can write a readable trace.
 *
 * <p>An event may call {@link #passUntil} to simulate a blocking call, during which other events
 * run.
 */
public final class Timeline {
    private static final long HASH_SEED = 0xcbf29ce484222325L;
    private static final long HASH_PRIME = 0x100000001b3L;

    private record Event(long at, long number, Runnable action) implements Comparable<Event> {
        @Override
        public int compareTo(Event other) {
            int byTime = Long.compare(at, other.at);
            return byTime != 0 ? byTime : Long.compare(number, other.number);
        }
    }

    private final PriorityQueue<Event> events = new PriorityQueue<>();
    private final @Nullable Consumer<String> trace;
    private long now;
    private long planned;
    private long happened;
    private long hash = HASH_SEED;

    /**
     * @param trace receives the lines of the readable trace; null for none
     */
    public Timeline(@Nullable Consumer<String> trace) {
        this.trace = trace;
    }

    public long now() {
        return now;
    }

    long happened() {
        return happened;
    }

    /** Hash of everything that happened so far. */
    public long hash() {
        return hash;
    }

    public void after(long nanos, Runnable action) {
        events.add(new Event(now + Math.max(0, nanos), planned++, action));
    }

    /**
     * Runs all events that are due up to a time and advances the clock to it.
     *
     * @throws Violation if the thread is interrupted, which is how a campaign ends a run that hangs
     */
    public void passUntil(long time) {
        for (Event next = events.peek(); next != null && next.at <= time; next = events.peek()) {
            if (Thread.currentThread().isInterrupted()) {
                throw new Violation("hang", "interrupted at event " + happened);
            }
            events.remove();
            now = Math.max(now, next.at);
            happened++;
            next.action.run();
        }
        now = Math.max(now, time);
    }

    /** Lets time pass as if all processes were suspended. The events that it skips run late. */
    public void skip(long nanos) {
        now += nanos;
    }

    /** Adds numbers to the hash. */
    public void fact(long kind, long a, long b) {
        mix(now);
        mix(kind);
        mix(a);
        mix(b);
    }

    private void mix(long value) {
        hash = (hash ^ value) * HASH_PRIME;
        hash ^= hash >>> 29;
    }

    /** Adds a line to the hash and to the trace. */
    public void tell(Supplier<String> line) {
        String text = line.get();
        fact(text.hashCode(), text.length(), 0);
        if (trace != null) {
            trace.accept("%12.6f  %s".formatted(now / 1e9, text));
        }
    }
}
