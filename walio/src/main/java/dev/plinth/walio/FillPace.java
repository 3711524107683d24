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
 * <p>Zeros save the same time for a small commit as for a large one, but they double what the disk
 * has to write. So during a <em>flood</em>, which is a series of large commits, a filler that is
 * behind pauses. When the current segment is nearly full, it only reserves the rest of the next
 * one. If the flood ends before that, the missing zeros are spread over the room that is left.
 *
 * <p>An {@linkplain WalOptions#isElastic elastic} log gets no zeros while it is idle, and its first
 * piece only after it has used a quarter of the current segment. By then, its write rate is known,
 * which decides the next segment's size.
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
    static final int SMALL_COMMITS_AFTER_FLOOD = 8;

    /**
     * After a pause, up to this many missing zeros are written at once instead of being spread out.
     * Otherwise, a steady mix of large and small commits would put them off for ever.
     */
    private static final long CATCH_UP_BYTES_MAX = 4 << 20;

    private static final long NEVER = Long.MAX_VALUE;

    private final boolean isElastic;
    private long currentBytes;
    private long nextBytes;

    /** Where the log was in its segment when the work on the next one began. */
    private long startPosition;

    /** Whether the filler has paused for large commits. */
    private boolean isPaused;

    // The log's position, and the end of the zeros, when the last pause ended with more than
    // CATCH_UP_BYTES_MAX of zeros missing. Both are 0 without such a pause.
    private long resumedPosition;
    private long resumedZeros;

    // The log writer sets position and then reads wakePosition. The filler does the reverse, so no
    // wake-up is lost.
    private volatile long position;
    private volatile long wakePosition = NEVER;

    private volatile boolean areCommitsLarge;

    /** The number of commits since the last large one. Only the log writer uses it. */
    private int smallCommits = SMALL_COMMITS_AFTER_FLOOD;

    /**
     * The log's position at the last call of {@link #takePiece}. If it stays the same, the log is
     * idle.
     */
    private long seenPosition = -1;

    /** When the filler last saw the log move, or last took a piece. */
    private long seenNanos;

    FillPace(long segmentBytes) {
        this(segmentBytes, /* isElastic= */ false);
    }

    FillPace(long segmentBytes, boolean isElastic) {
        this.isElastic = isElastic;
        this.currentBytes = segmentBytes;
        this.nextBytes = segmentBytes;
    }

    /** Sets the sizes of the log's segment, and of the one that gets the zeros. */
    void resize(long current, long next) {
        currentBytes = current;
        nextBytes = next;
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
        smallCommits = isLarge ? 0 : Math.min(smallCommits + 1, SMALL_COMMITS_AFTER_FLOOD);
        areCommitsLarge = smallCommits < SMALL_COMMITS_AFTER_FLOOD;
        position = logPosition;
        return logPosition >= wakePosition;
    }

    /**
     * Returns the size of the piece to write now. If that is 0, {@link #advanceTo} returns true for
     * the commit that makes a piece due.
     *
     * @param zeroedTo the offset up to which the next segment has zeros
     */
    int takePiece(long zeroedTo, long nowNanos) {
        if (isPaused && !areCommitsLarge) {
            isPaused = false;
            if (position >= duePosition(zeroedTo + CATCH_UP_BYTES_MAX)) {
                resumedPosition = position;
                resumedZeros = zeroedTo;
            }
        }
        long due = duePosition(zeroedTo);
        wakePosition = due;
        long reached = position;
        if (reached != seenPosition) {
            seenPosition = reached;
            seenNanos = nowNanos;
        }
        boolean isIdle = !isElastic && nowNanos - seenNanos >= IDLE_NANOS;
        if (reached < due && !isIdle) {
            return 0;
        }
        if (isOutpaced(zeroedTo) && !isIdle) {
            isPaused = true;
            return 0; // Each commit wakes the filler, and the flood may end.
        }
        wakePosition = NEVER;
        seenNanos = nowNanos;
        return reached >= due && !isBehind(zeroedTo) ? SMALL_PIECE_BYTES : LARGE_PIECE_BYTES;
    }

    /** Whether so many zeros are due that even a large piece would not catch up. */
    private boolean isBehind(long zeroedTo) {
        return position >= duePosition(zeroedTo + LARGE_PIECE_BYTES);
    }

    /**
     * Whether the filler is behind during a flood. The first piece is always written, so this is
     * false before it.
     */
    private boolean isOutpaced(long zeroedTo) {
        return areCommitsLarge && zeroedTo > 0 && isBehind(zeroedTo);
    }

    /**
     * Whether the filler should stop writing zeros and only reserve the rest of the next segment,
     * so that the log will not have to wait for that. That is so if a flood has left the filler
     * behind, and at most an eighth of the current segment is left.
     */
    boolean givesUp(long zeroedTo) {
        return isOutpaced(zeroedTo) && position >= currentBytes - currentBytes / 8;
    }

    /** Ends the work on the next segment. Call this when that segment is complete or abandoned. */
    void end() {
        wakePosition = NEVER;
        isPaused = false;
        resumedPosition = 0;
        resumedZeros = 0;
    }

    /** The position that the log must reach before the piece that starts at this offset is due. */
    private long duePosition(long zeroedTo) {
        double share = (double) (zeroedTo - resumedZeros) / Math.max(1, nextBytes - resumedZeros);
        long from = Math.max(firstPosition(), resumedPosition);
        // The zeros are complete when the log has used half of the remaining room. An elastic log
        // starts a quarter later, and gets two thirds.
        double span = Math.max(0, currentBytes - from) * (isElastic ? 2.0 / 3 : 0.5);
        return from + (long) (share * span);
    }

    /** The log's position at which the first piece is due. */
    private long firstPosition() {
        return isElastic ? Math.max(startPosition, currentBytes / 4) : startPosition;
    }
}
