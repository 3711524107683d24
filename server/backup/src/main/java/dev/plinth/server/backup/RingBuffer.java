package dev.plinth.server.backup;

import java.lang.foreign.MemorySegment;

/**
 * The native memory of a {@link Journal}, in which new bytes replace the oldest. A position counts
 * all bytes that were ever written. See {@link Journal} for the threading rules.
 */
interface RingBuffer {
    long capacity();

    /**
     * How many of the latest bytes the ring will probably keep. For the ring of a keyspace, which
     * shares its memory with others, that can be less than its capacity.
     */
    default long expectedCapacity() {
        return capacity();
    }

    /** How many of the latest bytes should at most be saved for the next start. */
    default long savedBytesMax() {
        return capacity();
    }

    /** The position of the next byte. */
    long end();

    void append(MemorySegment source, long at, long length);

    /**
     * Copies bytes to the start of {@code target}. Bytes that the ring no longer has are arbitrary
     * in the copy.
     */
    void read(long position, MemorySegment target, long length);

    /** Tells the ring that nobody needs the bytes before this position any more. */
    default void release(long position) {}

    /** A ring buffer in one block of memory, for the main store's journal. */
    final class Flat implements RingBuffer {
        private final MemorySegment memory;
        private long end;

        Flat(MemorySegment memory) {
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
                        source,
                        sourceOffset + bytesBeforeWrap,
                        memory,
                        0,
                        length - bytesBeforeWrap);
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
}
