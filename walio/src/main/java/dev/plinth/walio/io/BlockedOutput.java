package dev.plinth.walio.io;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/**
 * Detects that nobody reads the standard output or error of this process any more, and offers ways
 * to end the process in that case. The JVM's own ways would hang: even {@link Runtime#halt} first
 * waits until the JVM's log is written. Thread-safe.
 */
public final class BlockedOutput {
    private static final int STANDARD_OUTPUT = 1;
    private static final int STANDARD_ERROR = 2;
    private static final short POLLOUT = 4;

    /** A reader that is only slow makes room within this time. */
    private static final int POLL_TIMEOUT_MILLIS = 500;

    private BlockedOutput() {}

    /** Whether a write to standard output or error would block. This waits for up to a second. */
    public static boolean exists() {
        return isBlocked(STANDARD_OUTPUT) || isBlocked(STANDARD_ERROR);
    }

    private static boolean isBlocked(int descriptor) {
        try (Arena arena = Arena.ofConfined()) {
            // A struct pollfd: the descriptor, and the event to wait for. poll gets one such
            // structure, and returns 0 if no write has become possible in time.
            MemorySegment pollfd = arena.allocate(JAVA_INT, 2);
            pollfd.set(JAVA_INT, 0, descriptor);
            pollfd.set(JAVA_SHORT, Integer.BYTES, POLLOUT);
            return (int)
                            CFunction.named("poll")
                                    .callWithMemory(
                                            pollfd, pollfd.address(), 1, POLL_TIMEOUT_MILLIS, 0)
                    == 0;
        }
    }

    /** Ends the process now, without shutdown hooks and without the JVM's last steps. */
    public static void exit(int code) {
        long _ = CFunction.named("_exit").call(code, 0, 0, 0);
    }

    /**
     * Ends the process now by sending it a signal. First call {@link EndBySignal#atExit}, which
     * restores the signal's default action.
     */
    public static void raise(int signal) {
        long _ = CFunction.named("raise").call(signal, 0, 0, 0);
    }
}
