package dev.plinth.server.observability;

import dev.plinth.text.JsonStrings;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * The output side of the server's log. It formats the lines of all {@link Log}s, and writes each
 * line to every target, such as a file or standard error, with a single call.
 *
 * <pre>
 *  {"level":"info","ts":"2026-01-02T15:04:05.000000Z","logger":"raft","caller":"core/File.java:12",
 *  "msg":"…","key":value,…,"stacktrace":"…"}
 * </pre>
 *
 * <p>The format is etcd's. Thread-safe. The thread that logs also writes, unless {@link
 * #writeInBackground} was called. If writing to a target fails, the line is missing there.
 */
public final class LogSink {
    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSSSSSXX");
    private static final DateTimeFormatter TIME_OF_TOOLS =
            DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ssXXX");
    private static final Set<String> RESERVED_KEYS =
            Set.of("level", "ts", "logger", "caller", "msg", "stacktrace");
    private static final StackWalker WALKER = StackWalker.getInstance();

    /** The time limit for each of the two waits in {@link #drain}. */
    private static final long DRAIN_NANOS = TimeUnit.SECONDS.toNanos(1);

    /**
     * How much of its newest lines each queue keeps if the first wait in {@link #drain} times out.
     */
    private static final int LAST_LINES_BYTES = 16 << 10;

    /** The format of lines. */
    public enum Format {
        /** One JSON object per line. */
        JSON,
        /** Tab-separated text, with the fields as JSON at the end. */
        CONSOLE,
        /** Like {@link #CONSOLE} with whole seconds, as etcdutl writes it. */
        TOOL
    }

    /**
     * The log settings from the flags.
     *
     * @param level lowest severity to log
     * @param format format of a line
     * @param targets where to write each line
     */
    public record Settings(LogLevel level, Format format, List<OutputStream> targets) {}

    private final InstantSource clock;
    private final ZoneId zone;
    private final ReentrantLock lock = new ReentrantLock();
    private final LineSampler sampler = new LineSampler();
    private final List<LogQueue> queues = new CopyOnWriteArrayList<>();
    private final Counter dropped = new Counter();
    private volatile Settings settings;

    /**
     * @param clock provides the time of each line
     * @param zone the time zone of the timestamps
     * @param settings the initial settings
     */
    public LogSink(InstantSource clock, ZoneId zone, Settings settings) {
        this.clock = clock;
        this.zone = zone;
        this.settings = settings;
    }

    /** Unbuffered standard error. */
    public static OutputStream standardError() {
        return new FileOutputStream(FileDescriptor.err);
    }

    /**
     * Changes the settings. Waits for a line that is being written, so that the caller may close
     * the old targets afterwards.
     */
    public void configure(Settings newSettings) {
        lock.lock();
        try {
            settings = newSettings;
        } finally {
            lock.unlock();
        }
    }

    /** Changes only the lowest severity to log. */
    public void setLevel(LogLevel level) {
        configure(new Settings(level, settings.format(), settings.targets()));
    }

    /**
     * Gives each of the current targets a queue and a thread, so that nobody who logs waits for a
     * target. The process must call {@link #drain} before it ends.
     *
     * @param threads must make daemon threads
     */
    public void writeInBackground(ThreadFactory threads) {
        List<OutputStream> queued =
                settings.targets().stream().map(target -> wrapInQueue(target, threads)).toList();
        configure(new Settings(settings.level(), settings.format(), queued));
    }

    /**
     * Returns a stream that writes to the target in the background, through a queue that {@link
     * #drain} waits for. It may also be used for other text than the log's lines.
     */
    public OutputStream wrapInQueue(OutputStream target, ThreadFactory threads) {
        LogQueue queue = new LogQueue(target, this::formatDropNotice, dropped, threads);
        queues.add(queue);
        return queue;
    }

    /**
     * Waits until the queued lines are written, but for at most two seconds. A target that is too
     * slow for that gets only the last lines.
     */
    public void drain() {
        boolean isInterrupted = Thread.interrupted();
        try {
            if (!awaitWritten()) {
                queues.forEach(queue -> queue.keepNewest(LAST_LINES_BYTES));
                boolean _ = awaitWritten();
            }
        } catch (InterruptedException _) {
            isInterrupted = true;
        }
        if (isInterrupted) {
            Thread.currentThread().interrupt();
        }
    }

    private boolean awaitWritten() throws InterruptedException {
        long left = DRAIN_NANOS;
        for (LogQueue queue : queues) {
            left = queue.awaitWritten(left);
        }
        return left > 0;
    }

    /** The lines that the queues have dropped, counted once for each target. */
    long droppedLines() {
        return dropped.value();
    }

    /** Formats the line that a queue writes in place of the lines that it has dropped. */
    private byte[] formatDropNotice(long lines) {
        return format(
                isEnabled(LogLevel.WARN) ? LogLevel.WARN : LogLevel.ERROR,
                clock.instant(),
                /* logger= */ null,
                caller(),
                "the log has dropped lines, because its output was blocked, slow or full",
                new Object[] {"lines", lines},
                /* thrown= */ null);
    }

    boolean isEnabled(LogLevel level) {
        return level.compareTo(settings.level()) >= 0;
    }

    void write(
            LogLevel level,
            @Nullable String logger,
            String message,
            @Nullable Object[] keysAndValues,
            @Nullable Throwable thrown) {
        if (!isEnabled(level)) {
            return;
        }
        Instant now = clock.instant();
        String caller = caller();
        lock.lock();
        try {
            if (!sampler.admits(level, message, now.getEpochSecond())) {
                return;
            }
            byte[] bytes = format(level, now, logger, caller, message, keysAndValues, thrown);
            for (OutputStream target : settings.targets()) {
                writeTo(target, bytes);
            }
        } finally {
            lock.unlock();
        }
    }

