package dev.plinth.nativebench.measure;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class WriteCursorTest {
    @Test
    void overwritesFromTheStart() {
        WriteCursor cursor = new WriteCursor(WritePath.FileKind.ZEROED_DIRECT, 10_000);
        assertThat(cursor.reserve(4096)).isZero();
        assertThat(cursor.reserve(4096)).isEqualTo(4096);
        assertThat(cursor.needsReset(4096)).isFalse();
        assertThat(cursor.reserve(4096)).isZero();
    }

    @Test
    void neverWritesAnAllocatedBlockTwice() {
        WriteCursor cursor = new WriteCursor(WritePath.FileKind.FALLOCATED, 10_000);
        assertThat(cursor.reserve(4096)).isZero();
        assertThat(cursor.reserve(4096)).isEqualTo(4096);
        assertThat(cursor.reserve(4096)).isEqualTo(-1);
        assertThat(cursor.needsReset(4096)).isTrue();
        cursor.restart();
        assertThat(cursor.reserve(4096)).isZero();
    }
}
