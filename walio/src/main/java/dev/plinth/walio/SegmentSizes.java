package dev.plinth.walio;

import dev.plinth.walio.frame.FrameBuffer;
import java.util.concurrent.TimeUnit;

/**
 * Chooses the segment sizes of an {@linkplain WalOptions#isElastic elastic} write-ahead log from
 * its write rate, so that each segment lasts for about half a minute. A log that is not elastic
 * always gets its one configured size.
 *
 * <p>{@link #nextSegmentBytes} sizes each new segment. After the load has dropped, the next segment
 * may be a long time away, so a periodic {@link #review} measures the rate too. Any thread may use
 * this class.
 */
final class SegmentSizes {
    private static final long TARGET_LIFETIME_NANOS = TimeUnit.SECONDS.toNanos(30);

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

    private final long smallestBytes;
    private final long largestBytes;

    private volatile long currentBytes;
    // At which offset, and when, the log began to write to the current segment.
    private long startPosition;
    private long startNanos;

    // How much the log wrote to the previous segment, and when it began to.
    private long previousWrittenBytes;
    private long previousStartNanos;

    /** The bytes that the log has written to earlier segments since the last review. */
    private long unreviewedBytes;

    /** The offset in the current segment from which the next review counts. */
    private long reviewStartPosition;

    private long lastReviewNanos;
    private volatile long suitableBytes;

    SegmentSizes(WalOptions options, long nowNanos) {
        smallestBytes = options.smallestSegmentBytes();
        largestBytes = options.segmentBytes();
        currentBytes = smallestBytes;
        suitableBytes = largestBytes;
        previousStartNanos = nowNanos;
        startNanos = nowNanos;
        lastReviewNanos = nowNanos;
    }

    /** Notes that the log was opened in an existing segment of this size, at this offset. */
    synchronized void recordOpened(long fileBytes, long position) {
        currentBytes =
                Math.clamp(fileBytes - fileBytes % FrameBuffer.BLOCK, smallestBytes, largestBytes);
        startPosition = position;
        reviewStartPosition = position;
    }

    /**
     * Notes that the log has left its segment at {@code oldEndPosition}, for a new one of {@code
     * bytes}.
     */
    synchronized void recordNewSegment(long bytes, long oldEndPosition, long nowNanos) {
        unreviewedBytes += oldEndPosition - reviewStartPosition;
        reviewStartPosition = 0;
        previousWrittenBytes = oldEndPosition - startPosition;
        previousStartNanos = startNanos;
        startPosition = 0;
        startNanos = nowNanos;
        currentBytes = bytes;
    }

    /** The size of the segment that the log writes to. */
    long currentBytes() {
        return currentBytes;
    }

    /**
     * The size for the next segment, from the write rate in the current segment and the previous
     * one. The current one alone may have just begun with one large write.
     */
    synchronized long nextSegmentBytes(long position, long freeBytes, long nowNanos) {
        long bytesMax = Math.min(GROWTH_MAX * currentBytes, freeBytes / FREE_SPACE_DIVISOR);
        return sizeForRate(
                previousWrittenBytes + position - startPosition,
                nowNanos - previousStartNanos,
                bytesMax);
    }

    /** Measures the write rate since the last review, and updates {@link #suitableBytes()}. */
    synchronized void review(long position, long nowNanos) {
        long nanos = nowNanos - lastReviewNanos;
        if (nanos >= REVIEW_NANOS_MIN) {
            suitableBytes =
                    sizeForRate(
                            unreviewedBytes + position - reviewStartPosition, nanos, largestBytes);
            unreviewedBytes = 0;
            reviewStartPosition = position;
            lastReviewNanos = nowNanos;
        }
    }

    /**
     * The segment size that suits the write rate at the last review; the largest size before the
     * first review.
     */
    long suitableBytes() {
        return suitableBytes;
    }

    /**
     * The segment size for a log that has written {@code bytes} in {@code nanos}. It is found by
     * doubling the smallest size, and does not grow beyond {@code bytesMax}.
     */
    private long sizeForRate(long bytes, long nanos, long bytesMax) {
        double wanted = (double) bytes * TARGET_LIFETIME_NANOS / Math.max(1, nanos);
        long size = smallestBytes;
        while (size < wanted
                && size < largestBytes
                && Math.min(2 * size, largestBytes) <= bytesMax) {
            size = Math.min(2 * size, largestBytes);
        }
        return size;
    }
}
