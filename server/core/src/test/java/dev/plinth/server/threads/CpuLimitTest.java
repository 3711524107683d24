package dev.plinth.server.threads;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.testing.CapturedLog;
import org.junit.jupiter.api.Test;

class CpuLimitTest {
    private final CapturedLog log = new CapturedLog();

    @Test
    void onlyALimitBelowTheAdvisedOneCausesAWarning() {
        new CpuLimit(CpuLimit.ADVISED_MILLICORES_MIN).warnIfTooLow(log.log());
        CpuLimit.ofProcess().warnIfTooLow(log.log());
        assertThat(log.text()).isEmpty();

        new CpuLimit(100).warnIfTooLow(log.log());
        assertThat(log.text()).contains("\"warn\"", "the CPU limit is too low", "\"100m\"");
    }
}
