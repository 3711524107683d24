package dev.plinth.server.boot.process;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.server.config.LogRotation;
import dev.plinth.server.config.PathEncoding;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.files.WriteAccess;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.server.observability.RotatingFile;
import dev.plinth.server.observability.SinkLoggerFinder;
import dev.plinth.server.observability.SystemdJournalStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadFactory;
import org.jspecify.annotations.Nullable;

/** Directs the process log to where the flags say. */
public final class LogSetup {
    private LogSetup() {}

    private static List<String> outputs(ServerConfig.LogConfig config) {
        if (config.outputs().contains("/dev/null")) {
            // As in etcd, /dev/null among the outputs silences all of them.
            return List.of();
        }
        return config.outputs().isEmpty() ? List.of("default") : config.outputs();
    }

    /** Returns the file that an output names, either as a path or as a {@code file:} URL. */
    private static Path path(String output, ServerConfig.LogConfig config) {
        String path = output.replaceFirst("^file:(//(localhost)?)?(?=/)", "");
        return Path.of(config.isUrl(output) ? PathEncoding.decode(path) : path);
    }

    private static OutputStream openFile(Path path, @Nullable LogRotation rotation)
            throws IOException {
        // Rotation renames the file, which is not possible for a device or a pipe.
        return rotation == null || (Files.exists(path) && !Files.isRegularFile(path))
                ? new FileOutputStream(path.toFile(), /* append= */ true)
                : new RotatingFile(
                        path,
                        rotation,
                        InstantSource.system(),
                        ZoneId.systemDefault(),
                        task -> Thread.ofVirtual().name("log-rotation").start(task));
    }

    /**
     * Opens the targets and configures the sink.
     *
     * @throws IOException if a log file cannot be opened; the sink is then unchanged
     */
    public static void configure(LogSink sink, ServerConfig.LogConfig config) throws IOException {
        List<OutputStream> targets = new ArrayList<>();
        for (String output : outputs(config)) {
            targets.add(
                    switch (output) {
                        case "default", "stderr" -> LogSink.standardError();
                        // systemd sets this variable if the journal collects standard error.
                        case "systemd/journal" ->
                                System.getenv("JOURNAL_STREAM") == null
                                        ? LogSink.standardError()
                                        : new SystemdJournalStream(LogSink.standardError());
                        case "stdout" -> new FileOutputStream(FileDescriptor.out);
                        default -> openFile(path(output, config), config.rotation());
                    });
        }
        LogLevel level = LogLevel.of(config.level());
        sink.configure(
                new LogSink.Settings(
                        level == null ? LogLevel.INFO : level,
                        config.format().equals("console")
                                ? LogSink.Format.CONSOLE
                                : LogSink.Format.JSON,
                        List.copyOf(targets)));
        SinkLoggerFinder.adoptJavaUtilLogging(level == LogLevel.DEBUG);
    }

    /**
     * Checks that the log's files could be written, and sends only warnings and errors to standard
     * error.
     */
    public static void configureForCheck(LogSink sink, ServerConfig.LogConfig config)
            throws IOException {
        for (String output : outputs(config)) {
            boolean isFile =
                    !List.of("default", "stderr", "stdout", "systemd/journal").contains(output);
            String obstacle = isFile ? WriteAccess.obstacleForFile(path(output, config)) : null;
            if (obstacle != null) {
                throw new IOException("--log-outputs: cannot open " + output + ": " + obstacle);
            }
        }
        configure(
                sink,
                new ServerConfig.LogConfig(
                        "warn", "console", List.of("stderr"), /* rotation= */ null));
    }

    /**
     * Moves the writing to background threads, so that no other thread waits for the sink's present
     * targets. The same goes for standard error, where Java and libraries print. {@link
     * ProcessExit} writes the lines that are still queued at the end.
     */
    public static void writeInBackground(LogSink sink) {
        ThreadFactory threads = Thread.ofPlatform().daemon().name("log-output").factory();
        sink.writeInBackground(threads);
        System.setErr(
                new PrintStream(
                        sink.wrapInQueue(LogSink.standardError(), threads),
                        /* autoFlush= */ false,
                        UTF_8));
    }
}
