package dev.plinth.server.boot.takeover;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class OtherProcessTest {
    /** A socket names a process of another PID namespace by the ID 0. */
    @Test
    void anInvisibleProcessIsNotKnownToBeEnding() {
        assertThat(new OtherProcess(0).isKnownToBeEnding()).isFalse();
    }

    @Test
    void aVisibleProcessIsKnownToBeEndingOnceItIsKilled() throws Exception {
        Process process = new ProcessBuilder("cat").start();
        OtherProcess other = new OtherProcess(process.pid());
        try {
            assertThat(other.isKnownToBeEnding()).isFalse();
        } finally {
            process.destroyForcibly().waitFor();
        }
        assertThat(other.isKnownToBeEnding()).isTrue();
    }
}
