package dev.plinth.nativebench.report;

import static dev.plinth.report.HtmlPage.escape;

import dev.plinth.nativebench.measure.BenchResult;
import dev.plinth.nativebench.measure.Cell;
import dev.plinth.nativebench.measure.DiskLoad;
import dev.plinth.nativebench.measure.Interference;
import dev.plinth.nativebench.measure.WritePath;
import dev.plinth.report.Axis;
import dev.plinth.report.HtmlPage;
import dev.plinth.walio.check.Finding;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;

/**
 * Writes the result of {@code plinth disk bench} as a self-contained HTML file without scripts. It
 * follows the reader's light or dark theme. The order follows the reader's questions: Is the disk
 * good? How do the write methods compare? How much do single writes vary, and when? Then come all
 * figures, the underlying storage, and how to read the report.
 *
 * <p>A {@link Cell} has the figures of one write method ({@link WritePath}) under one load.
 */
public final class HtmlReport {
    private final BenchResult result;
    private final Verdict verdict;

    /** The load that determines the verdict. */
    private final DiskLoad baseLoad;

    private final StringBuilder page = new StringBuilder(1 << 16);

    private HtmlReport(BenchResult result, Verdict verdict) {
        this.result = result;
        this.verdict = verdict;
        this.baseLoad = result.baseLoad();
    }

    /** Returns the whole file. */
    public static String of(BenchResult result, Verdict verdict) {
        HtmlReport report = new HtmlReport(result, verdict);
        report.appendHead();
        report.appendVerdict();
        report.appendMethodComparison();
        report.appendHistograms();
        report.appendTimeCharts();
        report.appendAllFigures();
        report.appendStorage();
        report.appendHowToRead();
        return HtmlPage.of(
                "Disk bench: " + result.storage().facts().path(),
                styleSheet(),
                report.page.toString());
    }

    private void appendHead() {
        page.append("<h1>Durable writes in ")
                .append(escape(result.storage().facts().path().toString()))
                .append("</h1>\n<p class=\"quiet\">")
                .append(
                        Instant.ofEpochMilli(result.startedWallMillis())
                                .truncatedTo(ChronoUnit.SECONDS))
                .append(" · ")
                .append(result.options().seconds())
                .append(" s · ")
                .append(escape(result.machine()))
                .append("</p>\n");
    }

