package dev.plinth.lab.torture.traffic;

import dev.plinth.client.PlinthClient;
import dev.plinth.lab.torture.cluster.MemberLimits;
import dev.plinth.lab.torture.cluster.StoreAccess;
import dev.plinth.lab.torture.faults.FaultLog;
import dev.plinth.lab.torture.history.ChangeLog;
import dev.plinth.lab.torture.history.Violations;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.LongSupplier;

/**
 * What the traffic and the checks of one store need during a torture round: the store's members,
 * its recorded changes, the faults so far, and where to report violations.
 *
 * @param clock nanoseconds since the start of the round
 * @param clientFactory creates a client whose calls are checked together with all others
 */
public record TrafficContext(
        List<StoreAccess> members,
        MemberLimits limits,
        ChangeLog changeLog,
        Violations violations,
        FaultLog faultLog,
        LongSupplier clock,
        BiFunction<StoreAccess, PlinthClient, RecordingClient> clientFactory) {
    /**
     * Reports a violation that was noticed just now. {@code promise} names the broken guarantee.
     */
    public void reportViolation(String promise, String text) {
        violations.addAt(clock.getAsLong(), promise, text);
    }
}
