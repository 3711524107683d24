package dev.plinth.lab.torture.faults;

import dev.plinth.lab.torture.faults.FaultLog.Disturbance;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/** Decides whether a member was right to refuse a take-over, because of another injected fault. */
final class TakeOverRefusals {
    /** A disk counts as stalled until it has caught up, which takes a while after it has thawed. */
    private static final long CATCH_UP_NANOS = Duration.ofSeconds(10).toNanos();

    private TakeOverRefusals() {}

    /**
     * Returns the fault that explains the refusal. There is none if the take-over has failed in
     * another way, or if the member names a trouble that no fault has caused.
     *
     * @param hasLogged whether the member has logged a text since the take-over began
     * @param begin when the take-over began, on the round's clock
     * @param faults the faults that have begun so far
     */
    static Optional<Disturbance> findCause(
            String member, Predicate<String> hasLogged, long begin, List<Disturbance> faults) {
        if (!hasLogged.test("take-over: refused")) {
            return Optional.empty();
        }
        boolean namesBackup = hasLogged.test("--backup-url: cannot write to");
        boolean namesDisk = hasLogged.test("disk stalls; try again");
        return faults.stream()
                .filter(fault ->
                        (namesBackup && stopsBackup(fault, begin))
                                || (namesDisk && stallsDisk(fault, member, begin)))
                .findFirst();
    }

    private static boolean stopsBackup(Disturbance fault, long since) {
        return fault.kind() == Fault.Kind.BACKUP_OUTAGE && fault.end() >= since;
    }

    private static boolean stallsDisk(Disturbance fault, String member, long since) {
        return fault.kind().freezesDisk()
                && fault.member().equals(member)
                && fault.end() >= since - CATCH_UP_NANOS;
    }
}
