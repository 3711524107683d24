package dev.plinth.server.observability;

import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The severity of a line, lowest first, with the names for the flag {@code --log-level}. The server
 * writes no lines of the levels {@code DPANIC} and {@code PANIC}. They only exist because etcd
 * accepts them for the flag.
 */
public enum LogLevel {
    DEBUG,
    INFO,
    WARN,
    ERROR,
    DPANIC,
    PANIC,
    FATAL;

    public String text() {
        return name().toLowerCase(Locale.ROOT);
    }

    /** The level with this name; null if there is none. */
    public static @Nullable LogLevel of(String text) {
        for (LogLevel level : values()) {
            if (level.text().equals(text) || level.name().equals(text)) {
                return level;
            }
        }
        return null;
    }

    static LogLevel of(System.Logger.Level level) {
        return switch (level) {
            case ALL, TRACE, DEBUG -> DEBUG;
            case INFO -> INFO;
            case WARNING -> WARN;
            case ERROR, OFF -> ERROR;
        };
    }
}
