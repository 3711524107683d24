package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class BlockedCallsTest {
    /** The timeout has 70 ticks by default, and 520 with a heartbeat interval of 10 ms. */
    @ParameterizedTest
    @CsvSource({"70, 1", "99, 1", "100, 2", "520, 6"})
    void hundredAttemptsOutlastTheRequestTimeout(long timeoutTicks, long ticksPerAttempt) {
        assertThat(BlockedCalls.ticksPerAttempt(timeoutTicks)).isEqualTo(ticksPerAttempt);
    }
}
