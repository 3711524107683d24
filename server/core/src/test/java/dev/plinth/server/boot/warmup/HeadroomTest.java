package dev.plinth.server.boot.warmup;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.walio.io.Clock;
import java.io.IOException;
import org.junit.jupiter.api.Test;

class HeadroomTest {
    private long now;
    private long heap;
    private long descriptors;

    private final Clock clock =
            new Clock() {
                @Override
                public long monotonicNanos() {
                    return now;
                }

                @Override
                public long wallMillis() {
                    return 0;
                }
            };

    private final Headroom headroom =
            new Headroom(
                    new Headroom.Usage(() -> heap, 400),
                    new Headroom.Usage(() -> descriptors, 4096),
                    clock);

    @Test
    void aHeapThatFillsEndsTheWarmUpAtOnce() throws IOException {
        heap = 300;
        headroom.requireEnough();
        heap++;
        assertThatThrownBy(headroom::requireEnough).hasMessageContaining("heap");
    }

    @Test
    void manyConnectionsEndTheWarmUpAtTheNextCount() throws IOException {
        descriptors = 2048;
        headroom.requireEnough();
        descriptors++;
        headroom.requireEnough();
        now += Headroom.COUNT_INTERVAL_NANOS;
        assertThatThrownBy(headroom::requireEnough).hasMessageContaining("file descriptors");
    }
}
