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
    private static final int SIGNALLED = 128;

    private final int number;
    private final String words;

    ShutdownSignal(int number, String words) {
        this.number = number;
        this.words = words;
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

    String words() {
        return words;
    }

    /**
     * Makes the process end by this signal after all hooks have run, or at once if nobody reads its
     * standard output or error any more, because the JVM would wait for that forever.
     */
    void endProcess() {
        if (this != NONE) {
            // If this fails, the process ends all the same, with Java's exit code.
            boolean _ = EndBySignal.atExit(number);
            if (BlockedOutput.exists()) {
                BlockedOutput.raise(number);
                // Only the first process of a container gets here, because no signal ends it.
                BlockedOutput.exit(SIGNALLED + number);
            }
        }
    }
}
