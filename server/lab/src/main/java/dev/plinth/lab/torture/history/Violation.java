package dev.plinth.lab.torture.history;

import java.util.List;
import java.util.Locale;

/**
 * A finding of {@code plinth torture}: a member has broken a promise of etcd, such as that an
 * acknowledged write is kept.
 *
 * @param promise the broken promise, in a few words
 * @param text what has happened
 * @param timeNanos when it was noticed, in nanoseconds since the start of the round; the report
 *     shows what happened around then
 * @param operations the calls that prove it
 */
public record Violation(String promise, String text, long timeNanos, List<Operation> operations) {
    /** Creates a violation that these calls prove. Its time is the end of the last of them. */
    public static Violation of(String promise, String text, Operation... operations) {
        long time = 0;
        for (Operation each : operations) {
            time = Math.max(time, each.end());
        }
        return new Violation(promise, text, time, List.of(operations));
    }

    public static Violation at(long timeNanos, String promise, String text) {
        return new Violation(promise, text, timeNanos, List.of());
    }

    @Override
    public String toString() {
        StringBuilder all =
                new StringBuilder(
                        String.format(
                                Locale.ROOT, "%s (at %.3f s): %s", promise, timeNanos / 1e9, text));
        for (Operation each : operations) {
            all.append("\n    ").append(each);
        }
        return all.toString();
    }
}
