package dev.plinth.mvcc.index;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class IndexMemoryTest {
    private static final int SLAB_BYTES = 1 << 20;

    /** A block whose bytes after the size field are all {@code mark}. */
    private record Block(int ref, int bytes, byte mark) {
        static Block allocate(IndexMemory memory, int bytes, int number) {
            Block block = new Block(memory.allocate(bytes), bytes, (byte) number);
            block.content(memory).fill(block.mark);
            return block;
        }

        MemorySegment content(IndexMemory memory) {
            return memory.slab(ref).asSlice(IndexMemory.offset(ref) + 4, bytes - 4L);
        }

        void free(IndexMemory memory) {
            MemorySegment expected = MemorySegment.ofArray(new byte[bytes - 4]).fill(mark);
            assertThat(content(memory).mismatch(expected)).isEqualTo(-1);
            memory.free(ref);
        }
    }

    @Test
    void blocksOfAllSizesDoNotOverlap() {
        Random random = new Random(1);
        try (IndexMemory memory = new IndexMemory()) {
            List<Block> blocks = new ArrayList<>();
            for (int i = 0; i < 20_000; i++) {
                if (random.nextInt(100) < (i / 2000 % 2 == 0 ? 55 : 45) || blocks.isEmpty()) {
                    int bytes = 8 + random.nextInt(TreeNodes.NODE_MAX_BYTES - 7);
                    blocks.add(Block.allocate(memory, bytes, i));
                } else {
                    blocks.remove(random.nextInt(blocks.size())).free(memory);
                }
            }
            blocks.forEach(block -> block.free(memory));
            assertThat(memory.usedBytes()).isZero();
        }
    }

    @Test
    void fullMemoryStaysUsable() {
        try (IndexMemory memory = new IndexMemory(2)) {
            List<Block> blocks = new ArrayList<>();
            for (int i = 0; i < 2 * SLAB_BYTES / 1024 - 1; i++) {
                blocks.add(Block.allocate(memory, 1024, i));
            }
            for (int i = 0; i < 3; i++) {
                assertThatExceptionOfType(OutOfMemoryError.class)
                        .isThrownBy(() -> memory.allocate(1500));
            }
            assertThat(memory.reservedBytes()).isEqualTo(2 * SLAB_BYTES);
            // The end of the first slab still has room for these.
            blocks.add(Block.allocate(memory, 500, 1));
            blocks.add(Block.allocate(memory, 400, 2));
            blocks.forEach(block -> block.free(memory));
            assertThat(memory.usedBytes()).isZero();
        }
    }
}
