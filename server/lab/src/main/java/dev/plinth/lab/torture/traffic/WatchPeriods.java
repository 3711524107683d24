package dev.plinth.lab.torture.traffic;

import dev.plinth.lab.torture.history.KeyVersion;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Records what the watches of one {@link Informer} reported. An informer lists keys, watches them,
 * and starts over when the watch ends. Each watch is a period: it starts after the revision of a
 * list and ends with the next list. Thread-safe.
 */
final class WatchPeriods {
    private record Period(long listRevision, List<KeyVersion> reported) {}

    private final List<Period> periods = new ArrayList<>();

    /** Records that a watch starts after a revision, and that the previous watch has ended. */
    synchronized void begin(long revision) {
        periods.add(new Period(revision, new ArrayList<>()));
        notifyAll();
    }

    /** Records changes that the current watch has reported. */
    synchronized void recordChanges(List<KeyVersion> items) {
        periods.getLast().reported.addAll(items);
        notifyAll();
    }

    /**
     * Compares what was reported with what happened. Waits for the current watch to report
     * everything; if that watch ends meanwhile, it waits for the next one instead.
     *
     * @param changesAfter returns all changes after a revision
     * @param timeoutNanos how long a watch may take to report everything
     * @return the first difference; null if there is none
     */
    synchronized @Nullable String awaitAndCompare(
            LongFunction<List<KeyVersion>> changesAfter, long timeoutNanos)
            throws InterruptedException {
        for (int number = 0; number < periods.size(); number++) {
            Period period = periods.get(number);
            List<KeyVersion> expected = changesAfter.apply(period.listRevision);
            long deadline = System.nanoTime() + timeoutNanos;
            long left = timeoutNanos;
            while (isCurrent(number) && period.reported.size() < expected.size() && left > 0) {
                TimeUnit.NANOSECONDS.timedWait(this, left);
                left = deadline - System.nanoTime();
            }
            // A watch that has ended may lack the last changes, but must not report others.
            int count = period.reported.size();
            for (int i = 0; i < count; i++) {
                if (i >= expected.size() || !period.reported.get(i).equals(expected.get(i))) {
                    return "reported %s instead of %s"
                            .formatted(
                                    period.reported.get(i),
                                    i < expected.size() ? expected.get(i) : "nothing");
                }
            }
            if (isCurrent(number) && count < expected.size()) {
                return "did not report " + expected.get(count);
            }
        }
        return null;
    }

    private boolean isCurrent(int number) {
        return number == periods.size() - 1;
    }
}