    private static String styleSheet() {
        try (InputStream in = HtmlReport.class.getResourceAsStream("report.css")) {
            return new String(
                    Objects.requireNonNull(in, "report.css").readAllBytes(),
                    StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void appendVerdict() {
        page.append("<section class=\"sheet verdict ")
                .append(colour(verdict.grade()))
                .append("\"><strong>")
                .append(displayName(verdict.grade()))
                .append("</strong><p>")
                .append(escape(verdict.reason()))
                .append("</p>");
        verdict.gradedCell().ifPresent(this::appendKeyFigures);
        if (!verdict.advice().isEmpty()) {
            page.append("<ul>");
            verdict.advice().forEach(a -> page.append("<li>").append(escape(a)).append("</li>"));
            page.append("</ul>");
        }
        page.append("<details><summary>The grades</summary><div class=\"scroll\"><table><tr>")
                .append("<th>grade</th><th>p50</th><th>p99</th><th>p99 with a second writer</th>")
                .append("<th class=\"wide\">use</th></tr>");
        for (Grade grade : Grade.values()) {
            appendGradeRow(grade);
        }
        page.append("</table></div></details></section>\n");
    }

    private void appendKeyFigures(Cell cell) {
        page.append("<div class=\"tiles\">");
        appendTile(Units.time(cell.percentileNanos(50)), "median of " + cell.load().title());
        appendTile(Units.time(cell.percentileNanos(99)), "99th percentile");
        withSecondWriter(cell)
                .ifPresent(disturbed ->
                        appendTile(
                                Units.time(disturbed.percentileNanos(99)),
                                "99th, with a second writer"));
        appendTile(Units.rate(cell.writesPerSecond()), "durable writes");
        page.append("</div>");
    }

    private void appendTile(String figure, String what) {
        page.append(HtmlPage.tile(figure, what));
    }

    private void appendGradeRow(Grade grade) {
        page.append("<tr")
                .append(grade == verdict.grade() ? " class=\"here\"" : "")
                .append("><td>")
                .append(displayName(grade))
                .append("</td>");
        if (!grade.hasLatencyLimits() || grade == Grade.UNUSABLE) {
            page.append("<td>–</td><td>–</td><td>–</td>");
        } else {
            appendBound(grade.medianMicrosMax());
            appendBound(grade.p99MicrosMax());
            appendBound(grade.p99BesideWriterMicrosMax());
        }
        page.append("<td class=\"wide\">")
                .append(escape(grade.recommendation()))
                .append("</td></tr>");
    }

    private void appendBound(long micros) {
        page.append("<td>&lt; ").append(Units.roundTime(micros * 1e3)).append("</td>");
    }

    private static String displayName(Grade grade) {
        String name = grade.name();
        return name.charAt(0) + name.substring(1).toLowerCase(Locale.ROOT);
    }

    private static String colour(Grade grade) {
        return switch (grade) {
            case EXCELLENT, GOOD -> "good";
            case ACCEPTABLE -> "middling";
            case SLOW, UNUSABLE, SUSPICIOUS, UNSAFE -> "bad";
        };
    }

    /**
     * The figures of the same method and load while a second writer disturbed the disk, if that was
     * measured.
     */
    private Optional<Cell> withSecondWriter(Cell cell) {
        DiskLoad load = cell.load();
        return result.cell(
                cell.writePath(),
                new DiskLoad(load.sizeBytes(), load.depth(), Interference.DATABASE));
    }

    private List<Cell> measuredCells(DiskLoad load) {
        return result.cells(load).stream().filter(cell -> cell.count() > 0).toList();
    }

    private void appendMethodComparison() {
        DiskLoad secondWriterLoad =
                new DiskLoad(baseLoad.sizeBytes(), baseLoad.depth(), Interference.DATABASE);
        boolean showsBothLoads =
                baseLoad.interference() == Interference.NONE
                        && !measuredCells(secondWriterLoad).isEmpty();
        List<Cell> shown = new ArrayList<>(measuredCells(baseLoad));
        if (showsBothLoads) {
            shown.addAll(measuredCells(secondWriterLoad));
        }
        Axis scale = PercentileChart.scale(shown);
        page.append("<h2>Write methods, ")
                .append(escape(baseLoad.title()))
                .append(
                        "</h2><p class=\"quiet\">The dot is the median. The bar ends at the 99th percentile, the line at"
                                + " the 99.9th. On the right: median · 99th.</p><div"
                                + " class=\"sheet\">")
                .append(
                        PercentileChart.draw(
                                "Write methods, " + baseLoad.title(),
                                measuredCells(baseLoad),
                                scale))
                .append("</div>");
        if (showsBothLoads) {
            page.append("<h3>The same with a second writer</h3><p class=\"quiet\">")
                    .append(escape(Interference.DATABASE.description()))
                    .append("</p><div class=\"sheet\">")
                    .append(
                            PercentileChart.draw(
                                    secondWriterLoad.title(),
                                    measuredCells(secondWriterLoad),
                                    scale))
                    .append("</div>");
        }
        page.append("<dl class=\"sheet\">");
        for (Cell cell : measuredCells(baseLoad)) {
            page.append("<dt>")
                    .append(cell.writePath().label())
                    .append("</dt><dd>")
                    .append(
                            escape(
                                    cell.writePath().description()
                                            + " – "
                                            + cell.writePath().role()))
                    .append("</dd>");
        }
        page.append("</dl>\n");
    }

    private void appendHistograms() {
        long low = Long.MAX_VALUE;
        long high = 0;
        for (Cell cell : measuredCells(baseLoad)) {
            low = Math.min(low, cell.percentileNanos(0.1));
            high = Math.max(high, cell.percentileNanos(99.9));
            high =
                    Math.max(
                            high,
                            withSecondWriter(cell)
                                    .map(disturbed -> disturbed.percentileNanos(99))
                                    .orElse(0L));
        }
        Axis scale = Axis.logarithmic((double) Math.max(1, low), (double) high);
        page.append("<h2>How long single writes take</h2><p class=\"quiet\">")
                .append(escape(baseLoad.title()))
                .append(
                        ". The columns show the share of all writes. The last one includes all longer times.</p>")
                .append("<div class=\"legend\">")
                .append(HtmlPage.legend("other", "alone"))
                .append(HtmlPage.legend("outline", "with a second writer"))
                .append("</div><div class=\"pair\">");
        for (Cell cell : measuredCells(baseLoad)) {
            Optional<Cell> withSecondWriter =
                    baseLoad.interference() == Interference.NONE
                            ? withSecondWriter(cell)
                            : Optional.empty();
            page.append("<div class=\"sheet\"><h3>")
                    .append(cell.writePath().label())
                    .append("</h3><span class=\"quiet\">")
                    .append(escape(cell.writePath().role()))
                    .append("</span>")
                    .append(HistogramChart.draw(cell, withSecondWriter, scale))
                    .append("</div>");
        }
        page.append("</div>\n");
    }

    private void appendTimeCharts() {
        page.append(
                        "<h2>Over time</h2><p class=\"quiet\">The lines show the median of each slice, the dots its")
                .append(" slowest write.</p>")
                .append("<div class=\"pair\">");
        for (DiskLoad load : result.loads()) {
            if (load.sizeBytes() != baseLoad.sizeBytes() || load.depth() != baseLoad.depth()) {
                continue;
            }
            // Only Plinth's method and etcd's are drawn.
            List<Cell> cells =
                    measuredCells(load).stream()
                            .filter(cell ->
                                    cell.writePath() == WritePath.DIRECT_DSYNC
                                            || cell.writePath() == WritePath.FALLOCATE)
                            .toList();
            page.append(TimeChart.draw(load.title(), cells));
        }
        page.append("</div>\n");
    }

    private void appendAllFigures() {
        page.append("<h2>All figures</h2><p class=\"quiet\">A dash means too few writes for that")
                .append(" percentile.</p><div class=\"sheet\">");
        for (DiskLoad load : result.loads()) {
            page.append("<details")
                    .append(load.equals(baseLoad) ? " open=\"open\"" : "")
                    .append("><summary>")
                    .append(escape(load.title()))
                    .append("</summary><div class=\"scroll\"><table><tr><th>path</th><th>p50</th>")
                    .append("<th>p99</th><th>p99.9</th><th>p99.99</th><th>max</th><th>writes</th>")
                    .append("<th>measured</th></tr>");
            measuredCells(load).forEach(this::appendRow);
            page.append("</table></div></details>");
        }
        page.append("</div>\n");
    }

    private void appendRow(Cell cell) {
        page.append("<tr class=\"")
                .append(PathStyle.of(cell.writePath()))
                .append("\"><td>")
                .append(cell.writePath().label())
                .append("</td>");
        for (double percentile : BenchText.PERCENTILES) {
            page.append("<td>").append(BenchText.percentile(cell, percentile)).append("</td>");
        }
        page.append("<td>")
                .append(Units.time(cell.latency().getMaxValue()))
                .append("</td><td>")
                .append(Units.rate(cell.writesPerSecond()))
                .append("</td><td>")
                .append(String.format(Locale.ROOT, "%,d", cell.count()))
                .append("</td></tr>");
    }

    private void appendStorage() {
        page.append("<h2>The storage</h2><div class=\"sheet\"><dl>");
        StorageText.facts(result.storage())
                .forEach((name, value) ->
                        page.append("<dt>")
                                .append(escape(name.strip()))
                                .append("</dt><dd>")
                                .append(escape(value))
                                .append("</dd>"));
        page.append("<dt>direct alignment</dt><dd>")
                .append(alignment())
                .append("</dd><dt>zero fill</dt><dd>")
                .append(Math.round(result.zeroFillBytesPerSecond() / 1e6))
                .append(" MB/s</dd><dt>processors busy</dt><dd>")
                .append(Math.round(result.processorsBusyShare() * 100))
                .append(" % of the run</dd></dl>");
        for (Finding finding : result.storage().findings()) {
            page.append("<div class=\"finding ")
                    .append(finding.level().word())
                    .append("\"><span class=\"tag\">")
                    .append(finding.level().word())
                    .append("</span><b>")
                    .append(escape(finding.fact()))
                    .append("</b><p>")
                    .append(escape(finding.consequence()))
                    .append("</p><p class=\"quiet\">")
                    .append(escape(finding.remedy()))
                    .append("</p></div>");
        }
        page.append("</div>\n");
    }

    private String alignment() {
        int bytes = result.directAlignmentBytes();
        return bytes > 0 ? bytes + " bytes" : bytes == 0 ? "O_DIRECT refused" : "unknown";
    }

    private void appendHowToRead() {
        page.append(
                """
                <h2>How to read this</h2>
                <p>A member answers a write only after its log is on stable storage. So a put takes at
                least the median of <em>direct-dsync</em>, and one client in a hundred waits for the
                99th percentile. Writes in a batch share one wait, so more clients do not make it
                longer.</p>
                <p>All methods took turns in slices of 40 ms, in random order. Disturbances affect all of
                them, so compare rows within a report, and never figures of two runs. The figures
                include the effect of other programs, which you can see in the histogram: one hill is
                the device, and a second one to the right comes from other programs or from the
                device's housekeeping.</p>
                <p>The second writer commits 16 random pages every five milliseconds, like a database on
                the same disk. If it raises the 99th percentile a lot, put the log on its own device;
                no setting helps as much.</p>
                """);
        page.append("<p class=\"quiet\">Made by <code>plinth disk bench --seconds ")
                .append(result.options().seconds())
                .append(" --seed ")
                .append(result.options().seed())
                .append("</code></p>");
    }
}
