package dev.plinth.walio;

import dev.plinth.walio.frame.FrameBuffer;
import java.util.concurrent.TimeUnit;

/**
 * Chooses the segment sizes of an {@linkplain WalOptions#isElastic elastic} write-ahead log from
 * its write rate, or <em>pace</em>, so that each segment lasts for about half a minute. A log that
 * is not elastic always gets its one configured size.
 *
 * <p>{@link #next} sizes each new segment. A periodic {@link #review} notices when the load has
 * dropped, which a log that no longer fills its segment would never find out otherwise. Any thread
 * may use this class.
 */
final class SegmentSizes {
    private static final long SEGMENT_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** The least time between two reviews. A shorter time says too little about the load. */
    static final long REVIEW_NANOS_MIN = TimeUnit.SECONDS.toNanos(10);

    /**
     * A segment is at most this many times as large as the previous one, so that a few large writes
     * do not cost a large segment.
     */
    private static final int GROWTH_MAX = 8;

    /**
     * A segment takes at most the disk's free space divided by this, because other logs need space
     * too.
     */
    private static final int FREE_SPACE_DIVISOR = 16;

    private final long smallest;
    private final long largest;

    private volatile long current;
    // At which offset, and when, the log began to write to the current segment.
    private long begunPosition;
    private long begunNanos;

    // How much the log wrote to the previous segment, and when it began to.
    private long previousBytes;
    private long previousBegunNanos;

    /** The bytes that the log has written to earlier segments since the last review. */
    private long unreviewedBytes;

    /** The offset in the current segment from which the next review counts. */
    private long countedPosition;

    private long reviewedNanos;
    private volatile long reviewed;

    SegmentSizes(WalOptions options, long nowNanos) {
        smallest = options.smallestSegmentBytes();
        largest = options.segmentBytes();
        current = smallest;
        reviewed = largest;
        previousBegunNanos = nowNanos;
        begunNanos = nowNanos;
        reviewedNanos = nowNanos;
    }

    /** Notes that the log was opened in an existing segment of this size, at this offset. */
    synchronized void recordOpened(long fileBytes, long position) {
        current = Math.clamp(fileBytes - fileBytes % FrameBuffer.BLOCK, smallest, largest);
        begunPosition = position;
        countedPosition = position;
    }

    /**
     * Notes that the log has left its segment at {@code leftPosition}, for a new one of {@code
     * bytes}.
     */
    synchronized void recordNewSegment(long bytes, long leftPosition, long nowNanos) {
        unreviewedBytes += leftPosition - countedPosition;
        countedPosition = 0;
        previousBytes = leftPosition - begunPosition;
        previousBegunNanos = begunNanos;
        begunPosition = 0;
        begunNanos = nowNanos;
        current = bytes;
    }

    /** The size of the segment that the log writes to. */
    long current() {
        return current;
    }

    /**
     * The size for the next segment, from the write rate in the current segment and the previous
     * one. The current one alone may have just begun with one large write.
     */
    synchronized long next(long position, long freeBytes, long nowNanos) {
        long bytesMax = Math.min(GROWTH_MAX * current, freeBytes / FREE_SPACE_DIVISOR);
        return forPace(
                previousBytes + position - begunPosition, nowNanos - previousBegunNanos, bytesMax);
    }

    /** Measures the pace since the last review. */
    synchronized void review(long position, long nowNanos) {
        long nanos = nowNanos - reviewedNanos;
        if (nanos >= REVIEW_NANOS_MIN) {
            reviewed = forPace(unreviewedBytes + position - countedPosition, nanos, largest);
            unreviewedBytes = 0;
            countedPosition = position;
            reviewedNanos = nowNanos;
        }
    }

    /** The size that suits the pace of the last review; the largest one before the first. */
    long reviewed() {
        return reviewed;
    }

    /**
     * The segment size for a log that has written {@code bytes} in {@code nanos}. It is found by
     * doubling the smallest size, and does not grow beyond {@code bytesMax}.
     */
    private long forPace(long bytes, long nanos, long bytesMax) {
        double wanted = (double) bytes * SEGMENT_NANOS / Math.max(1, nanos);
        long size = smallest;
        while (size < wanted && size < largest && Math.min(2 * size, largest) <= bytesMax) {
            size = Math.min(2 * size, largest);
        }
        return size;
    }
}
