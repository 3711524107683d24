package dev.plinth.server.timeline;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.timeline.SpanRing.Span;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class SpanRingTest {
    private final SpanRing track = new SpanRing(2);

    @Test
    void periodHasTheSpansThatTouchItAndTheRunningOne() {
        track.add(1, 0, 10);
        track.add(2, 20, 30);
        track.mark(3, 40);
        track.begin(50);
        assertThat(track.between(25, 35)).containsExactly(new Span(2, 20, 30));
        assertThat(track.between(35, 60))
                .containsExactly(new Span(3, 40, 40), new Span(SpanRing.RUNNING, 50, 60));
        assertThat(track.nanosWithin(5, 60)).isEqualTo(5 + 10 + 10);
    }

    @Test
    void spanThatIsJustEndingCountsOnce() {
        track.begin(20);
        track.add(1, 20, 30);
        assertThat(track.between(0, 100)).containsExactly(new Span(1, 20, 30));
        assertThat(track.nanosWithin(0, 100)).isEqualTo(10);
    }

    @Test
    void turnWithoutWorkLeavesNoSpan() {
        track.begin(0);
        track.endOrCancel(false, 10);
        track.end(7, 15);
        track.begin(20);
        track.endOrCancel(true, 30);
        assertThat(track.between(0, 100)).containsExactly(new Span(0, 20, 30));
    }

    @Test
    void fullRingTellsWhatItHasLost() {
        for (int i = 1; i <= 6; i++) {
            assertThat(track.hasAllSpansSince(0)).isEqualTo(i <= 4);
            track.mark(i, i);
        }
        assertThat(track.between(0, 100)).extracting(Span::value).containsExactly(4L, 5L, 6L);
        assertThat(track.hasAllSpansSince(3)).isFalse();
        assertThat(track.hasAllSpansSince(5)).isTrue();
    }

    @Test
    void ringGrowsOnlyToKeepRecentSpans() {
        long hour = 3_600_000_000_000L;
        SpanRing growing = new SpanRing(10);
        for (int i = 0; i < 100; i++) {
            growing.mark(i, i * hour);
        }
        assertThat(growing.between(0, Long.MAX_VALUE)).hasSize(15);
        for (int i = 0; i < 1000; i++) {
            growing.mark(i, 100 * hour + i);
        }
        assertThat(growing.between(100 * hour, Long.MAX_VALUE))
                .hasSize(1000)
                .extracting(Span::value)
                .isSorted();
        assertThat(growing.hasAllSpansSince(50 * hour)).isFalse();
        assertThat(growing.hasAllSpansSince(100 * hour + 1)).isTrue();
    }

    @Test
    void readerNeverSeesAMixOfTwoSpans() {
        CompletableFuture<Void> writer =
                CompletableFuture.runAsync(() -> {
                    for (long i = 0; i < 2_000_000; i++) {
                        track.mark(i, i);
                    }
                });
        while (!writer.isDone()) {
            long before = -1;
            for (Span span : track.between(0, Long.MAX_VALUE)) {
                if (span.value() != span.endNanos() || span.value() <= before) {
                    throw new AssertionError(span + " after " + before);
                }
                before = span.value();
            }
        }
        writer.join();
    }
}
