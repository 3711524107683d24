package dev.plinth.server.boot.process;

import dev.plinth.walio.io.BlockedOutput;
import dev.plinth.walio.io.EndBySignal;

/** The signals that end a member, with their names in etcd's log. */
enum ShutdownSignal {
    HUP(1, "hangup"),
    INT(2, "interrupt"),
    TERM(15, "terminated"),
    /** No signal. The process ends with its own exit code. */
    NONE(0, "none");

    /** After a signal, Java's exit code is this plus the signal's number. */
    private static final int SIGNAL_EXIT_CODE_BASE = 128;

    private final int number;
    private final String logName;

    ShutdownSignal(int number, String logName) {
        this.number = number;
        this.logName = logName;
    }

    /**
     * Finds the signal that is ending the process. Call this in a shutdown hook. Java does not tell
     * hooks the signal. But its thread for the signal has a name such as "SIGTERM handler", and
     * exists until all hooks have run.
     */
    static ShutdownSignal received() {
        for (Thread thread : Thread.getAllStackTraces().keySet()) {
            for (ShutdownSignal signal : values()) {
                if (thread.getName().equals("SIG" + signal.name() + " handler")) {
                    return signal;
                }
            }
        }
        return NONE;
    }

    String logName() {
        return logName;
    }

    /**
     * Makes the process end by this signal after all hooks have run. If nobody reads its standard
     * output or error any more, it ends at once, because the JVM would wait forever for the blocked
     * output.
     */
    void endProcess() {
        if (this != NONE) {
            // If this fails, the process ends all the same, with Java's exit code.
            boolean _ = EndBySignal.atExit(number);
            if (BlockedOutput.exists()) {
                BlockedOutput.raise(number);
                // Only the first process of a container gets here, because no signal ends it.
                BlockedOutput.exit(SIGNAL_EXIT_CODE_BASE + number);
            }
        }
    }
}
