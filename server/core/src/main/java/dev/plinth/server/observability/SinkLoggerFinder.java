package dev.plinth.server.observability;

import java.time.InstantSource;
import java.time.ZoneId;
import java.util.List;
import java.util.ResourceBundle;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogManager;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.jspecify.annotations.Nullable;

/**
 * Provides our loggers to the JDK, so that all output ends up in one log. The lower modules, such
 * as the page store, log through {@link System.Logger}. Netty and gRPC log through {@code
 * java.util.logging}.
 *
 * <p>The JDK creates this object itself, once per process, so the sink must be a static constant.
 * It is the only global object of the server.
 */
public final class SinkLoggerFinder extends System.LoggerFinder {
    private static final LogSink PROCESS_SINK =
            new LogSink(
                    InstantSource.system(),
                    ZoneId.systemDefault(),
                    new LogSink.Settings(
                            LogLevel.INFO, LogSink.Format.JSON, List.of(LogSink.standardError())));

    /** Called by the JDK's service loader. */
    public SinkLoggerFinder() {}

    /** The log sink of this process. */
    public static LogSink processSink() {
        return PROCESS_SINK;
    }

    @Override
    public System.Logger getLogger(String name, Module module) {
        Log log = new Log(PROCESS_SINK, name);
        boolean isJdk = module.isNamed() && module.getName().matches("(java|jdk)\\..*");
        return isJdk ? new WithoutDebug(log) : log;
    }

    /**
     * A logger for the JDK's own modules that drops debug lines. At that level, the JDK logs the
     * headers of HTTP requests, with tokens and passwords.
     */
    private record WithoutDebug(Log log) implements System.Logger {
        @Override
        public String getName() {
            return log.getName();
        }

        @Override
        public boolean isLoggable(System.Logger.Level level) {
            return level.compareTo(System.Logger.Level.INFO) >= 0 && log.isLoggable(level);
        }

        @Override
        public void log(
                System.Logger.Level level,
                @Nullable ResourceBundle bundle,
                @Nullable String message,
                @Nullable Throwable thrown) {
            if (isLoggable(level)) {
                log.log(level, bundle, message, thrown);
            }
        }

        @Override
        public void log(
                System.Logger.Level level,
                @Nullable ResourceBundle bundle,
                @Nullable String format,
                @Nullable Object @Nullable ... params) {
            if (isLoggable(level)) {
                log.log(level, bundle, format, params);
            }
        }
    }

    /**
     * Also sends the output of {@code java.util.logging} to the process's sink.
     *
     * @param isDebug whether to include the libraries' informational lines; otherwise only warnings
     */
    public static void adoptJavaUtilLogging(boolean isDebug) {
        LogManager.getLogManager().reset();
        Logger root = Logger.getLogger("");
        root.setLevel(isDebug ? Level.INFO : Level.WARNING);
        root.addHandler(new SinkHandler());
    }

    private static final class SinkHandler extends Handler {
        @Override
        public void publish(@Nullable LogRecord record) {
            if (record == null) {
                return;
            }
            String message = record.getMessage() == null ? "" : record.getMessage();
            Object[] parameters = record.getParameters();
            if (parameters != null && parameters.length > 0 && message.contains("{0")) {
                message = java.text.MessageFormat.format(message, parameters);
            }
            PROCESS_SINK.write(
                    level(record.getLevel()),
                    /* logger= */ null,
                    message,
                    new Object[0],
                    record.getThrown());
        }

        private static LogLevel level(Level level) {
            if (level.intValue() >= Level.SEVERE.intValue()) {
                return LogLevel.ERROR;
            }
            if (level.intValue() >= Level.WARNING.intValue()) {
                return LogLevel.WARN;
            }
            return level.intValue() >= Level.INFO.intValue() ? LogLevel.INFO : LogLevel.DEBUG;
        }

        @Override
        public void flush() {}

        @Override
        public void close() {}
    }
}
