package dev.plinth.server.testing;

import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.List;

/** A log that discards everything. Use {@link CapturedLog} to check the output. */
public final class QuietLog {
    private QuietLog() {}

    /** Creates a new log. */
    public static Log create() {
        return new Log(
                new LogSink(
                        InstantSource.fixed(Instant.EPOCH),
                        ZoneOffset.UTC,
                        new LogSink.Settings(LogLevel.FATAL, LogSink.Format.JSON, List.of())),
                "");
    }
}
