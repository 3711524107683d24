package dev.plinth.lab.torture.faults;

import dev.plinth.lab.torture.history.Operation;
import dev.plinth.lab.torture.history.Operation.Outcome;
import dev.plinth.lab.torture.history.Violation;
import dev.plinth.lab.torture.history.Violations;
import java.time.Duration;
import java.util.List;

/**
 * Reports the calls of a torture round that failed for no good reason. During a fault and for some
 * time after it, any error is fine. At other times, calls may only fail with the errors of a busy
 * machine.
 */
public final class ErrorCheck {
    /** For how long after a fault any error is accepted. */
    private static final long GRACE_NANOS = Duration.ofSeconds(10).toNanos();

    /** The beginnings of the errors that are accepted even without a fault. */
    private static final List<String> ACCEPTED_ERRORS =
            List.of(
                    "UNAVAILABLE",
                    "DEADLINE_EXCEEDED",
                    // The round ended while a list-and-watch client was still waiting for its
                    // connection.
                    "CANCELLED: etcdclient: the client is closed",
                    "UNKNOWN: etcdserver: too many requests",
                    // The lease ran out before its key was written. Whether it did so early is
                    // checked separately.
                    "NOT_FOUND: etcdserver: requested lease not found");

    private final FaultLog faultLog;
    private final Violations violations;
    private final boolean mayBeFull;

    /**
     * Creates the check of one store.
     *
     * @param mayBeFull whether the quota is so small that the traffic may reach it
     */
    public ErrorCheck(FaultLog faultLog, Violations violations, boolean mayBeFull) {
        this.faultLog = faultLog;
        this.violations = violations;
        this.mayBeFull = mayBeFull;
    }

    public void run(List<Operation> operations) {
        for (Operation each : operations) {
            if (each.outcome() != Outcome.DONE
                    && ACCEPTED_ERRORS.stream().noneMatch(each.error()::startsWith)
                    && !(mayBeFull && each.error().contains("database space exceeded"))
                    && !faultLog.hasFaultBetween(each.begin() - GRACE_NANOS, each.end())) {
                violations.add(
                        Violation.of("calls succeed while there is no fault", "it failed", each));
            }
        }
    }
}
