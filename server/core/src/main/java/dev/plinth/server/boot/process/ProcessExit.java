package dev.plinth.server.boot.process;

import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.BlockedOutput;

/**
 * The ways in which a server's process ends. Each first writes the last lines of the log, and none
 * waits long for an output that is blocked.
 */
public final class ProcessExit {
    private ProcessExit() {}

    /**
     * Writes the rest of the log. Call this last before {@link System#exit}. If standard output or
     * error is blocked, this method ends the process itself, because the JVM would wait for that
     * output.
     */
    public static void beforeExit(Log log, int code) {
        log.drain();
        exitIfBlocked(code);
    }

    /**
     * Runs {@code lastStep}, writes the rest of the log, and ends the process without its shutdown
     * hooks.
     */
    static void halt(Log log, int code, Runnable lastStep) {
        try {
            lastStep.run();
            log.drain();
            exitIfBlocked(code);
        } finally {
            Runtime.getRuntime().halt(code);
        }
    }

    private static void exitIfBlocked(int code) {
        if (BlockedOutput.exists()) {
            BlockedOutput.exit(code);
        }
    }

    /**
     * Writes the rest of the log, and makes the process end by the signal. Call this last in a
     * shutdown hook.
     */
    static void bySignal(Log log, ShutdownSignal signal) {
        log.drain();
        signal.endProcess();
    }
}
