package dev.plinth.server.backup;

import java.lang.foreign.MemorySegment;

/**
 * The native memory of a {@link Journal}, in which new bytes replace the oldest. A position counts
 * all bytes that were ever written. {@link Journal} says who may use it when.
 */
interface RingBuffer {
    long capacity();

    /** How many of the latest bytes it will probably keep, whatever other rings need. */
    default long likelyBytes() {
        return capacity();
    }

    /** How many of the latest bytes are worth carrying over a restart. */
    default long savedBytes() {
        return capacity();
    }

    /** The position of the next byte. */
    long end();

    void append(MemorySegment source, long at, long length);

    /** Copies bytes to the start of {@code target}. Those that it no longer has are arbitrary. */
    void read(long position, MemorySegment target, long length);

    /** Tells the ring that nobody needs the bytes before this position any more. */
    default void release(long position) {}
}
