package dev.plinth.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.fuzz.FuzzCorpus;
import org.junit.jupiter.api.Test;

/** Replays the inputs from which the fuzzer starts. */
class WireFuzzerTest {
    @Test
    void everyInputOfTheCorpusPasses() {
        assertThat(FuzzCorpus.play("/fuzz/wire", WireFuzzer::fuzzerTestOneInput)).isGreaterThan(10);
    }
}
