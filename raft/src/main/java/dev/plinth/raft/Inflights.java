package dev.plinth.raft;

import dev.plinth.raft.encoding.U64;
import java.util.Arrays;

/**
 * Limits the appends that a raft leader has sent to one member and that are still unanswered. It
 * keeps the last index and the payload size of each in a ring buffer, which grows up to the limit.
 * The byte limit is soft: the append that exceeds it is still sent.
 */
final class Inflights {
    private static final int CAPACITY_INITIAL = 8;

    private final int countMax;
    private final long bytesMax;
    private long[] lastIndexes;
    private long[] sizes;
    private int start;
    private int count;
    private long totalBytes;

    /**
     * Starts without appends.
     *
     * @param countMax maximum number of appends
     * @param bytesMax maximum payload size in bytes; 0 for no limit
     */
    Inflights(int countMax, long bytesMax) {
        this.countMax = countMax;
        this.bytesMax = bytesMax;
        int capacity = Math.min(countMax, CAPACITY_INITIAL);
        lastIndexes = new long[capacity];
        sizes = new long[capacity];
    }

    int count() {
        return count;
    }

    long totalBytes() {
        return totalBytes;
    }

    boolean isFull() {
        return count == countMax || (bytesMax != 0 && U64.ge(totalBytes, bytesMax));
    }

    void add(long lastIndex, long payloadSize) {
        if (isFull()) {
            throw new RaftFatalError("cannot add into a Full inflights");
        }
        if (count == lastIndexes.length) {
            grow();
        }
        int at = start + count;
        if (at >= lastIndexes.length) {
            at -= lastIndexes.length;
        }
        lastIndexes[at] = lastIndex;
        sizes[at] = payloadSize;
        count++;
        totalBytes += payloadSize;
    }

    private void grow() {
        int capacity = (int) Math.min(countMax, 2L * lastIndexes.length);
        lastIndexes = unrolled(lastIndexes, capacity);
        sizes = unrolled(sizes, capacity);
        start = 0;
    }

    /** Copies a full ring into a larger array, with its oldest element first. */
    private long[] unrolled(long[] ring, int capacity) {
        long[] copy = Arrays.copyOfRange(ring, start, start + capacity);
        System.arraycopy(ring, 0, copy, ring.length - start, start);
        return copy;
    }

    /** Removes all appends up to this index, because they were answered. */
    void freeUpTo(long index) {
        while (count != 0 && U64.le(lastIndexes[start], index)) {
            totalBytes -= sizes[start];
            count--;
            start = start + 1 == lastIndexes.length ? 0 : start + 1;
        }
    }

    void reset() {
        start = 0;
        count = 0;
        totalBytes = 0;
    }
}
