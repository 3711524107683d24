package dev.plinth.raft;

/** Receives a raft node's diagnostic log lines, on the node's thread. */
public interface RaftLogger {
    /** Severity, lowest first. */
    enum Level {
        DEBUG,
        INFO,
        WARN,
        ERROR,
        /** Followed by a {@link RaftFatalError}. */
        FATAL
    }

    /** Ignores everything. */
    RaftLogger NONE =
            new RaftLogger() {
                @Override
                public boolean isEnabled(Level level) {
                    return false;
                }

                @Override
                public void log(Level level, String line) {}
            };

    /** Whether to log lines of this level. If not, the text is never formatted. */
    boolean isEnabled(Level level);

    void log(Level level, String line);
}
