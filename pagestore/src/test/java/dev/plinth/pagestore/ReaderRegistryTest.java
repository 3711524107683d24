package dev.plinth.pagestore;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class ReaderRegistryTest {
    /** The reader may have claimed a slot that the first look had already passed. */
    @Test
    void looksAgainIfTheDurableStateHasChangedMeanwhile() {
        ReaderRegistry readers = new ReaderRegistry();
        AtomicInteger calls = new AtomicInteger();
        long[] found =
                readers.txidsInUse(() -> {
                    if (calls.incrementAndGet() == 1) {
                        return "old";
                    }
                    if (calls.get() == 2) {
                        readers.claim(7);
                    }
                    return "new";
                });
        assertThat(found).containsExactly(7);
    }
}
