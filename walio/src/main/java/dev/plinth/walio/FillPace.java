package dev.plinth.walio;

import java.util.concurrent.TimeUnit;

/**
 * Says when the next segment gets another piece of zeros. Written all at once, they would slow down
 * every commit for a second. So they follow the log: the next segment is complete when the log has
 * used half of the room in the current one. An idle log gets its zeros anyway, so that a burst
 * finds them.
 *
 * <p>Zeros save a commit the same time whatever its size, and double what the disk has to write. So
 * a filler that is behind pauses while the commits are large, and finally only reserves the rest.
 * If the flood ends before that, the missing zeros are spread over the room that is left.
 *
 * <p>An elastic log gets nothing while it is idle, and its first piece only after a quarter of the
 * current segment. By then, its pace is known.
 *
 * <p>The log writer calls {@link #advanceTo}. The other methods need the allocator's lock.
 */
final class FillPace {
    /** The next commit's flush takes a tenth of a millisecond longer for this much. */
    static final int SMALL_PIECE_BYTES = 64 << 10;

    /** For a filler that is behind, and while nobody writes. */
    static final int LARGE_PIECE_BYTES = 256 << 10;

    /** A log without commits gets a piece this often. */
    static final long IDLE_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private static final long LARGE_COMMIT_BYTES = 256 << 10;

    /** A few small commits between large ones do not end a flood. */
    static final int SMALL_COMMITS_AFTER_FLOOD = 8;

    /** Fewer missing zeros come at once, or a steady mix of commits would put them off for ever. */
    private static final long CATCH_UP_BYTES_MAX = 4 << 20;

    private static final long NEVER = Long.MAX_VALUE;

    private final boolean isElastic;
    private long currentBytes;
    private long nextBytes;

    /** Where the log was in its segment when the work on the next one began. */
    private long start;

    /** Whether the filler has paused for large commits. */
    private boolean isPaused;

    // Where the log and the zeros were at the end of the last long pause; 0 without one.
    private long resumedPosition;
    private long resumedZeros;

    // Each side writes its field before it reads the other's, so no wake-up is lost.
    private volatile long position;
    private volatile long wakePosition = NEVER;

    private volatile boolean areCommitsLarge;

    /** Since the last large one. Only for the log writer. */
    private int smallCommits = SMALL_COMMITS_AFTER_FLOOD;

    private long seenPosition = -1;
    private long seenNanos;

    FillPace(long segmentBytes) {
        this(segmentBytes, false);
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

    /** Where the last commit has ended. Any thread. */
    long position() {
        return position;
    }

    /** Begins the next segment, while the log is at this offset of the current one. */
    void begin(long logPosition) {
        start = logPosition;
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
     * The size of the piece to write now. If it is 0, {@link #advanceTo} reports the commit that
     * makes one due.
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

    private boolean isBehind(long zeroedTo) {
        return position >= duePosition(zeroedTo + LARGE_PIECE_BYTES);
    }

    private boolean isOutpaced(long zeroedTo) {
        return areCommitsLarge && zeroedTo > 0 && isBehind(zeroedTo);
    }

    /** Whether to reserve the rest now, so that the log will not have to wait for that. */
    boolean givesUp(long zeroedTo) {
        return isOutpaced(zeroedTo) && position >= currentBytes - currentBytes / 8;
    }

    /** Call this when the segment is complete or abandoned. */
    void end() {
        wakePosition = NEVER;
        isPaused = false;
        resumedPosition = 0;
        resumedZeros = 0;
    }

    private long duePosition(long zeroedTo) {
        double share = (double) (zeroedTo - resumedZeros) / Math.max(1, nextBytes - resumedZeros);
        long from = Math.max(firstPosition(), resumedPosition);
        double span = Math.max(0, currentBytes - from) * (isElastic ? 2.0 / 3 : 0.5);
        return from + (long) (share * span);
    }

    private long firstPosition() {
        return isElastic ? Math.max(start, currentBytes / 4) : start;
    }
}
