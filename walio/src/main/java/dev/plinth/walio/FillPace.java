package dev.plinth.walio;

import java.util.concurrent.TimeUnit;

/**
 * Decides when the filler writes the next piece of zeros into the next log segment. The filler is
 * the background work of {@link SegmentAllocator}, which fills each segment with zeros before the
 * log uses it.
 *
 * <p>Writing all zeros at once would slow down every commit for a second. So the filler keeps pace
 * with the log: the next segment is complete when the log has used half of the room in the current
 * one. While the log is idle, the filler goes on anyway, so that a burst of writes finds the
 * segment ready.
 *
 * <p>Overwriting zeros saves each commit a fixed time, whatever its size, but writing the zeros
 * doubles the disk's work. So the zeros are not worth their cost during a <em>flood</em>, which is
 * a series of large commits. The filler pauses if it falls behind in a flood. If the flood lasts
 * until the current segment is nearly full, the filler only reserves the space for the rest of the
 * next one. If the flood ends earlier, the filler writes the missing zeros gradually, while the log
 * uses the rest of the current segment.
 *
 * <p>An {@linkplain WalOptions#isElastic elastic} log chooses the next segment's size by its write
 * rate. So it gets its first piece only after it has used a quarter of the current segment, when
 * that rate is known. It gets no zeros while it is idle.
 *
 * <p>The log writer calls {@link #advanceTo}. The other methods need the allocator's lock.
 */
final class FillPace {
    /** The usual piece. It makes the next commit's sync a tenth of a millisecond longer. */
    static final int SMALL_PIECE_BYTES = 64 << 10;

    /** The piece for a filler that is behind, and for an idle log. */
    static final int LARGE_PIECE_BYTES = 256 << 10;

    /** A log without commits gets a piece this often. */
    static final long IDLE_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private static final long LARGE_COMMIT_BYTES = 256 << 10;

    /** A few small commits between large ones do not end a flood. */
    static final int SMALL_COMMITS_TO_END_FLOOD = 8;

    /**
     * After a pause, up to this many missing zeros are written at once instead of being spread out.
     * Otherwise, a steady mix of large and small commits would put them off for ever.
     */
    private static final long CATCH_UP_BYTES_MAX = 4 << 20;

    private static final long NEVER = Long.MAX_VALUE;

    private final boolean isElastic;
    private long currentSegmentBytes;
    private long nextSegmentBytes;

    /** Where the log was in its segment when the work on the next one began. */
    private long startPosition;

    /** Whether the filler has paused for large commits. */
    private boolean isPaused;

    // If a pause ends with more than CATCH_UP_BYTES_MAX of zeros missing, the schedule starts anew
    // from the log's position and the end of the zeros at that time. Both are 0 without such a
    // pause.
    private long positionAtResume;
    private long zeroedToAtResume;

    // The log writer sets position and then reads wakePosition. The filler does the reverse, so no
    // wake-up is lost.
    private volatile long position;
    private volatile long wakePosition = NEVER;

    private volatile boolean isFlood;

    /** The number of commits since the last large one. Only the log writer uses it. */
    private int smallCommits = SMALL_COMMITS_TO_END_FLOOD;

    /**
     * The log's position at the last call of {@link #takePiece}. If it stays the same, the log is
     * idle.
     */
    private long lastSeenPosition = -1;

    /** When the filler last saw the log move, or last took a piece. */
    private long lastActivityNanos;

    FillPace(long segmentBytes) {
        this(segmentBytes, /* isElastic= */ false);
    }

    FillPace(long segmentBytes, boolean isElastic) {
        this.isElastic = isElastic;
        this.currentSegmentBytes = segmentBytes;
        this.nextSegmentBytes = segmentBytes;
    }

    /** Sets the sizes of the log's segment, and of the one that gets the zeros. */
    void setSegmentSizes(long current, long next) {
        currentSegmentBytes = current;
        nextSegmentBytes = next;
    }

    /**
     * The offset in the current segment at which the last commit has ended. Any thread may call
     * this.
     */
    long position() {
        return position;
    }

