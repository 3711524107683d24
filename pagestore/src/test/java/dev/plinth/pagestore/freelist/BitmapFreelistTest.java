package dev.plinth.pagestore.freelist;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Which pages a commit gets if many are free, but no run is long enough for all of them. */
class BitmapFreelistTest {
    private static final int PAGES = 32;

    private final BitmapFreelist freelist = new BitmapFreelist();

    /** In each ten pages, the first is free, and so are the sixth and the seventh. */
    BitmapFreelistTest() {
        freelist.load(
                LongStream.range(10, 10_000)
                        .filter(page -> page % 10 == 0 || page % 10 == 5 || page % 10 == 6)
                        .toArray());
    }

    private long[] commit() {
        freelist.prepare(PAGES, -1);
        return LongStream.range(0, PAGES).map(_ -> freelist.allocate(1, 1) % 10).toArray();
    }

    @Test
    void adjacentPagesComeFirst() {
        assertThat(commit()).containsOnly(5, 6);
    }

    @Test
    void runsAreSavedOnceANodeHasNeededOne() {
        assertThat(freelist.allocate(1, 2)).isEqualTo(15);
        assertThat(commit()).containsOnly(0, 5, 6);
    }
}
