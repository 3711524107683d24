package dev.plinth.mvcc;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class CompactionHashesTest {
    @Test
    void eleventhHashReplacesTheOldest() {
        CompactionHashes hashes = new CompactionHashes();
        for (int revision = 1; revision <= 10; revision++) {
            hashes.add(revision, revision - 1, 7);
        }
        assertThat(hashes.find(1, 20)).isNotNull();

        hashes.add(11, 10, 7);
        assertThat(hashes.find(1, 20)).isNull();
        assertThat(hashes.newestFirst(20)).hasSize(10);
    }
}