    /** Begins the work on the next segment, while the log is at this offset of the current one. */
    void begin(long logPosition) {
        startPosition = logPosition;
        position = logPosition;
    }

    /** Notes where a commit has ended. Returns whether the filler must be woken. */
    boolean advanceTo(long logPosition) {
        boolean isLarge = logPosition - position >= LARGE_COMMIT_BYTES;
        smallCommits = isLarge ? 0 : Math.min(smallCommits + 1, SMALL_COMMITS_TO_END_FLOOD);
        isFlood = smallCommits < SMALL_COMMITS_TO_END_FLOOD;
        position = logPosition;
        return logPosition >= wakePosition;
    }

    /**
     * Returns the size of the piece to write now, or 0 if the filler should sleep. {@link
     * #advanceTo} then returns true when it is time to wake the filler.
     *
     * @param zeroedTo the offset up to which the next segment has zeros
     */
    int takePiece(long zeroedTo, long nowNanos) {
        // The flood has ended, so resume. If many zeros are overdue, restart the schedule from
        // here.
        if (isPaused && !isFlood) {
            isPaused = false;
            if (position >= duePosition(zeroedTo + CATCH_UP_BYTES_MAX)) {
                positionAtResume = position;
                zeroedToAtResume = zeroedTo;
            }
        }
        long dueAtPosition = duePosition(zeroedTo);
        wakePosition = dueAtPosition;
        long logPosition = position;
        if (logPosition != lastSeenPosition) {
            lastSeenPosition = logPosition;
            lastActivityNanos = nowNanos;
        }
        boolean isIdle = !isElastic && nowNanos - lastActivityNanos >= IDLE_NANOS;
        if (logPosition < dueAtPosition && !isIdle) {
            return 0;
        }
        if (isBehindInFlood(zeroedTo) && !isIdle) {
            isPaused = true;
            return 0; // Each commit wakes the filler, and the flood may end.
        }
        wakePosition = NEVER;
        lastActivityNanos = nowNanos;
        return logPosition >= dueAtPosition && !isBehind(zeroedTo)
                ? SMALL_PIECE_BYTES
                : LARGE_PIECE_BYTES;
    }

    /** Whether so many zeros are due that even a large piece would not catch up. */
    private boolean isBehind(long zeroedTo) {
        return position >= duePosition(zeroedTo + LARGE_PIECE_BYTES);
    }

    /**
     * Whether the filler is behind during a flood. The first piece is always written, so this is
     * false before it.
     */
    private boolean isBehindInFlood(long zeroedTo) {
        return isFlood && zeroedTo > 0 && isBehind(zeroedTo);
    }

    /**
     * Whether the filler should stop writing zeros and only reserve the rest of the next segment,
     * so that the segment is ready when the log needs it. That is so if a flood has left the filler
     * behind, and at most an eighth of the current segment is left.
     */
    boolean shouldStopZeroing(long zeroedTo) {
        return isBehindInFlood(zeroedTo)
                && position >= currentSegmentBytes - currentSegmentBytes / 8;
    }

    /** Ends the work on the next segment. Call this when that segment is complete or abandoned. */
    void end() {
        wakePosition = NEVER;
        isPaused = false;
        positionAtResume = 0;
        zeroedToAtResume = 0;
    }

    /** The position that the log must reach before the piece that starts at this offset is due. */
    private long duePosition(long zeroedTo) {
        double zeroedFraction =
                (double) (zeroedTo - zeroedToAtResume)
                        / Math.max(1, nextSegmentBytes - zeroedToAtResume);
        long from = Math.max(firstDuePosition(), positionAtResume);
        // The zeros are complete when the log has used half of the remaining room. For an elastic
        // log, whose zeros begin after a quarter of the segment, it is two thirds.
        double span = Math.max(0, currentSegmentBytes - from) * (isElastic ? 2.0 / 3 : 0.5);
        return from + (long) (zeroedFraction * span);
    }

    /** The log's position at which the first piece is due. */
    private long firstDuePosition() {
        return isElastic ? Math.max(startPosition, currentSegmentBytes / 4) : startPosition;
    }
}
