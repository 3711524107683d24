package dev.plinth.lab.torture;

import dev.plinth.client.PlinthClient;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.LongSupplier;

/**
 * Everything that the traffic of a round works with.
 *
 * @param clock nanoseconds since the start of the round
 * @param callers creates a caller whose calls are checked together with all others
 */
record Stage(
        List<Member> members,
        Limits limits,
        ChangeLog log,
        Violations violations,
        Disturbances disturbances,
        LongSupplier clock,
        BiFunction<Member, PlinthClient, Caller> callers) {
    /** Reports a violation that was noticed just now. */
    void broken(String promise, String text) {
        violations.add(Violation.at(clock.getAsLong(), promise, text));
    }
}
