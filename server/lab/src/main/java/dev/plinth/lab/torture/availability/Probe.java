package dev.plinth.lab.torture.availability;

import java.time.Duration;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * One call and its outcome. The {@link AvailabilityProber} makes such calls during a torture round,
 * to measure the availability of a member.
 *
 * @param dueNanos when it was due, in nanoseconds since the start of the round
 * @param error null if it was served before its deadline
 */
public record Probe(
        Kind kind, String member, long dueNanos, long latencyNanos, @Nullable String error) {
    /** How long a probe may take: etcdctl's default for {@code --command-timeout}. */
    static final Duration DEADLINE = Duration.ofSeconds(5);

    /** The kinds of calls. */
    public enum Kind {
        /** A linearizable read of one key. */
        READ,
        /** A put. */
        WRITE,
        /** A put, and then a new watch that must report it. */
        WATCH,
        /** The renewal of a lease. */
        RENEWAL,
        /** A linearizable list of the members. */
        MEMBER_LIST,
        /** A request for {@code /health}, which must say that the member is healthy. */
        HEALTH;

        String word() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    boolean isServed() {
        return error == null;
    }
}
