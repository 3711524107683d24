package dev.plinth.lab.compare;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class CatchUpCommandTest {
    /** It would wait forever for the end of no writes. */
    @Test
    void followerMustMissAtLeastOneWrite() {
        PeerCommandRun run =
                PeerCommandRun.of(
                        List.of(
                                "catch-up",
                                "--peer=none=false",
                                "--behind=1",
                                "--val-size=1048577"));
        assertThat(run.err()).startsWith("Error: --behind must have room");
        assertThat(run.exitCode()).isEqualTo(2);
    }
}
