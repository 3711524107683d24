package dev.plinth.walio;

import dev.plinth.walio.WritePathProbe.Timings;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Chooses the {@link WritePath} that a log uses, and holds it with the measurements behind the
 * choice. A write path is not a file path, but a way to write durably, such as with direct I/O or
 * through the page cache.
 *
 * @param path the chosen path
 * @param figures the measurements, fastest first; empty if the path was configured, if syncs are
 *     off, or if there was no space to measure
 */
public record WritePathChoice(WritePath path, List<Figure> figures) {
    /**
     * How fast a path durably overwrites one block.
     *
     * @param path the measured path
     * @param medianNanos median duration of a write
     */
    public record Figure(WritePath path, long medianNanos) {
        @Override
        public String toString() {
            return String.format(Locale.ROOT, "%s %.1fus", path.label(), medianNanos / 1000.0);
        }
    }

    /** How long the measurements for a new log may take. */
    static final long CREATE_LIMIT_NANOS = 2_000_000_000;

    /**
     * How long the measurements may take for an existing log, whose clients are waiting for the
     * restart.
     */
    static final long OPEN_LIMIT_NANOS = 300_000_000;

    /** Another path must take less than this fraction of the preferred one's time to replace it. */
    private static final double TIME_RATIO_MAX = 0.95;

    /**
     * Like {@link #TIME_RATIO_MAX}, for a buffered path that would replace a direct one. It is
     * stricter because the measurement does not show what the page cache costs for long batches,
     * and because the results vary by a tenth from start to start.
     */
    private static final double BUFFERED_TIME_RATIO_MAX = 0.8;

    public WritePathChoice {
        figures = List.copyOf(figures);
    }

    /**
     * Takes the configured path, or measures all paths and chooses one. Falls back to the page
     * cache where direct writes do not work.
     */
    static WritePathChoice choose(
            Disk disk, Clock clock, Path directory, WalOptions options, long limitNanos)
            throws IOException {
        WritePath wanted = options.writePath().orElse(WritePath.DIRECT_DSYNC);
        boolean isDirect = wanted.isDirect() && DirectWrites.areSupported(disk, directory);
        WritePathChoice unmeasured =
                new WritePathChoice(isDirect ? wanted : wanted.buffered(), List.of());
        if (options.writePath().isPresent() || !options.sync()) {
            return unmeasured;
        }
        List<Timings> measured =
                new WritePathProbe(disk, clock, directory, limitNanos).measure(isDirect);
        return measured.isEmpty() ? unmeasured : byTimings(measured);
    }

    /**
     * Takes the first working path, in the order of {@link WritePath}, unless a later one is
     * clearly faster. Direct writes come first because they do not evict the database from the page
     * cache, and they report device errors directly.
     */
    static WritePathChoice byTimings(List<Timings> measured) {
        Timings preferred = Collections.min(measured, Comparator.comparing(Timings::path));
        // Quartile 2 is the median.
        List<Timings> sorted =
                measured.stream()
                        .sorted(Comparator.comparingLong(each -> each.quartile(2)))
                        .toList();
        Timings chosen =
                sorted.stream()
                        .filter(each -> isClearlyFaster(each, preferred))
                        .findFirst()
                        .orElse(preferred);
        return new WritePathChoice(
                chosen.path(),
                sorted.stream().map(each -> new Figure(each.path(), each.quartile(2))).toList());
    }

    /**
     * Whether another path is clearly faster than the preferred one, in the minimum (quartile 0)
     * and in all three quartiles. The median alone would not do: on a busy machine, it is mostly
     * the wait for a core or for other writers. The fastest writes still show the cost of the path
     * itself.
     */
    private static boolean isClearlyFaster(Timings other, Timings preferred) {
        boolean givesUpDirectWrites = preferred.path().isDirect() && !other.path().isDirect();
        double ratioMax = givesUpDirectWrites ? BUFFERED_TIME_RATIO_MAX : TIME_RATIO_MAX;
        return IntStream.rangeClosed(0, 3)
                .allMatch(number -> other.quartile(number) < preferred.quartile(number) * ratioMax);
    }

    /** The measurements as one line for a log message. */
    public String measured() {
        return figures.stream().map(Figure::toString).collect(Collectors.joining(", "));
    }
}
