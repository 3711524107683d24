package dev.plinth.lab.bench;

import dev.plinth.cli.ParsedFlags;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * The report of one benchmark. It prints each {@link Section} as soon as it is measured, and keeps
 * all sections for the CSV, HTML and perfdash files. Not thread-safe.
 */
final class BenchReport {
    private final BenchContext context;
    private final ParsedFlags flags;
    private final ReportText formatter;
    private final List<Section> sections = new ArrayList<>();

    BenchReport(BenchContext context, ParsedFlags flags) {
        this.context = context;
        this.flags = flags;
        Clock clock = context.clock();
        long epochOffset =
                TimeUnit.MILLISECONDS.toNanos(clock.wallMillis()) - clock.monotonicNanos();
        this.formatter = new ReportText(flags.isOn("precise"), flags.isOn("sample"), epochOffset);
    }

    /** Prints text that is not part of a section. */
    void print(String line) {
        context.console().print(line);
    }

    /**
     * Prints a section.
     *
     * @param heading printed before the section
     */
    void add(String heading, Section section) {
        sections.add(section);
        print(heading + formatter.format(section));
        context.console().flush();
    }

    /** Writes the files that the flags ask for. */
    void writeFiles() throws IOException {
        ReportFiles files = new ReportFiles(flags.command().path(), sections);
        if (!flags.text("csv").isEmpty()) {
            files.writeCsv(context.directory().resolve(flags.text("csv")));
        }
        if (!flags.text("html").isEmpty()) {
            files.writeHtml(context.directory().resolve(flags.text("html")));
        }
        if (flags.isOn("report-perfdash")) {
            String folder = context.environment().getOrDefault("ARTIFACTS", "_artifacts");
            files.writePerfdash(context.directory().resolve(folder), context.clock().wallMillis());
        }
    }
}
