package dev.plinth.lab.torture.faults;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.lab.torture.history.Operation;
import dev.plinth.lab.torture.history.Operation.Outcome;
import dev.plinth.lab.torture.history.Violations;
import java.util.List;
import org.junit.jupiter.api.Test;

final class ErrorCheckTest {
    private static int violationsOf(String error) {
        Operation list =
                new Operation(
                        1,
                        "m1",
                        "list",
                        10,
                        20,
                        Outcome.UNKNOWN,
                        0,
                        false,
                        List.of(),
                        List.of(),
                        error);
        Violations violations = new Violations();
        new ErrorCheck(new FaultLog(), violations, /* mayBeFull= */ false).run(List.of(list));
        return violations.count();
    }

    @Test
    void excusesOnlyCallsThatTheToolHasCancelled() {
        assertThat(violationsOf("CANCELLED: etcdclient: the client is closed")).isZero();
        assertThat(violationsOf("CANCELLED: context canceled")).isOne();
    }
}
