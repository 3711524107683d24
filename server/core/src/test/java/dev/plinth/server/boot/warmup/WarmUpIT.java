package dev.plinth.server.boot.warmup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.ServerProcess;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The warm-up after a start, which needs an idle core. */
@Timeout(420)
class WarmUpIT {
    private static final String ENDED = "ended the warm-up";
    private static final int TERMINATED = 143;

    /** A busy machine cuts it short. */
    @Test
    void itEndsWithoutAFailureAndLogsNothingElse(@TempDir Path dir) {
        Map<String, String> twoCores =
                Map.of("PLINTH_JAVA_OPTS", "-D" + WarmUp.MILLICORES_PROPERTY + "=2000");
        try (ServerProcess member = ServerProcess.plinthIn(twoCores, dir, "--warm-up=true")) {
            member.awaitStartLine(ENDED);
            assertThat(member.stop()).isEqualTo(TERMINATED);
            assertThat(member.log())
                    .noneMatch(line -> line.contains(ENDED) && line.contains("failed"))
                    .noneMatch(line -> line.contains("/scratch0") || line.contains("\"error\","));
        }
    }
}
