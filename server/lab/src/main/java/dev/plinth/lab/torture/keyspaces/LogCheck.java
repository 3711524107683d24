package dev.plinth.lab.torture.keyspaces;

import dev.plinth.lab.torture.faults.Fault;
import dev.plinth.lab.torture.faults.FaultLog.Disturbance;
import dev.plinth.lab.torture.faults.TakeOverRefusals;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Finds the errors in a member's log that no fault of the torture round explains.
 *
 * @param start the start of the round, from which the faults' times count
 * @param disturbances the injected faults, each with its member and period
 */
record LogCheck(Instant start, List<Disturbance> disturbances) {
    /**
     * Matches a line of level error or worse. The groups are the local time, and the hours and
     * minutes of its zone's offset.
     */
    private static final Pattern ERROR =
            Pattern.compile(
                    "\"level\":\"(?:error|dpanic|panic|fatal)\",\"ts\":\"([^\"]+?)(Z|[+-]\\d\\d)(\\d\\d)?\"");

    /** Matches the signs of a bug, which no fault explains, at any log level. */
    private static final Pattern BUG =
            Pattern.compile(
                    "Exception in thread|AssertionError|OutOfMemoryError|StackOverflowError"
                            + "|(?:NullPointer|ClassCast|IndexOutOfBounds|ConcurrentModification)Exception");

    /** Faults after which a member may fail to write, to read its files, or to join. */
    private static final Set<Fault.Kind> HARMFUL =
            Set.of(Fault.Kind.FULL_DISK, Fault.Kind.DAMAGE, Fault.Kind.REPLACE);

    /** For how long after a fault the member may still log errors because of it. */
    private static final long GRACE_NANOS = Duration.ofSeconds(30).toNanos();

    boolean isUnexpected(String member, String line) {
        if (BUG.matcher(line).find()) {
            return true;
        }
        Matcher error = ERROR.matcher(line);
        if (!error.find()) {
            return false;
        }
        // The log writes a zone's offset as +0100, but the parser needs +01:00.
        String minutes = error.group(3) == null ? "" : ":" + error.group(3);
        Instant time = OffsetDateTime.parse(error.group(1) + error.group(2) + minutes).toInstant();
        long nanos = Duration.between(start, time).toNanos();
        return disturbances.stream()
                .filter(each -> each.member().equals(member))
                .filter(each -> each.begin() <= nanos && nanos - GRACE_NANOS <= each.end())
                .noneMatch(each -> HARMFUL.contains(each.kind()) || isRightRefusal(each, line));
    }

    /** Whether the fault is a take-over, and the line refuses it for a good reason. */
    private boolean isRightRefusal(Disturbance fault, String line) {
        return fault.kind().takesOver()
                && (TakeOverRefusals.namesFullQuota(line::contains)
                        || TakeOverRefusals.findCause(
                                        fault.member(),
                                        line::contains,
                                        fault.begin(),
                                        fault.end(),
                                        disturbances)
                                .isPresent());
    }
}
