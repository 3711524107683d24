package dev.plinth.mvcc.watch;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.ref.Reference;
import java.lang.ref.WeakReference;
import org.junit.jupiter.api.Test;

/** How long an event holds its previous pair. */
class WatchEventTest {
    private static final PreviousPairs LARGE = (_, _, _) -> new byte[100_000];

    private final WatchEvent event = WatchEvent.delete(new byte[] {'k'}, 2);

    @Test
    void watchersShareThePreviousPair() {
        assertThat(event.encodedWithPrevious(LARGE)).isSameAs(event.encodedWithPrevious(LARGE));
    }

    @Test
    void shortEventThatWaitsForAStalledStreamHoldsNoLargePair() {
        WeakReference<byte[]> sent = new WeakReference<>(event.encodedWithPrevious(LARGE));
        try {
            System.gc();
            assertThat(sent.refersTo(null)).isTrue();
        } finally {
            Reference.reachabilityFence(event);
        }
    }
}
