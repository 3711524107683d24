package dev.plinth.server.backup;

import java.lang.foreign.MemorySegment;

/** A ring buffer in one block of memory, for the main store's journal. */
final class FlatRingBuffer implements RingBuffer {
    private final MemorySegment memory;
    private long end;

    FlatRingBuffer(MemorySegment memory) {
        this.memory = memory;
    }

    @Override
    public long capacity() {
        return memory.byteSize();
    }

    @Override
    public long end() {
        return end;
    }

    @Override
    public void append(MemorySegment source, long sourceOffset, long length) {
        long offset = end % capacity();
        long bytesBeforeWrap = Math.min(length, capacity() - offset);
        MemorySegment.copy(source, sourceOffset, memory, offset, bytesBeforeWrap);
        if (bytesBeforeWrap < length) {
            MemorySegment.copy(
                    source, sourceOffset + bytesBeforeWrap, memory, 0, length - bytesBeforeWrap);
        }
        end += length;
    }

    @Override
    public void read(long position, MemorySegment target, long length) {
        long offset = position % capacity();
        long bytesBeforeWrap = Math.min(length, capacity() - offset);
        MemorySegment.copy(memory, offset, target, 0, bytesBeforeWrap);
        if (bytesBeforeWrap < length) {
            MemorySegment.copy(memory, 0, target, bytesBeforeWrap, length - bytesBeforeWrap);
        }
    }
}
