package dev.plinth.server.observability;

import java.text.MessageFormat;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.ResourceBundle;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The server's logger. A line has a message and fields, which are passed as alternating keys and
 * values: {@code log.info("opened backend db", "path", path)}. Pass the ids of members and clusters
 * as hexadecimal text, as etcd prints them.
 *
 * <p>The lower modules log through {@link System.Logger}, which ends up here too. Their parameters
 * are also keys and values, unless the message contains the placeholder {@code {0}}. A message of
 * the form {@code purged: path={0}} reads well in any logger, and this class turns it into the
 * message {@code purged} with the field {@code path}.
 *
 * <p>Thread-safe.
 */
public final class Log implements System.Logger {
    private static final Object[] NO_FIELDS = {};
    private static final Pattern MESSAGE_WITH_FIELDS =
            Pattern.compile("(.*?): ([a-z-]+=[^,]*(?:, [a-z-]+=[^,]*)*)");
    private static final Pattern PLACEHOLDER = Pattern.compile("\\{(\\d{1,2})}");

    /**
     * The field that begins each line of a {@link #scoped} logger, and the two tests that demote
     * its lines to the level debug.
     */
    private record Scope(
            String key,
            String value,
            Predicate<LogLevel> demotesLevel,
            Predicate<String> demotesWarning) {}

    private final LogSink sink;
    private final @Nullable Scope scope;
    private final String name;
    private final @Nullable String shownName;
    private final @Nullable Object[] firstFields;

    /**
     * Creates a logger that writes to a sink.
     *
     * @param name appears in each line, unless it is empty or contains a dot, as a class name does.
     *     The exception is the package {@code dev.plinth.raft}, which appears as {@code raft}, as
     *     in etcd
     */
    public Log(LogSink sink, String name) {
        this(sink, /* scope= */ null, name, NO_FIELDS);
    }

    private Log(LogSink sink, @Nullable Scope scope, String name, @Nullable Object[] firstFields) {
        this.scope = scope;
        this.firstFields = firstFields;
        this.sink = sink;
        this.name = name;
        this.shownName = shownName(name);
    }

    /** A log that writes nowhere. */
    public static Log silent() {
        LogSink.Settings nowhere =
                new LogSink.Settings(LogLevel.FATAL, LogSink.Format.JSON, List.of());
        return new Log(new LogSink(InstantSource.system(), ZoneOffset.UTC, nowhere), "");
    }

    /** The name that appears in lines; null for none. */
    private static @Nullable String shownName(String name) {
        if (name.startsWith("dev.plinth.raft")) {
            return "raft";
        }
        return name.isEmpty() || name.indexOf('.') >= 0 ? null : name;
    }

    /** A logger with another name and the same sink. */
    public Log named(String otherName) {
        return new Log(sink, scope, otherName, NO_FIELDS);
    }

    /**
     * Returns a logger that puts these fields first in its lines. Lines that are logged through the
     * methods of {@link System.Logger} do not get them.
     */
    public Log with(@Nullable Object... keysAndValues) {
        return new Log(sink, scope, name, prependFirstFields(keysAndValues));
    }

    /**
     * Returns a logger for one of many similar parts of the process, such as a keyspace. All its
     * lines begin with the given field, and so do those of the loggers that are made from it.
     *
     * @param demotesLevel returns true for the levels whose lines should be logged as debug lines
     *     at the moment
     */
    public Log scoped(String key, String value, Predicate<LogLevel> demotesLevel) {
        return scoped(key, value, demotesLevel, _ -> false);
    }

    /**
     * Returns a scoped logger that can also suppress warnings which many parts repeat.
     *
     * @param demotesWarning is called once with the message of each warning; true makes it a debug
     *     line
     */
    public Log scoped(
            String key,
            String value,
            Predicate<LogLevel> demotesLevel,
            Predicate<String> demotesWarning) {
        return new Log(
                sink, new Scope(key, value, demotesLevel, demotesWarning), name, firstFields);
    }

    /**
     * Returns a logger for events that hundreds of keyspaces have at once. If this logger is {@link
     * #scoped}, the result logs info lines as debug lines. Otherwise it is this logger.
     */
    public Log infoAsDebugIfScoped() {
        Scope own = scope;
        return own == null
                ? this
                : scoped(
                        own.key(),
                        own.value(),
                        own.demotesLevel().or(LogLevel.INFO::equals),
                        own.demotesWarning());
    }

    /**
     * The level at which a line is really logged: debug if the scope demotes this level at the
     * moment.
     */
    private LogLevel effectiveLevel(LogLevel level) {
        return scope != null && scope.demotesLevel().test(level) ? LogLevel.DEBUG : level;
    }

