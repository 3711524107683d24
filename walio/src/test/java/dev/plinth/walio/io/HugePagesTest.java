package dev.plinth.walio.io;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.io.Sandbox.Call;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class HugePagesTest {
    private static final int BYTES = HugePages.BYTES + 4096;

    @Test
    void memoryIsZeroedAndAligned_alsoIfTheHintIsRefused() throws Exception {
        try (Arena arena = Arena.ofShared()) {
            requireUsable(HugePages.allocate(arena, BYTES));
            requireUsable(
                    new Sandbox()
                            .deny(Call.MADVISE, Errno.EPERM)
                            .run(() -> HugePages.allocate(arena, BYTES)));
        }
    }

    private static void requireUsable(MemorySegment memory) {
        assertThat(memory.address() % HugePages.BYTES).isZero();
        assertThat(memory.mismatch(MemorySegment.ofArray(new byte[BYTES]))).isEqualTo(-1);
        assertThat(memory.fill((byte) 7).get(ValueLayout.JAVA_BYTE, BYTES - 1)).isEqualTo((byte) 7);
    }

    /** The blocks are so large that the mappings of other threads do not matter. */
    @Test
    void closingTheArenaUnmapsTheMemory() throws IOException {
        long bytes = 256 << 20;
        long before = mappedBytes();
        for (int i = 0; i < 64; i++) {
            try (Arena arena = Arena.ofConfined()) {
                assertThat(HugePages.allocate(arena, bytes).byteSize()).isEqualTo(bytes);
            }
        }
        assertThat(mappedBytes() - before).isLessThan(32 * bytes);
    }

    private static long mappedBytes() throws IOException {
        String pages = Files.readString(Path.of("/proc/self/statm")).split(" ")[0];
        return Long.parseLong(pages) * LinuxCalls.getpagesize();
    }
}
