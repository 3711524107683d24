package dev.plinth.walio;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class FillPaceTest {
    private static final long SEGMENT_BYTES = 64 << 20;

    private long position;
    private long zeroedTo;

    /** Returns how many zeros follow the commit. */
    private long commit(FillPace pace, int bytes) {
        long before = zeroedTo;
        position += bytes;
        var _ = pace.advanceTo(position);
        int piece = 1;
        while (piece > 0 && zeroedTo < SEGMENT_BYTES) {
            piece = pace.takePiece(zeroedTo, 0);
            zeroedTo += piece;
        }
        return zeroedTo - before;
    }

    @Test
    void steadyMixOfCommitsGetsAllItsZeros() {
        FillPace pace = new FillPace(SEGMENT_BYTES);
        pace.begin(0);
        while (position < SEGMENT_BYTES * 5 / 8) {
            var _ = commit(pace, 400_000);
            for (int i = 0; i < FillPace.SMALL_COMMITS_TO_END_FLOOD; i++) {
                var _ = commit(pace, 4096);
            }
        }
        assertThat(zeroedTo).isGreaterThanOrEqualTo(SEGMENT_BYTES);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void zerosThatAFloodHasPutOffAreSpreadOverTheRestOfTheSegment(boolean isElastic) {
        FillPace pace = new FillPace(SEGMENT_BYTES, isElastic);
        pace.begin(0);
        while (position < SEGMENT_BYTES * 3 / 4) {
            var _ = commit(pace, 400_000);
        }
        assertThat(zeroedTo).isLessThan(SEGMENT_BYTES / 8);
        while (zeroedTo < SEGMENT_BYTES) {
            assertThat(commit(pace, 4096)).isLessThanOrEqualTo(FillPace.LARGE_PIECE_BYTES);
            assertThat(position).isLessThan(SEGMENT_BYTES);
        }
    }
}
