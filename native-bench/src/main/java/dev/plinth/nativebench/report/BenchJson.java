package dev.plinth.nativebench.report;

import com.google.gson.stream.JsonWriter;
import dev.plinth.nativebench.measure.BenchResult;
import dev.plinth.nativebench.measure.Cell;
import dev.plinth.nativebench.measure.WritePath;
import java.io.IOException;
import java.time.Instant;
import java.util.Locale;
import java.util.Map;
import org.HdrHistogram.HistogramIterationValue;

/**
 * Writes the result of {@code plinth disk bench} as JSON, with all times in nanoseconds and with
 * the histograms.
 */
public final class BenchJson {
    private BenchJson() {}

    /** Returns an object as described in docs/hardware.md. */
    public static String of(BenchResult result, Verdict verdict) {
        return IndentedJson.of(json -> write(result, verdict, json));
    }

    private static void write(BenchResult result, Verdict verdict, JsonWriter json)
            throws IOException {
        json.beginObject();
        json.name("started").value(Instant.ofEpochMilli(result.startedWallMillis()).toString());
        json.name("machine").value(result.machine());
        json.name("seconds").value(result.options().seconds());
        json.name("fileBytes").value(result.options().fileBytes());
        json.name("seed").value(result.options().seed());
        json.name("directAlignmentBytes").value(result.directAlignmentBytes());
        writeRounded(json, "zeroFillBytesPerSecond", result.zeroFillBytesPerSecond());
        writeRounded(json, "processorsBusyShare", result.processorsBusyShare());
        writeRounded(json, "processorsStolenShare", result.processorsStolenShare());
        json.name("verdict");
        write(verdict, json);
        json.name("storage");
        StorageText.write(result.storage(), json);
        json.name("unavailable").beginObject();
        for (Map.Entry<WritePath, String> reason : result.unavailable().entrySet()) {
            json.name(reason.getKey().label()).value(reason.getValue());
        }
        json.endObject();
        json.name("cells").beginArray();
        for (Cell cell : result.cells()) {
            write(cell, json);
        }
        json.endArray().endObject();
    }

    private static void writeRounded(JsonWriter json, String name, double value)
            throws IOException {
        json.name(name).value(IndentedJson.rounded(value));
    }

    private static void write(Verdict verdict, JsonWriter json) throws IOException {
        json.beginObject();
        json.name("grade").value(verdict.grade().name().toLowerCase(Locale.ROOT));
        if (verdict.gradedCell().isPresent()) {
            json.name("judged").value(verdict.gradedCell().get().writePath().label());
        }
        json.name("reason").value(verdict.reason());
        json.name("advice").beginArray();
        for (String advice : verdict.advice()) {
            json.value(advice);
        }
        json.endArray().endObject();
    }

    /** Writes a cell, which has the figures of one write method under one load. */
    private static void write(Cell cell, JsonWriter json) throws IOException {
        json.beginObject();
        json.name("path").value(cell.writePath().label());
        json.name("durable").value(cell.writePath().isDurable());
        json.name("sizeBytes").value(cell.load().sizeBytes());
        json.name("depth").value(cell.load().depth());
        json.name("interference").value(cell.load().interference().label());
        json.name("writes").value(cell.count());
        writeRounded(json, "writesPerSecond", cell.writesPerSecond());
        writeRounded(json, "mean", cell.latency().getMean());
        json.name("p10").value(cell.percentileNanos(10));
        json.name("p50").value(cell.percentileNanos(50));
        json.name("p90").value(cell.percentileNanos(90));
        json.name("p99").value(cell.percentileNanos(99));
        json.name("p999").value(cell.percentileNanos(99.9));
        json.name("p9999").value(cell.percentileNanos(99.99));
        json.name("max").value(cell.latency().getMaxValue());
        json.name("histogram");
        IndentedJson.writeArrayOnOneLine(json, row -> writeHistogram(cell, row));
        json.name("series");
        IndentedJson.writeArrayOnOneLine(json, row -> writeSeries(cell, row));
        json.endObject();
    }

    /**
     * Writes a pair for each range of latencies: its upper bound, and the number of writes in it.
     * Skips empty ranges.
     */
    private static void writeHistogram(Cell cell, JsonWriter json) throws IOException {
        // The first range ends at 1000 ns, and each bound is 1.2 times the one before.
        for (HistogramIterationValue value : cell.latency().logarithmicBucketValues(1000, 1.2)) {
            if (value.getCountAddedInThisIterationStep() > 0) {
                json.beginArray()
                        .value(value.getValueIteratedTo())
                        .value(value.getCountAddedInThisIterationStep())
                        .endArray();
            }
        }
    }

    /**
     * Writes a triple for each slice: its start, its median latency and its largest latency. A
     * slice is a period of about 40 ms in which one write method was measured.
     */
    private static void writeSeries(Cell cell, JsonWriter json) throws IOException {
        for (Cell.Point point : cell.points()) {
            json.beginArray()
                    .value(point.atNanos())
                    .value(point.medianNanos())
                    .value(point.maxNanos())
                    .endArray();
        }
    }
}
