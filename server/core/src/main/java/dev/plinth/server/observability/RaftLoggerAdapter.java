package dev.plinth.server.observability;

import dev.plinth.raft.RaftLogger;

/** Writes raft's log lines to the server log, under the same logger name as in etcd. */
public record RaftLoggerAdapter(Log log) implements RaftLogger {
    /**
     * Part of a line that raft writes when storage confirms the same entry twice. With asynchronous
     * storage, this happens with every second write, so it is logged only at the debug level.
     */
    private static final String CONFIRMED_TWICE = "missing from unstable log; ignoring";

    @Override
    public boolean isEnabled(Level level) {
        return log.isLoggable(
                switch (level) {
                    case DEBUG -> System.Logger.Level.DEBUG;
                    case INFO -> System.Logger.Level.INFO;
                    case WARN -> System.Logger.Level.WARNING;
                    case ERROR, FATAL -> System.Logger.Level.ERROR;
                });
    }

    @Override
    public void log(Level level, String line) {
        switch (level) {
            case DEBUG -> log.debug(line);
            case INFO -> {
                if (line.endsWith(CONFIRMED_TWICE)) {
                    log.debug(line);
                } else {
                    log.info(line);
                }
            }
            case WARN -> log.warn(line);
            case ERROR -> log.error(line);
            case FATAL -> log.fatal(line);
        }
    }
}
