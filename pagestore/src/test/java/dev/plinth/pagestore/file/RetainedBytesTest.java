package dev.plinth.pagestore.file;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class RetainedBytesTest {
    private final RetainedBytes retained = new RetainedBytes();

    @Test
    void memoryOfABurstOutlastsAFewSmallTransactionsButNotMany() {
        assertThat(retained.updateLimit(1L << 30)).isEqualTo(RetainedBytes.BYTES_MAX);
        assertThat(retained.updateLimit(0)).isGreaterThan(RetainedBytes.BYTES_MAX / 2);
        for (int i = 0; i < 60; i++) {
            var _ = retained.updateLimit(0);
        }
        assertThat(retained.updateLimit(0)).isEqualTo(RetainedBytes.BYTES_MIN);
    }

    @Test
    void steadyLoadKeepsWhatItNeeds() {
        for (int i = 0; i < 100; i++) {
            assertThat(retained.updateLimit(10 << 20)).isEqualTo(10 << 20);
        }
    }
}