    private byte[] format(
            LogLevel level,
            Instant now,
            @Nullable String logger,
            String caller,
            String message,
            @Nullable Object[] keysAndValues,
            @Nullable Throwable thrown) {
        Format format = settings.format();
        String time = (format == Format.TOOL ? TIME_OF_TOOLS : TIME).format(now.atZone(zone));
        StringBuilder line = new StringBuilder(256);
        if (format == Format.JSON) {
            appendJson(line, level, time, logger, caller, message, keysAndValues, thrown);
        } else {
            appendConsole(line, level, time, logger, caller, message, keysAndValues, thrown);
        }
        return line.append('\n').toString().getBytes(StandardCharsets.UTF_8);
    }

    private static void writeTo(OutputStream target, byte[] bytes) {
        try {
            target.write(bytes);
            target.flush();
        } catch (IOException _) {
            // A closed or full log target must not stop the member, and there is no other log.
        }
    }

    private static void appendJson(
            StringBuilder line,
            LogLevel level,
            String time,
            @Nullable String logger,
            String caller,
            String message,
            @Nullable Object[] keysAndValues,
            @Nullable Throwable thrown) {
        line.append("{\"level\":\"").append(level.text());
        line.append("\",\"ts\":\"").append(time).append('"');
        if (logger != null) {
            line.append(",\"logger\":");
            JsonStrings.append(line, logger);
        }
        line.append(",\"caller\":\"").append(caller).append("\",\"msg\":");
        JsonText.appendText(line, message);
        appendFields(line, /* firstSeparator= */ ",", /* isSpaced= */ false, keysAndValues, thrown);
        if (thrown != null && level.compareTo(LogLevel.ERROR) >= 0) {
            line.append(",\"stacktrace\":");
            JsonStrings.append(line, stackTrace(thrown));
        }
        line.append('}');
    }

    private static void appendConsole(
            StringBuilder line,
            LogLevel level,
            String time,
            @Nullable String logger,
            String caller,
            String message,
            @Nullable Object[] keysAndValues,
            @Nullable Throwable thrown) {
        line.append(time).append('\t').append(level.text()).append('\t');
        if (logger != null) {
            line.append(logger).append('\t');
        }
        line.append(caller).append('\t').append(SafeText.cut(message, JsonText.TEXT_CHARS_MAX));
        if (keysAndValues.length > 0 || thrown != null) {
            line.append("\t{");
            appendFields(
                    line, /* firstSeparator= */ "", /* isSpaced= */ true, keysAndValues, thrown);
            line.append('}');
        }
        if (thrown != null && level.compareTo(LogLevel.ERROR) >= 0) {
            line.append('\n').append(stackTrace(thrown));
        }
    }

    /**
     * Appends the fields as JSON members, and the field {@code error} if there is an exception.
     *
     * @param isSpaced whether blanks follow colons and commas, as in the console format of zap,
     *     etcd's logger
     */
    private static void appendFields(
            StringBuilder line,
            String firstSeparator,
            boolean isSpaced,
            @Nullable Object[] keysAndValues,
            @Nullable Throwable thrown) {
        String separator = firstSeparator;
        Set<String> keys = new HashSet<>(RESERVED_KEYS);
        if (thrown != null) {
            keys.add("error");
        }
        for (int i = 0; i + 1 < keysAndValues.length; i += 2) {
            line.append(separator);
            separator = isSpaced ? ", " : ",";
            JsonStrings.append(line, uniqueKey(String.valueOf(keysAndValues[i]), keys));
            line.append(isSpaced ? ": " : ":");
            JsonText.appendValue(line, keysAndValues[i + 1], isSpaced);
        }
        if (thrown != null) {
            line.append(separator).append(isSpaced ? "\"error\": " : "\"error\":");
            JsonText.appendText(line, JsonText.describe(thrown));
        }
    }

    /**
     * Returns the key, with a number appended if the line has that key already, and adds the result
     * to {@code used}. With a duplicate key, parsers drop one value or refuse the line.
     */
    private static String uniqueKey(String key, Set<String> used) {
        String result = key;
        for (int number = 2; !used.add(result); number++) {
            result = key + "-" + number;
        }
        return result;
    }

    private static String stackTrace(Throwable thrown) {
        StringWriter text = new StringWriter();
        thrown.printStackTrace(new PrintWriter(text));
        return SafeText.cut(text.toString().stripTrailing(), JsonText.LINE_CHARS_MAX);
    }

    /**
     * The place of the first stack frame that does not belong to a logger, as {@code
     * package/File:line}.
     */
    private static String caller() {
        return WALKER.walk(frames ->
                frames.filter(frame -> !isLoggerClass(frame.getClassName()))
                        .findFirst()
                        .map(LogSink::sourceLocation)
                        .orElse("unknown"));
    }

    private static boolean isLoggerClass(String className) {
        return className.equals(LogSink.class.getName())
                || className.equals(Log.class.getName())
                || className.startsWith(SinkLoggerFinder.class.getName())
                || className.startsWith("java.util.logging.")
                || className.startsWith("java.lang.System$Logger")
                || className.startsWith("jdk.internal.logger.")
                || className.startsWith("sun.util.logging.")
                || className.startsWith("io.netty.util.internal.logging.");
    }

    private static String sourceLocation(StackWalker.StackFrame frame) {
        String className = frame.getClassName();
        int end = className.lastIndexOf('.');
        String packageName = end < 0 ? "" : className.substring(0, end);
        String directory = packageName.substring(packageName.lastIndexOf('.') + 1);
        return directory + "/" + frame.getFileName() + ":" + frame.getLineNumber();
    }
}