    private void write(
            LogLevel level, String message, @Nullable Object[] fields, @Nullable Throwable thrown) {
        @Nullable Object[] all = fields;
        if (scope != null) {
            all = new Object[fields.length + 2];
            all[0] = scope.key();
            all[1] = scope.value();
            System.arraycopy(fields, 0, all, 2, fields.length);
        }
        LogLevel effectiveLevel = effectiveLevel(level);
        boolean isDemoted =
                effectiveLevel == LogLevel.WARN
                        && scope != null
                        && scope.demotesWarning().test(message);
        sink.write(isDemoted ? LogLevel.DEBUG : effectiveLevel, shownName, message, all, thrown);
    }

    private @Nullable Object[] prependFirstFields(@Nullable Object[] more) {
        if (firstFields.length == 0) {
            return more;
        }
        @Nullable Object[] all = Arrays.copyOf(firstFields, firstFields.length + more.length);
        System.arraycopy(more, 0, all, firstFields.length, more.length);
        return all;
    }

    public void debug(String message, @Nullable Object... keysAndValues) {
        write(LogLevel.DEBUG, message, prependFirstFields(keysAndValues), /* thrown= */ null);
    }

    public void info(String message, @Nullable Object... keysAndValues) {
        write(LogLevel.INFO, message, prependFirstFields(keysAndValues), /* thrown= */ null);
    }

    /** Logs something that an operator should look at. */
    public void warn(String message, @Nullable Object... keysAndValues) {
        write(LogLevel.WARN, message, prependFirstFields(keysAndValues), /* thrown= */ null);
    }

    public void error(String message, @Nullable Object... keysAndValues) {
        write(LogLevel.ERROR, message, prependFirstFields(keysAndValues), /* thrown= */ null);
    }

    public void error(String message, Throwable cause, @Nullable Object... keysAndValues) {
        write(LogLevel.ERROR, message, prependFirstFields(keysAndValues), cause);
    }

    /** Logs the last line before the process ends. The caller must end the process. */
    public void fatal(String message, @Nullable Object... keysAndValues) {
        write(LogLevel.FATAL, message, prependFirstFields(keysAndValues), /* thrown= */ null);
    }

    /**
     * Waits for up to two seconds until the queued lines are written. Call this before the process
     * ends.
     */
    public void drain() {
        sink.drain();
    }

    /**
     * How many lines of all loggers with this sink were dropped on the way to an output, such as a
     * file.
     */
    public long droppedLines() {
        return sink.droppedLines();
    }

    @Override
    public String getName() {
        return name;
    }

    @Override
    public boolean isLoggable(Level level) {
        // OFF and ALL are thresholds, not levels of a line.
        return level != Level.OFF
                && level != Level.ALL
                && sink.isEnabled(effectiveLevel(LogLevel.of(level)));
    }

    @Override
    public void log(
            Level level,
            @Nullable ResourceBundle bundle,
            @Nullable String message,
            @Nullable Throwable thrown) {
        if (isLoggable(level)) {
            write(LogLevel.of(level), localized(bundle, message), NO_FIELDS, thrown);
        }
    }

    @Override
    public void log(
            Level level,
            @Nullable ResourceBundle bundle,
            @Nullable String format,
            @Nullable Object @Nullable ... params) {
        if (!isLoggable(level)) {
            return;
        }
        String text = localized(bundle, format);
        if (params == null || params.length == 0) {
            write(LogLevel.of(level), text, NO_FIELDS, /* thrown= */ null);
        } else if (text.contains("{0")) {
            if (tryWriteWithFields(LogLevel.of(level), text, params)) {
                return;
            }
            String message = MessageFormat.format(text, params);
            write(LogLevel.of(level), message, NO_FIELDS, /* thrown= */ null);
        } else {
            write(LogLevel.of(level), text, params, /* thrown= */ null);
        }
    }

    /**
     * Writes {@code message: key={0}, key={1}} as a message with fields. Returns false, and writes
     * nothing, if the format has another form.
     */
    private boolean tryWriteWithFields(LogLevel level, String format, @Nullable Object[] params) {
        Matcher whole = MESSAGE_WITH_FIELDS.matcher(format);
        if (!whole.matches()) {
            return false;
        }
        List<@Nullable Object> fields = new ArrayList<>();
        for (String field : whole.group(2).split(", ", -1)) {
            String[] parts = field.split("=", 2);
            Matcher placeholder = PLACEHOLDER.matcher(parts[1]);
            // A value that is not just one placeholder gets an index beyond the parameters, and so
            // is formatted as text.
            int index =
                    placeholder.matches() ? Integer.parseInt(placeholder.group(1)) : params.length;
            fields.add(parts[0]);
            fields.add(
                    index < params.length ? params[index] : MessageFormat.format(parts[1], params));
        }
        String message = MessageFormat.format(whole.group(1), params);
        write(level, message, fields.toArray(), /* thrown= */ null);
        return true;
    }

    /** Looks up a message in a bundle, as {@link System.Logger} requires. */
    private static String localized(@Nullable ResourceBundle bundle, @Nullable String text) {
        if (text == null) {
            return "";
        }
        return bundle != null && bundle.containsKey(text) ? bundle.getString(text) : text;
    }
}
