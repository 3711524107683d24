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
}
