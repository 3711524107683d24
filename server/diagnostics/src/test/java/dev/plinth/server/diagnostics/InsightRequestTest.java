package dev.plinth.server.diagnostics;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;

final class InsightRequestTest {
    @Test
    void rowsHaveALimit() {
        var _ = new InsightRequest(null, 2, 10_000, 1000).validateAndGetLevels();
        assertThatThrownBy(new InsightRequest(null, 2, 10_001, 1000)::validateAndGetLevels)
                .hasMessageContaining("the limit");
    }
}
