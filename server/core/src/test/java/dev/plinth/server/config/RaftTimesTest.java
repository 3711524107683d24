package dev.plinth.server.config;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class RaftTimesTest {
    @ParameterizedTest
    @CsvSource({"100, 1000, 2", "100, 700, 1", "100, 800, 2", "500, 5000, 8", "10, 50, 1"})
    void shortestLeaseIsThatOfEtcd(long tickMillis, long electionMillis, long seconds) {
        ServerConfig.Raft raft =
                new ServerConfig.Raft(
                        tickMillis, electionMillis, true, true, 1, 1, 0, true, true, true, false);
        assertThat(raft.minLeaseSeconds()).isEqualTo(seconds);
    }
}
