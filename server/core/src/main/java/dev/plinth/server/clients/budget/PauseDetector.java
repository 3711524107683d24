package dev.plinth.server.clients.budget;

import dev.plinth.server.rpc.Call;

/**
 * Finds out whether a call's client has stopped reading.
 *
 * <p>The member cannot see a client read. It only sees the client take a burst of bytes whenever
 * the flow-control window reopens, and nothing in between. So after each burst, the client gets as
 * much time as a slow reader would need to consume it. Only after that time does the client count
 * as paused.
 *
 * <p>Only for the call's loop, except for {@link #hasPaused}.
 */
public final class PauseDetector {
    /**
     * A client has paused if it has made no progress for this many seconds, beyond the time that a
     * slow reader would need for what it has taken.
     */
    private static final int PAUSED_SECONDS = 2;

    /** A client that takes this much between two checks has made progress. */
    private static final int PROGRESS_BYTES_MIN = 4096;

    /** The speed that is assumed for a slow reader. */
    private static final int SLOW_BYTES_PER_SECOND = 64 << 10;

    /**
     * A client that takes no bytes counts as paused after this long at the latest. That is half of
     * the time after which the pool refuses the calls that wait.
     */
    private static final int SILENT_SECONDS_MAX = 15;

    /** The cap on {@link #unreadBytes} that results in {@link #SILENT_SECONDS_MAX}. */
    private static final long UNREAD_BYTES_MAX =
            (long) (SILENT_SECONDS_MAX - PAUSED_SECONDS) * SLOW_BYTES_PER_SECOND;

    private final Call call;

    /**
     * The call's {@link Call#sendProgressBytes} at the previous check. The initial value makes the
     * first check count as progress.
     */
    private long takenBefore = -PROGRESS_BYTES_MIN;

    /** The bytes that a slow client would still have to read before it asks for more. */
    private long unreadBytes;

    private volatile int pausedSeconds;

    public PauseDetector(Call call) {
        this.call = call;
    }

    public boolean hasPaused() {
        return pausedSeconds >= PAUSED_SECONDS;
    }

    /** Updates for how long the client has paused. Call this once a second. */
    public void secondPassed() {
        if (noteProgress()) {
            return;
        }
        if (unreadBytes >= SLOW_BYTES_PER_SECOND) {
            unreadBytes -= SLOW_BYTES_PER_SECOND;
        } else {
            pausedSeconds = Math.min(pausedSeconds + 1, PAUSED_SECONDS);
        }
    }

    /**
     * Records what the client has taken since the previous call of this method. Returns whether the
     * client has kept up, and then resets {@link #pausedSeconds}.
     */
    boolean noteProgress() {
        long taken = call.sendProgressBytes();
        // The counter can also fall, because it includes the bytes of other calls only while this
        // call waits for its turn on the connection.
        long bytes = Math.abs(taken - takenBefore);
        // The first burst counts half: it only fills the window, which reopens when half of it has
        // been read.
        grantReadingTime(takenBefore <= 0 ? bytes / 2 : bytes);
        takenBefore = taken;
        // A call that is ready for more waits for the server, not for its client.
        boolean keepsUp = call.isReady() || bytes >= PROGRESS_BYTES_MIN;
        if (keepsUp) {
            pausedSeconds = 0;
        }
        return keepsUp;
    }

    /** Gives the client the time in which a slow reader would consume these bytes. */
    private void grantReadingTime(long bytes) {
        unreadBytes = Math.min(unreadBytes + bytes, UNREAD_BYTES_MAX);
    }
}
