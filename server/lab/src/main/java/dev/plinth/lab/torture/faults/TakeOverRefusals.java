package dev.plinth.lab.torture.faults;

import dev.plinth.lab.torture.cluster.AutomationSettings;
import dev.plinth.lab.torture.faults.FaultLog.Disturbance;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Decides whether a member was right to refuse a take-over or to give it up, because of another
 * injected fault.
 */
public final class TakeOverRefusals {
    /** A disk counts as stalled until it has caught up, which takes a while after it has thawed. */
    private static final long CATCH_UP_NANOS = Duration.ofSeconds(10).toNanos();

    private TakeOverRefusals() {}

    /**
     * Returns the fault that explains the refusal. There is none if the take-over has failed in
     * another way, or if the member names a trouble that no fault has caused.
     *
     * @param hasLogged whether the member has logged a text during the take-over
     * @param begin when the take-over began, on the round's clock
     * @param end when it ended
     */
    public static Optional<Disturbance> findCause(
            String member,
            Predicate<String> hasLogged,
            long begin,
            long end,
            List<Disturbance> faults) {
        boolean isRefused = hasLogged.test("take-over: refused");
        boolean namesBackup = isRefused && hasLogged.test("--backup-url: cannot write to");
        boolean namesDisk = isRefused && hasLogged.test("disk stalls; try again");
        // The proxy of a member that is down accepts connections and closes them. To the new
        // process, that looks like a failed handshake.
        boolean namesPeers = isRefused && hasLogged.test("cannot talk to a majority");
        boolean isSlow = wasTooSlow(hasLogged);
        return faults.stream()
                .filter(fault -> fault.begin() <= end)
                .filter(fault ->
                        (namesBackup && stopsBackup(fault, begin))
                                || ((namesDisk || isSlow) && stallsDisk(fault, member, begin))
                                || ((namesPeers || isSlow) && hitsPeer(fault, member, begin))
                                || (isSlow && slowsLinks(fault, begin)))
                .findFirst();
    }

    /**
     * Whether the member has refused because its database has outgrown the autopilot's small quota.
     * The traffic alone can cause that.
     */
    public static boolean namesFullQuota(Predicate<String> hasLogged) {
        return hasLogged.test("take-over: refused")
                && hasLogged.test("allows only " + AutomationSettings.QUOTA_BYTES + ", so");
    }

    /** Whether the old process did not stop in time, or the new one did not serve in time. */
    static boolean wasTooSlow(Predicate<String> hasLogged) {
        return hasLogged.test("take-over: the old process has not stopped in time")
                || (hasLogged.test("take-over: failed")
                        && hasLogged.test("the old process had a quorum"));
    }

    private static boolean stopsBackup(Disturbance fault, long since) {
        return fault.kind() == Fault.Kind.BACKUP_OUTAGE && fault.end() >= since;
    }

    private static boolean stallsDisk(Disturbance fault, String member, long since) {
        return fault.kind().freezesDisk()
                && fault.member().equals(member)
                && fault.end() >= since - CATCH_UP_NANOS;
    }

    private static boolean hitsPeer(Disturbance fault, String member, long since) {
        return fault.kind().isExclusive() && !fault.member().equals(member) && fault.end() >= since;
    }

    private static boolean slowsLinks(Disturbance fault, long since) {
        return fault.kind().slowsLinks() && fault.end() >= since;
    }
}
